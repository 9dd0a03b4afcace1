/// The writes of a hot key that hold its latch together, so that they can share a log entry.
///
///     formGroup ─▶ round: timestamps ─▶ decide in order ─▶ one entry ─▶ all have left ─┐
///                    ▲──────────────────── members remain ─────────────────────────────┘
///
/// A round ends at a member that needs the disk or does not fit. The next one begins only when the
/// entry is settled. History otherwise: (1) an increment builds on another one, whose entry is in
/// flight, (2) the log refuses that entry and takes the next, (3) a refused write has counted.
package import Base

package struct WriteGroups: Sendable {
    package struct Group: Sendable {
        /// The members that have not begun, in their order. Some may have been withdrawn.
        fileprivate var waiting: ArraySlice<WriteTask.Handle>
        /// The members that have begun and not left, and one for the round itself.
        fileprivate var activeCount = 0
    }

    package typealias Handle = Slab<Group>.Handle

    private var groups = Slab<Group>()

    package init() {}

    package mutating func add(_ members: [WriteTask.Handle]) -> Handle {
        groups.insert(Group(waiting: members[...]))
    }

    /// Returns the members that wait. The caller ends the round with `CoreWork.endRound`.
    mutating func beginRound(of group: Handle, among writes: Slab<WriteTask>) -> ArraySlice<
        WriteTask.Handle
    > {
        groups[group]?.activeCount += 1
        groups[group]?.waiting.removeAll { !writes.contains($0) }
        return groups[group]?.waiting ?? []
    }

    /// Returns whether the next round is due. A group without members ends.
    mutating func noteLeft(_ group: Handle) -> Bool {
        groups[group]?.activeCount -= 1
        guard groups[group]?.activeCount == 0 else { return false }
        if groups[group]?.waiting.isEmpty == true { groups.remove(group) }
        return groups.contains(group)
    }

    /// The first member that still waits.
    mutating func next(of group: Handle, among writes: Slab<WriteTask>) -> WriteTask.Handle? {
        while let first = groups[group]?.waiting.first {
            if writes.contains(first) { return first }
            groups[group]?.waiting.removeFirst()
        }
        return nil
    }

    fileprivate mutating func beginNext(of group: Handle) -> WriteTask.Handle? {
        groups[group]?.activeCount += 1
        return groups[group]?.waiting.popFirst()
    }
}

extension WriteGroups {
    func waitingCount(of group: Handle) -> Int? { groups[group]?.waiting.count }

    /// See `Shard.inconsistency`.
    package func inconsistency(among writes: Slab<WriteTask>) -> String? {
        for handle in groups.handles {
            guard let group = groups[handle] else { continue }
            // A round that waits for its timestamps counts as one, and no member has begun then.
            let begun = writes.handles { $0.pass.group == handle }.count
            guard group.activeCount == begun || (group.activeCount, begun) == (1, 0) else {
                return "a group counts \(group.activeCount) active members, and has \(begun)"
            }
            for member in group.waiting {
                guard let pass = writes[member]?.pass else { continue }
                if pass.group != nil { return "a waiting member of a group has begun" }
                if pass.latches?.isQueued != false { return "a member of a group lacks a latch" }
            }
        }
        return nil
    }
}

extension CoreWork {
    mutating func nextMember(of group: WriteGroups.Handle) -> WriteTask.Handle? {
        groups.next(of: group, among: writes)
    }

    /// The member of `nextMember` begins, and the next round waits until it has left.
    mutating func beginMember(of group: WriteGroups.Handle) {
        if let write = groups.beginNext(of: group) { writes[write]?.pass.group = group }
    }

    mutating func endRound(of group: WriteGroups.Handle, in region: RegionSlot) {
        if groups.noteLeft(group) { runnable.append(.group(group, region: region)) }
    }
}
