/// The snapshots of one region that other stores have sent: the one that is arriving, the complete
/// ones until the replica accepts or discards them, and the one that is being installed.
///
/// Between stores a snapshot is identified by its origin, a random id of one snapshot build.
/// Between the replica and the disk it is identified by its contents, and there is at most one
/// copy: a sender of a second copy is told that the snapshot is complete. A decision of the replica
/// therefore concerns one copy, independent of the leader that announced it. The copy that is being
/// installed is not changed.
///
/// If two leaders send snapshots, the one with the higher term is accepted. The other one may not
/// know yet that it was replaced, and each chunk of one would abort the transfer of the other.
/// Snapshots that are not used for some time are deleted.
///
/// This is a value without files. Each copy has a number, and the host keeps its files.
package import Base
package import Raft
package import Replication

package struct IncomingSnapshots: Hashable, Sendable {
    package enum Event: Hashable, Sendable {
        case came(SnapshotChunk)
        /// The chunk of the last `write` is on disk. The arrival shows whether the snapshot is
        /// complete.
        case written(UInt64, SnapshotArrival, byteCount: Int)
        /// Writing has failed.
        case failed(UInt64)
        /// A leader reports that the snapshot is complete here.
        case told(SnapshotIdentity)
        /// The replica does not need the snapshot that was announced to it.
        case discarded(LogPosition)
        /// The replica accepts the snapshot.
        case taken(SnapshotIdentity)
        case installed(SnapshotIdentity)
        /// The replica is destroyed, and decides nothing any more.
        case abandoned
        case deadlineReached
    }

    package enum Effect: Hashable, Sendable {
        /// Append the received chunk to that copy; the first chunk creates the copy.
        case write(UInt64, SnapshotArrival)
        case answer(SnapshotAnswer)
        case refuse(Refusal)
        /// Announce the snapshot to the replica, which will accept or discard it.
        case tell(SnapshotSummary)
        case install(UInt64, SnapshotArrival)
        case remove(UInt64)
    }

    package enum Refusal: Hashable, Sendable {
        case leaderIsOver(term: Term, newest: Term)
        case full
    }

    package struct Counts: Hashable, Sendable {
        package var received: UInt64 = 0
        package var installed: UInt64 = 0
        package var discarded: UInt64 = 0
        package var bytes: UInt64 = 0

        package init() {}

        package mutating func add(_ other: Counts) {
            received += other.received
            installed += other.installed
            discarded += other.discarded
            bytes += other.bytes
        }
    }

    private struct Arriving: Hashable, Sendable {
        var number: UInt64
        var arrival: SnapshotArrival
        /// The host is writing a chunk of the snapshot.
        var isBeingWritten = false
        var goesAt: Instant
    }

    private struct Staged: Hashable, Sendable {
        var number: UInt64
        var arrival: SnapshotArrival
        /// The number of announcements minus the number of refusals. The replica may have accepted
        /// any of them.
        var told = 0
        /// The snapshot is deleted at this time unless it was announced before.
        var goesAt: Instant
    }

    private let group: GroupID
    private var arriving: Arriving?
    /// The complete snapshots, the oldest first.
    private var staged: [Staged] = []
    private var installing: Staged?
    /// The highest term of a leader that has sent a snapshot.
    private var term: Term = 0
    private var lastNumber: UInt64 = 0
    package private(set) var counts = Counts()

    package init(of group: GroupID) { self.group = group }

    /// Whether no snapshot is here, not even in part.
    package var isEmpty: Bool { arriving == nil && staged.isEmpty && installing == nil }

    package var nextDeadline: Instant? {
        var deadlines = staged.filter { $0.told == 0 }.map(\.goesAt)
        if let arriving, !arriving.isBeingWritten { deadlines.append(arriving.goesAt) }
        return deadlines.min()
    }

    package mutating func step(
        _ event: Event, at now: Instant, into effects: inout [Effect]
    ) {
        switch event {
        case .came(let chunk): came(chunk, at: now, into: &effects)
        case .written(let number, let arrival, let byteCount):
            counts.bytes += UInt64(byteCount)
            written(number, arrival, at: now, into: &effects)
        case .failed(let number):
            invariant(arriving?.number == number, "what failed was under way")
            dropArriving(into: &effects)
        case .told(let identity): told(identity, into: &effects)
        case .discarded(let position): discarded(position, into: &effects)
        case .taken(let identity): take(identity, into: &effects)
        case .installed(let identity): installed(identity, into: &effects)
        case .abandoned: remove(where: { _ in true }, into: &effects)
        case .deadlineReached: expire(at: now, into: &effects)
        }
    }

    // MARK: Arrival

    private mutating func came(
        _ chunk: SnapshotChunk, at now: Instant, into effects: inout [Effect]
    ) {
        invariant(chunk.group == group, "the host passes a chunk to the value of its region")
        guard chunk.leaderTerm >= term else {
            let refusal = Refusal.leaderIsOver(term: chunk.leaderTerm, newest: term)
            return effects.append(.refuse(refusal))
        }
        term = chunk.leaderTerm
        guard !isHere(chunk.snapshot) else {
            return answer(chunk.origin, wanted: chunk.number, isComplete: true, into: &effects)
        }
        if arriving?.arrival.isOf(chunk) != true { begin(chunk, at: now, into: &effects) }
        guard var current = arriving else { return effects.append(.refuse(.full)) }
        invariant(!current.isBeingWritten, "one chunk at a time")
        current.goesAt = now + Limits.snapshotKept
        current.isBeingWritten = chunk.number == current.arrival.wanted
        arriving = current
        if current.isBeingWritten {
            effects.append(.write(current.number, current.arrival))
        } else {
            answer(chunk.origin, wanted: current.arrival.wanted, into: &effects)
        }
    }

    private func isHere(_ identity: SnapshotIdentity) -> Bool {
        installing?.arrival.snapshot == identity
            || staged.contains { $0.arrival.snapshot == identity }
    }

    /// Starts a new transfer and deletes snapshots that were not announced, because the new one
    /// replaces them.
    private mutating func begin(
        _ chunk: SnapshotChunk, at now: Instant, into effects: inout [Effect]
    ) {
        dropArriving(into: &effects)
        remove(where: { $0.told == 0 }, into: &effects)
        guard staged.count < Limits.snapshotsStaged else { return }
        lastNumber += 1
        arriving = Arriving(
            number: lastNumber,
            arrival: SnapshotArrival(of: group, chunk.snapshot, origin: chunk.origin),
            goesAt: now + Limits.snapshotKept)
    }

    private mutating func written(
        _ number: UInt64, _ arrival: SnapshotArrival, at now: Instant, into effects: inout [Effect]
    ) {
        guard var current = arriving, current.number == number, current.isBeingWritten else {
            return invariant(false, "what was written was asked for")
        }
        if arrival.isComplete {
            arriving = nil
            staged.append(
                Staged(number: number, arrival: arrival, goesAt: now + Limits.snapshotKept))
            counts.received += 1
        } else {
            current.arrival = arrival
            current.isBeingWritten = false
            current.goesAt = now + Limits.snapshotKept
            arriving = current
        }
        answer(
            arrival.origin, wanted: arrival.wanted, isComplete: arrival.isComplete, into: &effects)
    }

    private func answer(
        _ origin: UInt64, wanted: UInt64, isComplete: Bool = false, into effects: inout [Effect]
    ) {
        let answer = SnapshotAnswer(origin: origin, wanted: wanted, isComplete: isComplete)
        effects.append(.answer(answer))
    }

    // MARK: Decisions of the replica

    private mutating func told(_ identity: SnapshotIdentity, into effects: inout [Effect]) {
        if let place = staged.firstIndex(where: { $0.arrival.snapshot == identity }) {
            staged[place].told += 1
            effects.append(.tell(staged[place].arrival.summary))
        } else if let installing, installing.arrival.snapshot == identity {
            effects.append(.tell(installing.arrival.summary))
        }
    }

    /// History: (1) two leaders sent the same snapshot, (2) the replica accepted it from the later
    /// leader and refused it from the earlier one, (3) both happened before the host started the
    /// installation.
    private mutating func discarded(_ position: LogPosition, into effects: inout [Effect]) {
        let found = staged.firstIndex {
            $0.arrival.snapshot.position == position && $0.told > 0
        }
        guard let found else { return }
        staged[found].told -= 1
        if staged[found].told == 0 {
            let number = staged[found].number
            remove(where: { $0.number == number }, into: &effects)
        }
    }

    private mutating func take(_ identity: SnapshotIdentity, into effects: inout [Effect]) {
        invariant(installing == nil, "one snapshot after the other is put in place")
        guard let place = staged.firstIndex(where: { $0.arrival.snapshot == identity }) else {
            return
        }
        let taken = staged.remove(at: place)
        installing = taken
        effects.append(.install(taken.number, taken.arrival))
    }

    /// Ends the installation and deletes older snapshots.
    private mutating func installed(_ identity: SnapshotIdentity, into effects: inout [Effect]) {
        guard let taken = installing, taken.arrival.snapshot == identity else {
            return invariant(false, "what is in place was taken")
        }
        installing = nil
        counts.installed += 1
        effects.append(.remove(taken.number))
        let index = identity.position.index
        remove(where: { $0.arrival.snapshot.position.index <= index }, into: &effects)
    }

    // MARK: Deletion

    private mutating func expire(at now: Instant, into effects: inout [Effect]) {
        if let old = arriving, !old.isBeingWritten, old.goesAt <= now {
            dropArriving(into: &effects)
        }
        remove(where: { $0.told == 0 && $0.goesAt <= now }, into: &effects)
    }

    private mutating func dropArriving(into effects: inout [Effect]) {
        guard let old = arriving else { return }
        arriving = nil
        counts.discarded += 1
        effects.append(.remove(old.number))
    }

    private mutating func remove(
        where isOld: (Staged) -> Bool, into effects: inout [Effect]
    ) {
        for old in staged where isOld(old) {
            counts.discarded += 1
            effects.append(.remove(old.number))
        }
        staged.removeAll(where: isOld)
    }
}

extension IncomingSnapshots.Refusal: CustomStringConvertible {
    package var description: String {
        switch self {
        case .leaderIsOver(let term, let newest):
            "its leader has term \(term), and a leader of term \(newest) has sent another one"
        case .full: "\(Limits.snapshotsStaged) other snapshots wait for the replica"
        }
    }
}

extension SnapshotArrival {
    fileprivate func isOf(_ chunk: SnapshotChunk) -> Bool {
        origin == chunk.origin && snapshot == chunk.snapshot
    }
}
