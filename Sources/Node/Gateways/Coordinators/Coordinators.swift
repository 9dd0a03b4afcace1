/// The coordinators of one kind on one gateway: of two-phase commits, or of range deletes.
///
///     admit → step, for each outcome and timer → conclude
///
/// A coordinator outlives its request while it unlocks the other parts. Clients and resolvers each
/// have at most `Limits.coordinatorsPerCore`, so that clients cannot keep resolvers from opening
/// closed keys.
package import Base
package import Coordination
internal import Messages
package import Replication

package protocol Coordinator: Sendable {
    var isDone: Bool { get }
    var nextDeadline: Instant? { get }
}

extension TwoPhaseCommit: Coordinator {}
extension CrossRegionDeletion: Coordinator {}

package struct Coordinators<Work: Coordinator>: Sendable {
    package typealias Handle = Slab<Hosted>.Handle

    package struct Hosted: Sendable {
        package var work: Work
        /// The request that gets the answer; nil for a resolver.
        let exchange: CommandExchange.Handle?
        let clientDeadline: Instant
        fileprivate var caller = Headroom.Caller.withoutToken
        /// The number of steps that were sent, and neither answered nor withdrawn.
        var stepCount = 0

        /// Changes the coordinator in its place, and returns its next deadline too.
        fileprivate mutating func apply<Value>(_ body: (inout Self) -> Value) -> (Value, Instant?) {
            (body(&self), work.nextDeadline)
        }

        // Hot path: it is `mutating` only so that the coordinator is not copied.
        @inline(__always)
        fileprivate mutating func read<Value>(_ body: (inout Self) -> Value) -> Value {
            body(&self)
        }
    }

    private var hosted = Slab<Hosted>()
    private var holdings = Holdings(beyond: Limits.coordinatorsPerCore)
    private var resolvers: [Handle: DeletionIntent] = [:]
    /// Those that run one at a time, oldest first.
    private var queue: [Handle] = []
    /// No coordinator is due before this time.
    package private(set) var nextDeadline = Instant.distantFuture

    package init() {}

    package var isEmpty: Bool { hosted.isEmpty }

    /// The handle is stale after the answer.
    mutating func exchange(of handle: Handle) -> CommandExchange.Handle? {
        hosted[handle]?.read { $0.exchange } ?? nil
    }

    /// - Returns: nil if there are too many. A later `conclude` returns one that `mustWait`.
    package mutating func admit(
        _ work: Work, of exchange: CommandExchange.Handle, until deadline: Instant,
        for caller: Headroom.Caller = .withoutToken, isQueued: Bool = false
    ) -> (handle: Handle, mustWait: Bool)? {
        let fits = hosted.count - resolvers.count < Limits.coordinatorsPerCore
        guard holdings.take(1, for: caller, fits: fits) else { return nil }
        let handle = hosted.insert(
            Hosted(work: work, exchange: exchange, clientDeadline: deadline, caller: caller))
        if isQueued { queue.append(handle) }
        return (handle, isQueued && queue.count > 1)
    }

    /// - Returns: nil if there are too many resolvers, or the intent has one.
    package mutating func admit(_ work: Work, resolving intent: DeletionIntent) -> Handle? {
        guard resolvers.count < Limits.coordinatorsPerCore, !resolvers.values.contains(intent)
        else { return nil }
        let handle = hosted.insert(Hosted(work: work, exchange: nil, clientDeadline: .origin))
        resolvers[handle] = intent
        return handle
    }

    /// - Returns: nil if the coordinator has ended.
    package mutating func step<Value>(_ handle: Handle, _ body: (inout Hosted) -> Value) -> Value? {
        guard let (value, due) = hosted[handle]?.apply(body) else { return nil }
        nextDeadline = min(nextDeadline, due ?? .distantFuture)
        return value
    }

    /// Removes a coordinator if its last step has left it nothing to do.
    /// - Returns: with it, the queued one that the caller starts now.
    @discardableResult
    package mutating func conclude(_ handle: Handle) -> (work: Work, next: Handle?)? {
        guard hosted[handle]?.read({ $0.work.isDone }) == true, let ended = hosted.remove(handle)
        else {
            return nil
        }
        if ended.exchange == nil {
            resolvers[handle] = nil
        } else {
            holdings.release(1, of: ended.caller)
        }
        guard let place = queue.firstIndex(of: handle) else { return (ended.work, nil) }
        queue.remove(at: place)
        return (ended.work, place == 0 ? queue.first : nil)
    }

    /// The coordinators that the caller steps with `deadlineReached`.
    package mutating func takeDue(at now: Instant) -> [Handle] {
        guard nextDeadline <= now else { return [] }
        var next = Instant.distantFuture
        defer { nextDeadline = next }
        return hosted.handles { each in
            guard let due = each.work.nextDeadline else { return false }
            if due > now { next = min(next, due) }
            return due <= now
        }
    }
}
