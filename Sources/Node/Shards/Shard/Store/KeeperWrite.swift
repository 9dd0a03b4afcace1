/// How a keeper writes its records to region 1, and learns whether they were applied.
///
/// The keepers are `Director`, `TokenKeeper` and `QuotaKeeper`. Each lives for one term of the
/// leader, and has at most one write in progress.
internal import Base
internal import Raft
internal import Replication
internal import Storage

enum KeeperWrite: Sendable {
    case idle
    case inFlight(ProposalID)
    case refused

    /// No event follows a refusal, so the keeper is due at once.
    var deadline: Instant { if case .refused = self { .origin } else { .distantFuture } }

    /// Returns whether the write was applied, a single time after its end; otherwise nil.
    /// - Parameter table: `inout` only so that it is read in place.
    // Hot path: the end of every turn on the leader of region 1.
    @inline(__always)
    mutating func takeResult(from table: inout RegionTable) -> Bool? {
        switch self {
        case .inFlight(let id) where !table.regions[RegionTable.firstSlot].proposals.contains(id):
            // An entry that the log has taken is lost only with the leadership.
            self = .idle
            return true
        case .refused:
            self = .idle
            return false
        case .inFlight, .idle: return nil
        }
    }
}

extension Shard {
    mutating func proposeToFirst(_ batch: WriteBatch, at now: Now) -> KeeperWrite {
        var proposal: ProposalID?
        withFirst(at: now) { proposal = $0.proposeAlone(batch, at: $1, on: &$2) }
        return proposal.map { .inFlight($0) } ?? .refused
    }
}
