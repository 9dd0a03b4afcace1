/// Room beyond a shared limit, for the callers that hold little of it.
///
/// Within the limit any caller may take anything, so a single one can use it all. History without
/// more: (1) five users each take what they may, (2) together they reach the limit, (3) all others
/// are refused until one of the five leaves.
///
/// Beyond the limit, a caller may hold an eighth of the headroom that is still free, so each leaves
/// most of it to the next. All subjects together get half, because an issuer can make any number.
package struct Headroom: Sendable {
    /// A token or a subject.
    package struct Caller: Hashable, Sendable {
        /// The highest bit marks a subject.
        private let number: UInt64

        package init(owner: UInt64) { number = owner }

        /// The cluster, and all clients without a token. It gets no headroom.
        package static var withoutToken: Caller { Caller(owner: 0) }

        package var isSubject: Bool { number >> 63 == 1 }
    }

    private static let shares = 8
    /// The least size, in which eight subjects and eight tokens find a place each.
    private static let sizeMin = 2 * shares

    private let size: Int

    package init(beyond limit: Int) { size = max(limit / 4, Self.sizeMin) }

    /// - Parameters:
    ///   - held: what the caller has already, within the limit or beyond it.
    ///   - excess: what all callers have beyond the limit.
    package func admits(
        _ more: Int, to caller: Caller, holding held: @autoclosure () -> Int, excess: Int
    ) -> Bool {
        let free = (caller.isSubject ? size / 2 : size) - max(0, excess)
        let share = (free + Self.shares - 1) / Self.shares
        return caller != .withoutToken && more <= share && held() + more <= share
    }
}

/// What each caller holds of a shared limit, where a search for that would take too long. It needs
/// no number for the limit, which may change with the use of other cores.
package struct Holdings: Sendable {
    private let headroom: Headroom
    private var held: [Headroom.Caller: Int] = [:]
    private var excess = 0

    package init(beyond limit: Int) { headroom = Headroom(beyond: limit) }

    package subscript(_ caller: Headroom.Caller) -> Int { held[caller] ?? 0 }

    /// Whether the caller may take this much, although it does not fit into the limit.
    package func admits(_ more: Int, to caller: Headroom.Caller) -> Bool {
        headroom.admits(more, to: caller, holding: self[caller], excess: excess)
    }

    /// - Parameter fits: whether the added amount is within the limit.
    package mutating func add(_ more: Int, of caller: Headroom.Caller, fits: Bool) {
        if !fits { excess += more }
        if caller != .withoutToken, more > 0 { held[caller, default: 0] += more }
    }

    /// Adds what fits into the limit or into the headroom, and otherwise returns false.
    package mutating func take(_ more: Int, for caller: Headroom.Caller, fits: Bool) -> Bool {
        guard fits || admits(more, to: caller) else { return false }
        add(more, of: caller, fits: fits)
        return true
    }

    package mutating func release(_ count: Int, of caller: Headroom.Caller) {
        excess = max(0, excess - count)
        guard caller != .withoutToken, let own = held[caller] else { return }
        held[caller] = own > count ? own - count : nil
    }
}
