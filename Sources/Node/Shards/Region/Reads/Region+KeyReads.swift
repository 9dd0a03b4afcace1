/// Lets a read of a few keys at a version pass the unapplied entries that write other keys.
///
/// A commit holds its keys from before its timestamp until its entry is applied. So if the keys are
/// free after the read has its timestamp, the data has every commit of them up to that version. The
/// locks of two-phase commit are awaited separately (`VersionReads`).
internal import Base
internal import Commands
internal import Transactions

extension Region {
    /// The last entry that reads have to wait for. They already have their timestamp.
    /// It is `mutating` only so that the region is not copied.
    mutating func lastEntry(affecting reads: [Command], on shard: borrowing ShardState) -> UInt64 {
        let last = proposals.lastEntryWithWrites
        guard proposals.hasUnappliedWrites else { return last }
        var room = Limits.keysDecidedInline
        for command in reads {
            guard case .transaction(let read) = command, let count = read.countOfSingleReads,
                count <= room, admission.areSettled(read.footprint.keys, on: shard.work)
            else { return last }
            room -= count
        }
        return 0
    }
}
