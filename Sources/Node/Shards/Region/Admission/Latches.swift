/// Per-key latches that keep a key unchanged while a conditional write is decided.
///
/// A write that is decided blindly holds its key *shared*: the order of such writes is the order in
/// which they enter the log, and any order is a legal one. A write whose rule reads the key first
/// holds it *exclusively* from before the read until its write is durable, so that what the rule
/// saw is still true. History it prevents: (1) PUT k=2 is queued for the disk, (2) a
/// compare-and-swap reads k=1 from the engine and queues k=3, (3) both are acknowledged, and the
/// swap has replaced a value it never saw.
///
/// Slots, not keys: keys are hashed to a fixed number of slots (TiKV's scheduler latches), so that
/// the table never grows and a write costs no dictionary entry; two keys in one slot only wait
/// needlessly. Waiters are served in their order, blind ones behind exclusive ones, so that none
/// starves.
internal import Base
private import DequeModule
internal import Messages
internal import Transactions

struct Latches: Sendable {
    enum Mode: Hashable, Sendable {
        case shared
        case exclusive
    }

    /// The holder's or waiter's name.
    typealias Waiter = Slab<WriteTask>.Handle

    private struct Slot: Sendable {
        var shared = 0
        /// More than one only for the members of a group (`WriteGroups`).
        var exclusive = 0
        var waiting: Deque<(waiter: Waiter, mode: Mode)> = []
        /// How many entries of `waiting` were withdrawn.
        var withdrawnCount = 0

        func admits(_ mode: Mode) -> Bool {
            switch mode {
            case .shared: exclusive == 0
            case .exclusive: exclusive == 0 && shared == 0
            }
        }

        mutating func take(_ mode: Mode) {
            switch mode {
            case .shared: shared += 1
            case .exclusive: exclusive += 1
            }
        }
    }

    /// The least number of withdrawn waiters for which a queue is swept.
    static let sweptAtOnce = 64

    private var slots: [Slot]
    /// Withdrawn waiters that are still queued. Removing each at once would take quadratic time.
    private var withdrawn: Set<Waiter> = []

    /// Whether no latch is held or waited for.
    var areFree: Bool {
        slots.allSatisfy { $0.shared == 0 && $0.exclusive == 0 && $0.waiting.isEmpty }
    }

    /// Keys that share one wait for each other without need: with a thousand writes in progress,
    /// one in five meets another. A power of two, so that a mask picks the slot.
    private static let slotCount = 4_096

    init() { slots = Array(repeating: Slot(), count: Self.slotCount) }

    func isHeld(_ slot: Int) -> Bool { !slots[slot].admits(.exclusive) }

    func slot(of key: Key) -> Int {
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
    mutating func acquire(_ slot: Int, _ mode: Mode, _ waiter: Waiter) -> Bool {
        guard slots[slot].waiting.isEmpty, slots[slot].admits(mode) else {
            slots[slot].waiting.append((waiter, mode))
            return false
        }
        slots[slot].take(mode)
        return true
    }

    func firstWaiter(at slot: Int) -> Waiter? { slots[slot].waiting.first?.waiter }

    func waiterCount(at slot: Int) -> Int { slots[slot].waiting.count - slots[slot].withdrawnCount }

    /// Keeps the latch of a group until one more exclusive `release`.
    mutating func prolong(_ slot: Int) {
        invariant(slots[slot].exclusive > 0, "the members of a group hold their latches")
        slots[slot].take(.exclusive)
    }

    /// Adds an exclusive holder to a latch that is free, or belongs to its group.
    mutating func join(_ slot: Int, as waiter: Waiter) {
        slots[slot].take(.exclusive)
        guard firstWaiter(at: slot) == waiter else { return }
        slots[slot].waiting.removeFirst()
        // This only drops the withdrawn waiters that follow.
        var admitted: [Waiter] = []
        admit(slot, &admitted)
    }

    /// Gives a held latch back; the waiters that hold it from now on are appended to `admitted`.
    mutating func release(_ slot: Int, _ mode: Mode, admitted: inout [Waiter]) {
        switch mode {
        case .shared:
            invariant(slots[slot].shared > 0, "a shared latch that is released was held")
            slots[slot].shared -= 1
        case .exclusive:
            invariant(slots[slot].exclusive > 0, "an exclusive latch that is released was held")
            slots[slot].exclusive -= 1
        }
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
        var waiting = Deque<(waiter: Waiter, mode: Mode)>()
        for next in slots[slot].waiting where withdrawn.remove(next.waiter) == nil {
            waiting.append(next)
        }
        slots[slot].waiting = waiting
        slots[slot].withdrawnCount = 0
    }

    /// The number of queued waiters, including withdrawn ones.
    var queuedCount: Int { slots.reduce(0) { $0 + $1.waiting.count } }

    private mutating func admit(_ slot: Int, _ admitted: inout [Waiter]) {
        while let next = slots[slot].waiting.first {
            if !withdrawn.isEmpty, withdrawn.remove(next.waiter) != nil {
                slots[slot].withdrawnCount -= 1
                slots[slot].waiting.removeFirst()
                continue
            }
            guard slots[slot].admits(next.mode) else { return }
            slots[slot].waiting.removeFirst()
            slots[slot].take(next.mode)
            admitted.append(next.waiter)
        }
    }
}
