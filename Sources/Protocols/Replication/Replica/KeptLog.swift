/// Decides how much of its log a replica keeps although its data on disk includes it.
///
/// A leader keeps what its followers lack, up to the size at which a snapshot is cheaper, which
/// grows with the region. Followers keep the same entries, because each may be the next leader.
package import Base
internal import Raft

package struct LogBytesKept: Sendable {
    /// Kept by a leader for followers that lag, however small the region is.
    package var byLeader: Int
    /// Kept by a follower that knows of no lag.
    package var byFollower: Int
    /// Kept by a leader for a follower that receives a snapshot and needs the entries after it.
    package var besideSnapshot: Int
    /// The most that the size of a region justifies.
    package var bySizeMax = Limits.logBytesBySize

    package init(
        byLeader: Int = Limits.logBytesForFollowers,
        byFollower: Int = Limits.logBytesOfFollower,
        besideSnapshot: Int = Limits.logBytesBesideSnapshot
    ) {
        self.byLeader = byLeader
        self.byFollower = byFollower
        self.besideSnapshot = besideSnapshot
    }
}

package struct KeptLog: Sendable {
    /// The inverse of the share of a region that is kept for a follower that lags, and for one
    /// that receives a snapshot. A region is measured compressed, and its log is not.
    private static let sizeShares = (lagging: 4, besideSnapshot: 2)
    /// The snapshots that the writes outrun before the region counts as too large.
    private static let outrunsMax = 2

    let limits: LogBytesKept
    /// Without it, only `byLeader` and `byFollower` apply.
    package var hasPlentyOfDisk = true
    /// The number of regions that share the store's limits for kept and cached entries.
    package var regionCount = 1
    /// The size of the region on disk; 0 until it is measured.
    private var regionBytes = 0
    /// The followers that receive a snapshot or have not caught up after one, each with the index
    /// up to which it has all entries.
    var snapshotFloors: [ReplicaID: LogIndex] = [:]
    /// `PeerMessage.firstNeeded` of the last heartbeat.
    var wantedByLeader: LogIndex?
    private var outrunCount = 0
    /// The last flush, if more than usual was kept before it.
    private var surplusThrough: LogIndex?

    init(_ limits: LogBytesKept) { self.limits = limits }

    private var shares: Int { min(regionCount, Limits.logSharesMax) }

    /// A long log stays until a leader says what is needed. History otherwise: (1) one store is
    /// away, (2) another restarts, and the leader loses its majority, (3) both cut their logs.
    mutating func start(withAppliedBytes byteCount: Int) {
        if byteCount > limits.byFollower { wantedByLeader = 1 }
    }

    mutating func stepDown() {
        snapshotFloors = [:]
        if surplusThrough != nil { wantedByLeader = 1 }
    }

    /// After a split, a follower that lags needs this log for both halves.
    package mutating func note(regionBytes new: Int) {
        regionBytes = surplusThrough == nil ? new : max(regionBytes, new)
    }

    /// Whether snapshots take too long for the writes beside them, so that the next would too.
    package mutating func takeOutrun() -> Bool {
        guard outrunCount >= Self.outrunsMax else { return false }
        outrunCount = 0
        return true
    }

    // Hot path: every heartbeat.
    func firstNeeded(in raft: borrowing RaftGroup) -> LogIndex? {
        var first: LogIndex?
        let (commit, base) = (raft.commit, raft.trail.base.index)
        for follower in raft.followers where follower.match < commit {
            let isFar = follower.match + Limits.entriesLackingOfVoter < commit
            guard isFar || follower.state != .replicating || follower.window.isFull else {
                continue
            }
            first = min(first ?? .max, max(follower.match, base) + 1)
        }
        return first
    }

    /// The entry after which the log is kept. More is kept for a follower with a snapshot, until
    /// it has caught up. History otherwise: (1) the log is compacted while a snapshot is sent, (2)
    /// the follower lacks the entries after it, (3) it gets another one, as long as clients write.
    mutating func base(of raft: RaftGroup, through flushed: LogIndex) -> LogIndex {
        let little = raft.trail.index(before: limits.byFollower / shares, through: flushed)
        let base = base(of: raft, through: flushed, usually: little)
        surplusThrough = base < little ? flushed : nil
        return base
    }

    /// The flush to report again, because what was kept then can go. Without writes none follows.
    func flushToRepeat(in raft: RaftGroup) -> LogIndex? {
        let isNeeded = wantedByLeader != nil || firstNeeded(in: raft) != nil
        return isNeeded && hasPlentyOfDisk ? nil : surplusThrough
    }

    private mutating func base(
        of raft: RaftGroup, through flushed: LogIndex, usually little: LogIndex
    ) -> LogIndex {
        let trail = raft.trail
        guard !raft.followers.isEmpty else {
            guard let first = wantedByLeader, first <= little, hasPlentyOfDisk,
                regionBytes == 0
                    || fits(trail, after: first - 1, through: flushed, isBesideSnapshot: true)
            else { return little }
            return first - 1
        }
        var base = flushed
        let earlierOutruns = outrunCount
        for follower in raft.followers {
            let floor = snapshotFloors[follower.id]
            let needed = max(follower.match, floor ?? 0)
            // A follower whose position is known to be compacted has no use for later entries.
            let isLost = floor == nil && needed > 0 && needed < trail.base.index
            let isKept =
                !isLost
                && fits(trail, after: needed, through: flushed, isBesideSnapshot: floor != nil)
            base = min(base, isKept ? needed : little)
            guard floor != nil else { continue }
            if !isKept {
                (snapshotFloors[follower.id], outrunCount) = (nil, earlierOutruns + 1)
            } else if follower.match == needed,
                fits(trail, after: needed, through: flushed, isBesideSnapshot: false)
            {
                (snapshotFloors[follower.id], outrunCount) = (nil, 0)
            }
        }
        return base
    }

    private func fits(
        _ trail: LogTrail, after index: LogIndex, through end: LogIndex, isBesideSnapshot: Bool
    ) -> Bool {
        let byteCount = trail.byteCount(after: index, through: end)
        if byteCount <= limits.byLeader / shares { return true }
        guard hasPlentyOfDisk else { return false }
        if isBesideSnapshot, byteCount <= limits.besideSnapshot { return true }
        // A store sends one snapshot at a time to each other one, so that limit is not shared.
        let (share, parts) =
            isBesideSnapshot
            ? (Self.sizeShares.besideSnapshot, 1) : (Self.sizeShares.lagging, shares)
        return byteCount <= min(regionBytes / share, limits.bySizeMax / parts)
            && end - max(index, trail.base.index) <= Limits.logEntriesBySize / parts
    }
}

extension Limits {
    /// Size of the log that the large regions of a store share. A start reads all of it.
    package static let logBytesBySize = 16 << 30
    /// The same in entries, each of which takes memory, most of all during a start.
    static let logEntriesBySize = 4 << 20
}
