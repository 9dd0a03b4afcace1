/// The reads of a replica that wait for a read index, or until a snapshot has replaced the data.
///
///     awaitIndex ─▶ this turn ─▶ ask ─▶ in flight ─▶ take: every entry is applied that was
///                                                    committed when the reads arrived
///
/// The reads of one turn share one request (ReadIndex, Raft thesis §6.4).
///
/// A follower may get no reply, or an index that it never reaches. It refuses reads after
/// `Limits.leaderWait`, so that another store can serve them. History: (1) reads on a follower had
/// their index, (2) it was removed, and was sent nothing more, (3) they waited for as long as their
/// clients did, and so did the node's shutdown.
package import Base
package import Messages
package import Raft
package import Replication

package struct IndexedRead: Sendable {
    package let handle: PendingRequest.Handle
    let request: RegionRequest
    var cameAt: Instant
    /// Whether the read also waits for the record of the group's time.
    package var needsTime = false

    package init(_ handle: PendingRequest.Handle, _ request: RegionRequest, at now: Instant) {
        self.handle = handle
        self.request = request
        cameAt = now
    }
}

package struct WaitingReads: Sendable {
    package enum Waiter: Sendable {
        case request(IndexedRead)
        /// A write that changes nothing, such as one whose condition has failed.
        case unchangedWrite(WriteTask.Handle)
    }

    /// The reads that arrived in this turn.
    private var turn: [Waiter] = []
    /// Read index requests in flight, oldest first.
    private var asked: [(id: ReadID, at: Instant, reads: [Waiter])] = []
    package private(set) var countForIndex = 0
    private var lastID: UInt64 = 0
    private var forData: [IndexedRead] = []
    /// Round-robin position for reads that ask for a follower.
    private var lastFollower = 0
    /// Until when the first leader of a new region is expected.
    private var firstElectionEnd = Instant.origin

    /// Whether a client has read under the lease since the last deadline of the region.
    var hasUsedLease = false

    package init() {}

    package var hasRoomForIndex: Bool { countForIndex < Limits.readsForIndex }
    /// A read with a consistency option may have to wait for both.
    package var hasRoomForBoth: Bool { countForIndex + forData.count < Limits.readsForIndex }

    /// When the oldest waiting read times out on a follower.
    package var deadline: Instant {
        guard countForIndex > 0 || !forData.isEmpty else { return .distantFuture }
        let first = min(asked.first?.at ?? .distantFuture, forData.first?.cameAt ?? .distantFuture)
        return first < .distantFuture ? first + Limits.leaderWait : first
    }

    // MARK: The read index

    package var hasUnasked: Bool { !turn.isEmpty }

    /// Whether the leader has to write the record of the group's time before it answers.
    package var needsTime: Bool {
        asked.contains { question in
            question.reads.contains {
                if case .request(let read) = $0 { read.needsTime } else { false }
            }
        }
    }

    package mutating func awaitIndex(_ waiter: Waiter) {
        turn.append(waiter)
        countForIndex += 1
    }

    /// The request for the reads of this turn; nil if there are none.
    package mutating func ask(at now: Instant) -> ReadID? {
        guard !turn.isEmpty else { return nil }
        lastID += 1
        asked.append((ReadID(lastID), now, turn))
        turn = []
        return ReadID(lastID)
    }

    package mutating func take(_ id: ReadID) -> [Waiter] {
        guard let place = asked.firstIndex(where: { $0.id == id }) else { return [] }
        let reads = asked.remove(at: place).reads
        countForIndex -= reads.count
        return reads
    }

    package mutating func takeOverdue(at now: Instant) -> [(id: ReadID, reads: [Waiter])] {
        let expired = asked.prefix { $0.at + Limits.leaderWait <= now }
        asked.removeFirst(expired.count)
        countForIndex -= expired.reduce(0) { $0 + $1.reads.count }
        return expired.map { ($0.id, $0.reads) }
    }

    package mutating func takeAllForIndex() -> [Waiter] {
        defer { (asked, turn, countForIndex) = ([], [], 0) }
        return asked.flatMap(\.reads) + turn
    }

    // MARK: The data

    package var awaitsData: Bool { !forData.isEmpty }

    func awaitsData(for isWanted: (PendingRequest.Handle) -> Bool) -> Bool {
        forData.contains { isWanted($0.handle) }
    }

    package mutating func awaitData(_ read: IndexedRead) { forData.append(read) }

    package mutating func takeOverdueForData(at now: Instant) -> [IndexedRead] {
        let reads = Array(forData.prefix { $0.cameAt + Limits.leaderWait <= now })
        forData.removeFirst(reads.count)
        return reads
    }

    package mutating func takeAllForData() -> [IndexedRead] {
        defer { forData = [] }
        return forData
    }

    // MARK: A new region

    /// A split has created the region, whose data has no known age until it has a leader.
    package mutating func noteSplit(at now: Instant) { firstElectionEnd = now + Limits.leaderWait }

    /// Whether a stale read waits for a leader like any other read, instead of being refused.
    package func expectsFirstLeader(at now: Instant) -> Bool { now < firstElectionEnd }

    // MARK: Followers

    /// Spreads the reads that a leader passes to these followers.
    package mutating func nextFollower(of stores: [StoreID]) -> StoreID? {
        guard !stores.isEmpty else { return nil }
        lastFollower = (lastFollower + 1) % stores.count
        return stores[lastFollower]
    }
}
