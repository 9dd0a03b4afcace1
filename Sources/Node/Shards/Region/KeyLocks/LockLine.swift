/// The holders and the waiters of one key, and which of them are in the way of a request.
///
///     holders ◀── called: ordinary writes whose turn has come ◀── queue, in the order of arrival
///
/// A request waits for the holders and the earlier waiters whose modes conflict with its own.
internal import Base
internal import DequeModule
internal import Replication
internal import Transactions

struct LockLine: Sendable {
    /// What a walk along the queue needs of a place, so that it looks up few of them.
    struct Waiter: Sendable {
        let number: LockLines.Number
        let mode: LockMode
        let overtakes: Bool
    }

    /// The oldest first. The modes of one holder rise.
    var grants: [LockHandover.Grant] = []
    /// None of them conflicts with a holder.
    var called: [LockLines.Number: LockMode] = [:]
    private(set) var queue: Deque<Waiter> = []
    /// The waiters in the queue that may overtake, and those that want the weakest mode.
    private(set) var overtakerCount: Int32 = 0
    private(set) var existsCount: Int32 = 0

    var hasWaiters: Bool { !queue.isEmpty || !called.isEmpty }
    var isInUse: Bool { hasWaiters || !grants.isEmpty }

    /// Whether a waiter of this mode stops all behind it, so that a walk along the queue can end.
    func endsQueue(_ mode: LockMode) -> Bool {
        overtakerCount == 0 && (mode == .exclusive || mode == .update && existsCount == 0)
    }

    func mode(of id: OpenID?) -> LockMode? { grants.last { $0.id == id }?.mode }

    func hasHolder(against mode: LockMode, besides id: OpenID?) -> Bool {
        grants.contains { mode.conflicts(with: $0.mode) && $0.id != id }
    }

    func hasCalledWrite(against mode: LockMode) -> Bool {
        called.values.contains { mode.conflicts(with: $0) }
    }

    /// Whether the transaction has had at least this mode without a break since the version.
    func isHeld(by id: OpenID, as mode: LockMode, since version: Timestamp) -> Bool {
        grants.contains { $0.id == id && $0.mode >= mode && $0.since ?? .newest <= version }
    }

    mutating func insert(_ waiter: Waiter, at index: Int? = nil) {
        queue.insert(waiter, at: index ?? queue.count)
        count(waiter, as: 1)
    }

    /// Takes the position of the waiter with the same number.
    mutating func replace(with waiter: Waiter) {
        guard let index = index(of: waiter.number) else { return insert(waiter) }
        count(queue[index], as: -1)
        count(waiter, as: 1)
        queue[index] = waiter
    }

    mutating func dequeue(_ number: LockLines.Number) {
        if let index = index(of: number) { count(queue.remove(at: index), as: -1) }
    }

    private mutating func count(_ waiter: Waiter, as change: Int32) {
        if waiter.overtakes { overtakerCount += change }
        if waiter.mode == .exists { existsCount += change }
    }

    /// Removes a waiter, whether it is called or not.
    mutating func remove(_ number: LockLines.Number) {
        if called.removeValue(forKey: number) == nil { dequeue(number) }
    }

    /// The numbers ascend, except among called writes that have returned to the head of the queue.
    private func index(of number: LockLines.Number) -> Int? {
        var (low, high) = (0, queue.count)
        while low < high {
            let middle = (low + high) / 2
            if queue[middle].number == number { return middle }
            if queue[middle].number < number { low = middle + 1 } else { high = middle }
        }
        return queue.firstIndex { $0.number == number }
    }

    mutating func confirm(_ id: OpenID, at version: Timestamp) {
        for place in grants.indices where grants[place].since == nil && grants[place].id == id {
            grants[place].since = version
        }
    }

    mutating func weaken(_ id: OpenID, to mode: LockMode) {
        guard let first = grants.firstIndex(where: { $0.id == id && $0.mode >= mode }) else {
            return
        }
        grants[first].mode = mode
        grants.removeAll { $0.mode > mode && $0.id == id }
    }

    /// The strongest mode among a waiter and those that have to go before it.
    func strongestMode(upTo number: LockLines.Number) -> LockMode? {
        guard let place = index(of: number) else { return nil }
        var (strongest, patient) = (queue[place].mode, queue[place].mode)
        guard !queue[place].overtakes else { return strongest }
        for earlier in queue[..<place].reversed() where earlier.mode.conflicts(with: patient) {
            strongest = max(strongest, earlier.mode)
            if !earlier.overtakes { patient = max(patient, earlier.mode) }
        }
        return strongest
    }
}
