/// Detects when this store has caught up after its start. `/readyz` waits for that, so that a
/// rolling restart never stops a second store while the first is behind.
///
/// The replica requests a read index and waits until it is applied. The state is never reset: a
/// store that falls behind later forwards to the leader and stays in service.
internal import Base
internal import Raft
internal import Replication

enum CatchUp: Sendable {
    /// No leader is known, or the last read index request failed.
    case behind
    case asked
    case done
}

extension ReadID {
    /// Other reads count from 1.
    static let catchUp = ReadID(0)
}

extension Region {
    mutating func askWhetherCaughtUp(at now: Now, on shard: inout ShardState) {
        guard catchUp == .behind, leader != nil, shard.failure == nil, hasReplica else {
            return
        }
        catchUp = .asked
        stepReplica(.read(.catchUp), at: now, on: &shard)
    }

    mutating func caughtUp(on shard: inout ShardState) {
        guard catchUp != .done else { return }
        catchUp = .done
        if !shard.isSplit { shard.reportCaughtUp() }
    }
}
