/// Decides whether a request may be carried out, and remembers the open streams so that it can
/// decide again.
///
/// The gateway executes only a `Permitted`, and only `check` can create one. Only the gateway that
/// has the client checks. Forwarded commands and log entries are never checked, so all replicas
/// apply the same entries whatever their copies of the tokens are.
package import API
package import Base
internal import Commands
package import KnownBugs
package import TokenRules

/// A request that has passed the check, or whose mistake its sender may learn.
package struct Permitted: Sendable {
    package let routed: Routed
    package let context: ExchangeContext

    fileprivate init(_ routed: Routed, _ context: ExchangeContext) {
        self.routed = routed
        self.context = context
    }
}

package struct AccessControl: Sendable {
    /// A response without a deadline.
    private struct Lasting: Sendable {
        let context: ExchangeContext
        let demands: [Demand]
    }

    /// nil while the cluster has never been asked for a token.
    package private(set) var copy: AccessCopy?
    /// What every request reads of the copy, so that it touches no shared reference count for that.
    private var state: (isEnforced: Bool, outdatedAt: Instant)?
    /// Also from before the first token, oldest first. It may contain streams that have ended.
    private var lasting: [Lasting] = []
    /// The count at which `lasting` is cleared of those.
    private var lastingLimit = AccessControl.lastingLimitMin
    /// The streams that the check in progress has not visited; nil between two checks.
    private var unchecked: ArraySlice<Lasting>?
    /// The revision that the gateway confirms at the end of that check.
    private var unconfirmed: UInt64?
    /// When the copy becomes too old; in the far future once that has been handled.
    package private(set) var nextDeadline = Instant.distantFuture
    private let rules: AccessRules

    private static let lastingLimitMin = 64

    /// - Parameter table: the copy from before the start, which counts as old.
    package init(_ table: TokenTable?, mutations: Mutations = Mutations()) {
        rules = AccessRules(mutations: mutations)
        copy = rules.copyAtStart(table).map { AccessCopy($0, confirmedAt: nil) }
        state = copy.map { ($0.table.head.isEnforced, $0.outdatedAt) }
    }

    /// Returns whether the tokens have changed.
    package mutating func adopt(_ new: AccessCopy) -> Bool {
        defer { copy = new }
        state = (new.table.head.isEnforced, new.outdatedAt)
        nextDeadline = new.confirmedAt == nil ? .distantFuture : new.outdatedAt
        return new.table.revision != copy?.table.revision
    }

    /// Returns whether the copy has become too old since the last call.
    package mutating func hasAged(at now: Instant) -> Bool {
        guard nextDeadline <= now else { return false }
        nextDeadline = .distantFuture
        return true
    }

    // MARK: New requests

    // These two are `mutating` only so that a node without tokens does not copy this value.

    @inline(__always)
    mutating func hasTokens() -> Bool { state != nil }

    @inline(__always)
    mutating func permit(_ routed: Routed, _ context: ExchangeContext, at now: Now) throws(Problem)
        -> Permitted
    {
        guard hasTokens() else { return Permitted(routed, context) }
        return try check(routed, context, at: now)
    }

    /// The token of a request; nil if it needs none. A route without a need ignores a wrong one.
    // Hot path: every request.
    @inline(__always)
    package func caller(
        _ sender: Sender, of route: Route, _ method: Method, at now: Now
    ) throws(Problem) -> Token? {
        guard let state else { return nil }
        guard route.need(method) == .nothing else {
            guard state.isEnforced else { return nil }
            return try copy?.caller(sender, of: route, method, at: now)
        }
        return copy?.token(of: sender.credential, at: now.wall)
    }

    /// - Parameter context: has the result of `caller`.
    // Hot path: every request.
    @inline(__always)
    package func check(
        _ routed: Routed, _ context: ExchangeContext, at now: Now
    ) throws(Problem) -> Permitted {
        guard let state, state.isEnforced || state.outdatedAt <= now.instant else {
            return Permitted(routed, context)
        }
        var routed = routed
        try check(&routed, context, at: now)
        return Permitted(routed, context)
    }

    private func check(_ routed: inout Routed, _ context: ExchangeContext, at now: Now)
        throws(Problem)
    {
        guard case .success(let operation) = routed.result else {
            return try check(context, staleness: nil, at: now.instant) { _ in }
        }
        try check(context, staleness: operation.staleness, at: now.instant) {
            rules.forEachCheckedDemand(of: operation, $0)
        }
        guard context.route != .rawValue, let token = context.caller,
            case .commands(var request) = operation, request.isNamed,
            rules.outcomesBelongToTokens
        else { return }
        try request.assign(to: token)
        routed.result = .success(.commands(request))
    }

    /// - Parameter staleness: the age in milliseconds that a read accepts.
    @inline(__always)
    private func check(
        _ context: ExchangeContext, staleness: @autoclosure () -> UInt32?, at now: Instant,
        demands forEachDemand: ((Demand) -> Void) -> Void
    ) throws(Problem) {
        guard let (isEnforced, outdatedAt) = state else { return }
        let need = context.route.need(context.method)
        if outdatedAt <= now { try checkOldCopy(context, staleness: staleness(), at: now) }
        guard isEnforced else { return }
        guard let token = context.caller else {
            var isOpen = need == .nothing
            forEachDemand { _ in isOpen = false }
            if isOpen { return }
            throw .unauthenticated(.none)
        }
        var lack: Demand?
        if case .role(let role) = need { lack = token.lack(of: .role(role)) }
        forEachDemand { if lack == nil { lack = token.lack(of: $0) } }
        guard let lack else { return }
        if context.route.isSavedByBackups(context.method), token.has(.backup) { return }
        throw .denied(lack, to: token)
    }

    @inline(never)
    private func checkOldCopy(_ context: ExchangeContext, staleness: UInt32?, at now: Instant)
        throws(Problem)
    {
        guard !context.route.outlastsCopy(context.method), rules.copiesGrowOld, let copy,
            !copy.isYounger(thanMilliseconds: staleness, at: now)
        else { return }
        throw copy.outdated(at: now)
    }

    /// Whether the caller may see what that role may.
    package func allows(_ role: TokenRole, to context: ExchangeContext) -> Bool {
        state?.isEnforced != true || context.caller?.has(role) == true
    }

    // MARK: Requests in progress

    /// Why a request that has begun may not go on; nil if it may. One that began without a token
    /// counts as `anonymous`.
    package func objection(
        to context: ExchangeContext, _ operation: Operation, at now: Now
    ) -> Problem? {
        objection(to: context, staleness: operation.staleness, at: now) {
            operation.forEachDemand($0)
        }
    }

    private func objection(
        to context: ExchangeContext, staleness: UInt32?, at now: Now,
        demands: ((Demand) -> Void) -> Void
    ) -> Problem? {
        let sender = Sender(context.caller?.digest.map { .secret($0) } ?? .none)
        var context = context
        do throws(Problem) {
            context.caller = try caller(sender, of: context.route, context.method, at: now)
            try check(context, staleness: staleness, at: now.instant, demands: demands)
            return nil
        } catch {
            return error
        }
    }

    package mutating func remember(_ operation: Operation, _ context: ExchangeContext) {
        var demands: [Demand] = []
        operation.forEachDemand { demands.append($0) }
        lasting.append(Lasting(context: context, demands: demands))
    }

    /// Whether `forgetStreams` is worth its time.
    package var remembersMany: Bool { lasting.count >= lastingLimit }

    package mutating func forgetStreams(unless isOpen: (ExchangeID) -> Bool) {
        lasting.removeAll { !isOpen($0.context.exchange) }
        lastingLimit = max(Self.lastingLimitMin, 2 * lasting.count)
    }

    var isChecking: Bool { unchecked != nil }

    /// Begins to check all streams again, which may take many steps.
    package mutating func beginCheck(confirming revision: UInt64?) {
        unchecked = rules.rechecksStreams ? lasting[...] : []
        unconfirmed = revision ?? unconfirmed
    }

    /// The next stream, and the reason if it has to end; nil after the last one.
    package mutating func checkNext(at now: Now) -> (ExchangeID, Problem?)? {
        guard let stream = unchecked?.popFirst() else { return nil }
        let problem = objection(to: stream.context, staleness: nil, at: now) {
            stream.demands.forEach($0)
        }
        return (stream.context.exchange, problem)
    }

    /// Returns the revision to confirm.
    mutating func endCheck() -> UInt64? {
        unchecked = nil
        return unconfirmed.take()
    }
}

extension Operation {
    /// The age in milliseconds that a stale read accepts; nil for everything else.
    fileprivate var staleness: UInt32? {
        guard case .commands(let request) = self, let age = request.rule?.ageMillisecondsMax,
            !request.commands.contains(where: \.isWrite)
        else { return nil }
        return min(age, UInt32(Limits.stalenessSecondsMax * 1_000))
    }
}
