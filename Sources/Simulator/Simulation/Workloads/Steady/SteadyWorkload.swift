/// What the clients of a steady world do. A seed selects three of the loads.
///
/// Each load has its own keys, so only its own clients conflict, and it can judge their results.
internal import Base

protocol SteadyWorkload {
    /// Returns the request with this number in the current round; nil ends the round.
    /// - Parameter reply: the reply to the request before; nil for the first one.
    mutating func request(
        _ step: Int, after reply: SteadyReply?, in context: inout SteadyContext
    ) -> SteadyRequest?
}

/// What the clients know together.
struct SteadyContext {
    let shape: SteadyShape
    var generator: SeededGenerator
    var now = Instant.origin
    /// The number of the current round, from 1.
    var round = 0
    var isRangeWriteWaiting = false
    /// The highest version that any client has received.
    private(set) var lastVersion: UInt64 = 0
    /// The latest values of `lastVersion`.
    private var versions: [(version: UInt64, at: Instant)] = []
    private var violations: [Violation] = []

    init(shape: SteadyShape, generator: SeededGenerator) {
        self.shape = shape
        self.generator = generator
    }

    mutating func learn(_ version: UInt64, at now: Instant) {
        guard version > lastVersion else { return }
        lastVersion = version
        versions = versions.suffix(15) + [(version, now)]
    }

    /// A version that is not older than `SteadyShape.readAgeMax`.
    mutating func recentVersion() -> UInt64? {
        versions.removeAll { [now, shape] in now.since($0.at) > shape.readAgeMax }
        return versions.isEmpty ? nil : generator.pick(versions).version
    }

    mutating func report(_ checker: CheckerName, _ message: String) {
        violations.append(Violation(checker: checker, message: message))
    }

    mutating func takeViolations() -> [Violation] {
        defer { violations = [] }
        return violations
    }

    /// A key of `SteadyShape.keyBytes` that begins with the prefix and the number.
    func longKey(_ prefix: String, _ number: Int) -> String {
        let start = "\(prefix)\(100 + number)"
        return start + String(repeating: "k", count: max(0, shape.keyBytes - start.count))
    }
}

package enum SteadyLoad: String, CaseIterable, Sendable {
    case contention, purges, expiringPurges, reports, pastReads, payments, leases, touches, folders
    case anyRequests, sharedRates

    /// The border that every world with regions has. Region 1 begins there or later.
    static let middle = "m"

    /// A border among its keys.
    var innerBorder: String? {
        switch self {
        case .contention: "ledger/b"
        case .purges: "purge/2"
        case .anyRequests: "n/3"
        case .expiringPurges, .reports, .pastReads, .payments, .leases, .touches, .folders,
            .sharedRates:
            nil
        }
    }

    /// The work of its heaviest request, in reads of a large range.
    var rangeReads: Int {
        switch self {
        case .reports: Reports.countsPerReport
        case .folders: Folders.scansPerTransaction
        case .purges, .expiringPurges: 3
        case .contention, .pastReads, .payments, .leases, .touches, .anyRequests, .sharedRates: 1
        }
    }

    func workloads(in shape: SteadyShape) -> [any SteadyWorkload] {
        switch self {
        case .contention:
            [Transfers(pair: 0), Transfers(pair: 1), Transfers(pair: 2), LedgerWrites()]
        case .purges: [Purges(prefix: "purge/", expires: false)]
        case .expiringPurges: [Purges(prefix: "guest/", expires: true)]
        case .reports: Array(repeating: Reports(), count: shape.readerThreads) + [Probes()]
        case .pastReads: [PastReads()]
        case .payments: [Payments()]
        case .leases: [Leases()]
        case .touches: [Touches()]
        case .folders: [Folders()]
        case .sharedRates: (0..<Bookings.clientCount).map(Bookings.init) + [RateChanges()]
        case .anyRequests: [AnyRequests(name: "one"), AnyRequests(name: "two")]
        }
    }
}
