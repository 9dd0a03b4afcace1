/// The latches that one write holds or waits for.
///
/// It takes them in the order of their slots, so that no two writes wait for each other.
internal import Base
internal import Transactions

struct LatchHold: Sendable {
    private enum Slots: Sendable {
        /// Needs no allocation, for the write of one key.
        case one(Int)
        case many([Int])
        /// The write only reads some of its keys.
        indirect case mixed([Int], [Latches.Access])
    }

    private var slots: Slots
    /// The access to the keys that the write changes.
    private(set) var access: Latches.Access
    private var heldCount = 0
    /// Whether the write is queued for the next slot.
    private(set) var isQueued = false

    init(slot: Int, _ access: Latches.Access) {
        slots = .one(slot)
        self.access = access
    }

    init(versioned keys: [Key], _ access: Latches.Access, among latches: borrowing Latches) {
        self.access = access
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

    /// A slot with both a shared and an exclusive key is taken once, for an update.
    init(sharing keys: KeyAccess, names: [Key], among latches: borrowing Latches) {
        self.init(versioned: keys.all.keys + names, .update, among: latches)
        let all = allSlots
        var accesses = [Latches.Access](repeating: .read, count: all.count)
        for key in keys.exclusive.keys + names {
            let slot = latches.slot(ofVersioned: key)
            if let index = all.firstIndex(of: slot) { accesses[index] = .update }
        }
        slots = .mixed(all, accesses)
    }

    /// Returns true if the write holds all its latches. Otherwise it is queued for the next one.
    mutating func acquire(for write: WriteTask.Handle, from latches: inout Latches) -> Bool {
        while let next = slot(heldCount) {
            guard latches.acquire(next, access(at: heldCount), write) else {
                isQueued = true
                return false
            }
            heldCount += 1
        }
        return true
    }

    private var allSlots: [Int] {
        switch slots {
        case .one(let slot): [slot]
        case .many(let slots), .mixed(let slots, _): slots
        }
    }

    /// The latches that the write does not share with readers.
    var writtenSlots: [Int] {
        guard case .mixed(let all, let accesses) = slots else { return allSlots }
        return zip(all, accesses).compactMap { $1 == .read ? nil : $0 }
    }

    /// Takes all latches of the write at once, if each admits it or belongs to the group. The write
    /// thus waits for none, and cannot deadlock. A blind write then counts as an update, or a later
    /// one could overtake it. A read of a key that the group writes counts as an update too.
    /// - Parameter group: the `writtenSlots` of the members.
    mutating func join(
        _ group: inout Set<Int>, as write: WriteTask.Handle, _ latches: inout Latches
    ) -> Bool {
        let all = allSlots
        let missing = heldCount..<all.count
        guard access == .update || heldCount == 0, all.count <= Limits.keysDecidedInline else {
            return false
        }
        for index in missing where !group.contains(all[index]) && latches.isHeld(all[index]) {
            guard access(at: index) == .read, latches.admitsReader(all[index]) else { return false }
        }
        if case .mixed(_, var accesses) = slots {
            for index in missing where group.contains(all[index]) { accesses[index] = .update }
            slots = .mixed(all, accesses)
        }
        (access, heldCount, isQueued) = (.update, all.count, false)
        for index in missing { latches.join(all[index], access(at: index), as: write) }
        for index in all.indices where access(at: index) == .update { group.insert(all[index]) }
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
            guard let held = slot(index) else { continue }
            latches.release(held, access(at: index), admitted: &admitted)
        }
        if isQueued, let next = slot(heldCount) {
            latches.withdraw(next, write, admitted: &admitted)
        }
    }

    private func access(at index: Int) -> Latches.Access {
        if case .mixed(_, let accesses) = slots { accesses[index] } else { access }
    }

    private func slot(_ index: Int) -> Int? {
        switch slots {
        case .one(let slot): index == 0 ? slot : nil
        case .many(let slots), .mixed(let slots, _): index < slots.count ? slots[index] : nil
        }
    }
}

extension Latches {
    /// A versioned key uses another slot than the raw key with the same bytes.
    func slot(ofVersioned key: Key) -> Int { slot(of: key) ^ 1 }
}
