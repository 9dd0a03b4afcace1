/// The record of the locks that a leader gives away, while it is written over several turns.
///
/// Meanwhile the keys are sealed and the region decides nothing, so the lines only lose waiters.
/// Each line is true by itself. A record that is full therefore simply ends, and the transactions
/// at its end lose locks as after a failure.
package import Base
internal import DequeModule
internal import Placement
package import Replication
package import Storage
internal import Transactions

package struct HandoverDraft: Sendable {
    let keys: KeyRange
    /// The merge step that waits for the record; nil if the group change in progress waits for it.
    var merge: MergeStep?
    package private(set) var isComplete = false
    /// Whether the record has ended early because it is full.
    package private(set) var isCut = false
    private var walk: LineWalk
    private var writer: LockHandover.Writer

    package init(of locks: KeyLocks, in keys: KeyRange) {
        self.keys = keys
        walk = LineWalk(locks.lines, in: keys.intersection(locks.ownKeys))
        writer = LockHandover.Writer(capacity: locks.lines.byteCount)
        for one in locks.reservations.all where one.range.overlaps(keys) { writer.append(one) }
    }

    var isEmpty: Bool { writer.isEmpty }

    /// Writes lines of about this weight.
    package mutating func goOn(
        _ weight: Int, of locks: KeyLocks, at now: Instant, on work: borrowing CoreWork,
        changing change: (inout LockHandover.Line) -> Void = { _ in }
    ) {
        var left = weight
        while left > 0, !isComplete {
            guard var line = walk.next(left, in: locks.lines, at: now, among: work.writes) else {
                isComplete = true
                break
            }
            left -= line.weight
            change(&line)
            if !line.isEmpty, !writer.appendIfItFits(line) { cut() }
        }
    }

    mutating func cut() { (isComplete, isCut) = (true, true) }

    package mutating func finish(for group: GroupID) -> WriteBatch { writer.finish(for: group) }
}

/// Visits the keys with waiters, and then those of each holder, the smallest transaction first.
private struct LineWalk: Sendable {
    /// The lists of keys that are left to visit. The last list is next.
    private var lists: [ArraySlice<Key>]
    /// The visited keys that may appear again: those with waiters or with several holders.
    private var visited: Set<Key> = []
    /// The waiters of the last key that its line had no room for.
    private var rest: (key: Key, numbers: ArraySlice<LockLines.Number>) = (.least, [])

    init(_ lines: LockLines, in range: KeyRange) {
        let holders = lines.heldKeys.filter { !$0.value[range].isEmpty }
            .sorted { ($0.value.lockBytes, $0.key) > ($1.value.lockBytes, $1.key) }
        lists = holders.map { $0.value[range] } + [lines.keysOfPlaces.filter(range.contains)[...]]
    }

    /// Returns the next line, which is empty if its key needs none. A key with many waiters takes
    /// several lines, which the reader of the record joins.
    mutating func next(
        _ waitersMax: Int, in lines: LockLines, at now: Instant, among writes: Slab<WriteTask>
    ) -> LockHandover.Line? {
        var grants: [LockHandover.Grant] = []
        if rest.numbers.isEmpty {
            while lists.last?.isEmpty == true { lists.removeLast() }
            guard !lists.isEmpty, let key = lists[lists.count - 1].popFirst() else { return nil }
            guard !visited.contains(key), let line = lines.all[key] else { return .init(key) }
            if line.hasWaiters || line.grants.count > 1 { visited.insert(key) }
            guard line.hasWaiters else { return .init(key, grants: line.grants) }
            grants = line.grants
            rest = (key, ArraySlice(line.called.keys.sorted() + line.queue.map(\.number)))
        }
        let numbers = rest.numbers.prefix(waitersMax)
        rest.numbers = rest.numbers.dropFirst(numbers.count)
        let waiters = numbers.compactMap { number -> LockHandover.Waiter? in
            // A write that is in a log entry will not return, so it needs no place.
            guard let place = lines.places[number], let id = place.id,
                place.write.flatMap({ writes[$0]?.state }) != .atDisk
            else { return nil }
            let left = min(max(place.end, now), now + Limits.requestTimeoutMax).since(now)
            return LockHandover.Waiter(id, place.mode, isTaker: place.isTaker, wait: left)
        }
        return .init(rest.key, grants: grants, waiters: waiters)
    }
}

extension LockHandover.Line {
    fileprivate var isEmpty: Bool { grants.isEmpty && waiters.isEmpty }
}

extension KeyLocks {
    /// All that a handover would contain, for checks.
    package func snapshot(at now: Instant, on work: borrowing CoreWork) -> LockHandover {
        var walk = LineWalk(lines, in: ownKeys)
        var found = LockHandover(reservations: reservations.all)
        while let line = walk.next(.max, in: lines, at: now, among: work.writes) {
            if !line.isEmpty { found.lines.append(line) }
        }
        return found
    }
}

extension Limits {
    /// Number of locks and waiters that a region writes or loads in one turn, in about 3 ms.
    package static let handedOverPerTurn = 1_024
}
