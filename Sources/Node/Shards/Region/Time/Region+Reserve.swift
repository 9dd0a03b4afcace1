/// When region 1 keeps a reserve of timestamps (`RecordedTime`), and how its next leader begins.
internal import Base
internal import Raft
internal import Replication
internal import Transactions

extension Region {
    private var reserveLength: Duration {
        mutating get { replica?.raft.settings.leaseDuration ?? .zero }
    }

    /// A client has needed a timestamp. An earlier program would take the bound for the present.
    mutating func keepReserve(at now: Now, on shard: borrowing ShardState) {
        guard !range.hasAllVersions, standing.hasFollowers, changes.transferTarget == nil,
            !shard.levels.hasStore(below: .release6)
        else { return }
        let length = reserveLength
        leadership?.time.keepReserve(of: length, at: now.instant)
    }

    /// The target of a transfer campaigns only when it has the whole log, and so this record.
    mutating func returnReserve(at now: Now, on shard: inout ShardState) {
        let (used, entry) = (max(now.wall, time.last.wall), proposals.nextEntry)
        guard isOracle, rules.waitsForEndOfReserve,
            leadership?.time.returnReserve(above: used, in: entry) == true
        else { return }
        proposeNext(at: now, on: &shard)
    }

    /// Whether a new leader waits for its clock. History otherwise: (1) a client has a key that
    /// expires in 700 ms, (2) a new leader raises its clock to the bound, (3) another client takes
    /// the key at once. An election outlasts the reserve, so this wait is rare.
    mutating func waitsForReserve(in record: TimeRecord, at now: Now) -> Bool {
        guard isOracle, isSplit, record.bound > record.expired, rules.waitsForEndOfReserve else {
            return false
        }
        let (length, term) = (reserveLength, term)
        return succession.waits(for: record.bound, atMost: length, in: term, at: now)
    }
}

extension Succession: RegionPart {
    /// Every deadline steps the replica, after which the leadership begins.
    static func deadline(in region: inout Region) -> Instant? {
        !region.hasLeadership && region.status.isServing
            ? region.succession.reserveWait?.nextLook : nil
    }

    static func wake(in region: inout Region, at now: Now, on shard: inout ShardState) {
        region.succession.noteLook(at: now.instant)
    }
}
