/// A merged region begins where all its sources have ended: behind their entries, at their latest
/// recorded time, and at their highest safe point.
internal import Base
internal import Raft
internal import Replication
internal import Storage
internal import Transactions

struct MergedRegions {
    /// What the committed logs of the sources contain.
    struct Past {
        var index: LogIndex
        var expired: WallTime
        var safePoint: UInt64
    }

    /// The index of each region's last freeze.
    var freezes: [GroupID: LogIndex] = [:]
    var pasts: [GroupID: Past] = [:]

    /// Returns a violation if a store is about to plant this data.
    func check(_ data: WriteBatch, of group: GroupID) throws(StorageError) -> String? {
        guard let past = pasts[group] else { return "begins, and no merge has committed" }
        let engine = MemoryEngine()
        try engine.write(data, sync: false)
        let index =
            try RecoveredReplica.applied(of: group, in: engine)?.snapshot.position.index ?? 0
        guard index > past.index else { return "begins at entry \(index), after \(past.index)" }
        let time = try TimeRecord(engine.get(.raw, TimeRecord.key(of: group), tier: .disk))
        guard let expired = time?.expired, expired >= past.expired else {
            return "forgets the recorded time \(past.expired.milliseconds)"
        }
        let safePoint = try SafePoint.read(engine.get(.raw, group.records.safePoint, tier: .disk))
        let hasVersions =
            try RegionDescriptor.stored(of: group, in: engine.view())?.versionedRange.isEmpty
            == false
        guard !hasVersions || safePoint?.rawValue ?? 0 >= past.safePoint else {
            return "forgets the safe point \(past.safePoint)"
        }
        return nil
    }
}
