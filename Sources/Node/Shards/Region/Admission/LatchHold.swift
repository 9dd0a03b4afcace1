/// The latches that one write holds or waits for.
///
/// It takes them in the order of their slots, so that no two writes wait for each other.
internal import Base

struct LatchHold: Sendable {
    private enum Slots: Sendable {
        /// Needs no allocation, for the write of one key.
        case one(Int)
        case many([Int])
    }

    private let slots: Slots
    private(set) var mode: Latches.Mode
    private var heldCount = 0
    /// Whether the write is queued for the next slot.
    private(set) var isQueued = false

    init(slot: Int, _ mode: Latches.Mode) {
        slots = .one(slot)
        self.mode = mode
    }

    init(versioned keys: [Key], _ mode: Latches.Mode, among latches: borrowing Latches) {
        self.mode = mode
        guard keys.count != 1 else {
            slots = .one(latches.slot(ofVersioned: keys[0]))
            return
        }
        var all: [Int] = []
        all.reserveCapacity(keys.count)
        for key in keys { all.append(latches.slot(ofVersioned: key)) }
        all.sort()
        var last: Int?
        all.removeAll { exchange(&last, with: $0) == $0 }
        slots = .many(all)
    }

    /// Returns true if the write holds all its latches. Otherwise it is queued for the next one.
    mutating func acquire(for write: WriteTask.Handle, from latches: inout Latches) -> Bool {
        while let next = slot(heldCount) {
            guard latches.acquire(next, mode, write) else {
                isQueued = true
                return false
            }
            heldCount += 1
        }
        return true
    }

    var allSlots: [Int] {
        switch slots {
        case .one(let slot): [slot]
        case .many(let slots): slots
        }
    }

    /// Takes all its latches at once, if each is free or belongs to the group. So it waits for
    /// none, and cannot deadlock. A blind write holds them exclusively too, or a later one could
    /// overtake it.
    mutating func join(
        _ group: inout Set<Int>, as write: WriteTask.Handle, _ latches: inout Latches
    ) -> Bool {
        let all = allSlots
        guard mode == .exclusive || heldCount == 0, all.count <= Limits.keysDecidedInline,
            all[heldCount...].allSatisfy({ group.contains($0) || !latches.isHeld($0) })
        else { return false }
        for slot in all[heldCount...] { latches.join(slot, as: write) }
        group.formUnion(all)
        (mode, heldCount, isQueued) = (.exclusive, all.count, false)
        return true
    }

    /// Counts the latch at once, and not when the write continues. History: (1) two writes of one
    /// key in one batch wait for the latch, (2) the batch is withdrawn, (3) withdrawing the first
    /// grants the latch to the second, (4) the second is withdrawn without releasing it, and the
    /// key stays blocked.
    mutating func noteGranted() {
        isQueued = false
        heldCount += 1
    }

    /// Gives back the held latches and the place in a queue.
    func release(
        of write: WriteTask.Handle, to latches: inout Latches, admitted: inout [WriteTask.Handle]
    ) {
        for index in 0..<heldCount {
            if let held = slot(index) { latches.release(held, mode, admitted: &admitted) }
        }
        if isQueued, let next = slot(heldCount) {
            latches.withdraw(next, write, admitted: &admitted)
        }
    }

    private func slot(_ index: Int) -> Int? {
        switch slots {
        case .one(let slot): index == 0 ? slot : nil
        case .many(let slots): index < slots.count ? slots[index] : nil
        }
    }
}

extension Latches {
    /// A versioned key uses another slot than the raw key with the same bytes.
    func slot(ofVersioned key: Key) -> Int { slot(of: key) ^ 1 }
}
