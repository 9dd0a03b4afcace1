/// Per-key latches that keep a key unchanged while a conditional write is decided.
///
/// Blind writes of a key hold its latch together: their order is that in which they enter the log,
/// and any order is a legal one. So do transactions that only read the key. An update, whose rule
/// reads the key first, holds the latch alone from before the read until its write is durable.
/// History that this prevents: (1) PUT k=2 is queued for the disk, (2) a compare-and-swap reads k=1
/// from the engine and queues k=3, (3) the swap has replaced a value that it never saw.
///
/// Slots, not keys: keys are hashed to a fixed number of slots (TiKV's scheduler latches), so that
/// the table never grows and a write costs no dictionary entry; two keys in one slot only wait
/// needlessly. Waiters are served in their order, so that none starves.
internal import Base
private import DequeModule
internal import Messages
internal import Transactions

struct Latches: Sendable {
    enum Access: Hashable, Sendable {
        case read, blindWrite, update
    }

    /// The holder's or waiter's name.
    typealias Waiter = Slab<WriteTask>.Handle

    private struct Slot: Sendable {
        /// Updates hold a latch together only as the members of a group (`WriteGroups`).
        var holderCount = 0
        /// The access of all holders.
        var access = Access.update
        /// What the `SharedLatches` show.
        var isShownAsWritten = false
        var waiting: Deque<(waiter: Waiter, access: Access)> = []
        /// How many entries of `waiting` were withdrawn.
        var withdrawnCount = 0

        func admits(_ new: Access) -> Bool { holderCount == 0 || new == access && new != .update }

        mutating func take(_ new: Access) {
            access = new
            holderCount += 1
        }
    }

    /// The least number of withdrawn waiters for which a queue is swept.
    static let sweptAtOnce = 64

    private var slots: [Slot]
    /// Withdrawn waiters that are still queued. Removing each at once would take quadratic time.
    private var withdrawn: Set<Waiter> = []
    /// Set on core 0 of several.
    private let shared: SharedLatches?
    private var areShownAsComplete = false

    /// Whether no latch is held or waited for.
    var areFree: Bool {
        slots.allSatisfy { $0.holderCount == 0 && $0.waiting.isEmpty }
    }

    /// Keys that share one wait for each other without need: with a thousand writes in progress,
    /// one in five meets another. A power of two, so that a mask picks the slot.
    static let slotCount = 4_096

    /// Above this size, a hash of whole words is faster than one of single bytes.
    private static let shortKeyBytes = 64

    init(shownIn shared: SharedLatches? = nil) {
        self.shared = shared
        slots = Array(repeating: Slot(), count: Self.slotCount)
    }

    var areShared: Bool { shared != nil }
    func isHeld(_ slot: Int) -> Bool { slots[slot].holderCount > 0 }
    func isWritten(_ slot: Int) -> Bool { !slots[slot].admits(.read) }
    func admitsReader(_ slot: Int) -> Bool { !isWritten(slot) && slots[slot].waiting.isEmpty }

    func slot(of key: Key) -> Int {
        guard key.bytes.count <= Self.shortKeyBytes else {
            return Int(truncatingIfNeeded: Fingerprint(of: key.bytes).low) & (slots.count - 1)
        }
        // FNV-1a: a few nanoseconds for a short key, and an attacker who collides keys only makes
        // them wait.
        var hash: UInt64 = 0xCBF2_9CE4_8422_2325
        for byte in key.bytes { hash = (hash ^ UInt64(byte)) &* 0x100_0000_01B3 }
        return Int(truncatingIfNeeded: hash ^ (hash >> 32)) & (slots.count - 1)
    }

    /// The latch of a part of a commit.
    func slot(of part: LockID) -> Int {
        let mixed = (part.start.rawValue &+ UInt64(part.part) << 32) &* 0x9E37_79B9_7F4A_7C15
        return Int(mixed >> 48) & (slots.count - 1)
    }

    /// Returns true if the latch is acquired. Otherwise queues the waiter for a later release.
    mutating func acquire(_ slot: Int, _ access: Access, _ waiter: Waiter) -> Bool {
        guard slots[slot].waiting.isEmpty, slots[slot].admits(access) else {
            slots[slot].waiting.append((waiter, access))
            return false
        }
        slots[slot].take(access)
        publish(slot)
        return true
    }

    func firstWaiter(at slot: Int) -> Waiter? { slots[slot].waiting.first?.waiter }

    func waiterCount(at slot: Int) -> Int { slots[slot].waiting.count - slots[slot].withdrawnCount }

    /// Keeps the latch of a group until one more `release`.
    mutating func prolong(_ slot: Int) {
        invariant(isWritten(slot), "the members of a group hold their latches")
        slots[slot].take(.update)
    }

    /// Adds a member of a group to a latch that admits it, or that belongs to the group.
    mutating func join(_ slot: Int, _ access: Access, as waiter: Waiter) {
        slots[slot].take(access)
        publish(slot)
        guard firstWaiter(at: slot) == waiter else { return }
        slots[slot].waiting.removeFirst()
        // This only drops the withdrawn waiters that follow.
        var admitted: [Waiter] = []
        admit(slot, &admitted)
    }

    /// Gives a held latch back; the waiters that hold it from now on are appended to `admitted`.
    mutating func release(_ slot: Int, _ access: Access, admitted: inout [Waiter]) {
        invariant(
            slots[slot].holderCount > 0 && slots[slot].access == access,
            "a latch that is released was held")
        slots[slot].holderCount -= 1
        admit(slot, &admitted)
    }

    /// Takes a waiter out of the queue; those behind it that may go now are appended to `admitted`.
    mutating func withdraw(_ slot: Int, _ waiter: Waiter, admitted: inout [Waiter]) {
        withdrawn.insert(waiter)
        slots[slot].withdrawnCount += 1
        sweep(slot)
        admit(slot, &admitted)
    }

    /// Removes withdrawn waiters, which would pile up while the holder waits for a stalled disk.
    private mutating func sweep(_ slot: Int) {
        let count = slots[slot].withdrawnCount
        guard count >= Self.sweptAtOnce, count * 2 > slots[slot].waiting.count else { return }
        var waiting = Deque<(waiter: Waiter, access: Access)>()
        for next in slots[slot].waiting where withdrawn.remove(next.waiter) == nil {
            waiting.append(next)
        }
        slots[slot].waiting = waiting
        slots[slot].withdrawnCount = 0
    }

    /// The number of queued waiters, including withdrawn ones.
    var queuedCount: Int { slots.reduce(0) { $0 + $1.waiting.count } }

    private mutating func admit(_ slot: Int, _ admitted: inout [Waiter]) {
        defer { publish(slot) }
        while let next = slots[slot].waiting.first {
            if !withdrawn.isEmpty, withdrawn.remove(next.waiter) != nil {
                slots[slot].withdrawnCount -= 1
                slots[slot].waiting.removeFirst()
                continue
            }
            guard slots[slot].admits(next.access) else { return }
            slots[slot].waiting.removeFirst()
            slots[slot].take(next.access)
            admitted.append(next.waiter)
        }
    }

    // MARK: Other cores

    /// Only changes are stored, because each store takes a cache line from the cores that read it.
    @inline(__always)
    private mutating func publish(_ slot: Int) {
        guard let shared, slots[slot].isShownAsWritten != isWritten(slot) else { return }
        slots[slot].isShownAsWritten.toggle()
        shared.publish(slot, isWritten: slots[slot].isShownAsWritten)
    }

    mutating func publish(areComplete: Bool) {
        guard areComplete != areShownAsComplete else { return }
        areShownAsComplete = areComplete
        shared?.publish(areComplete: areComplete)
    }
}
