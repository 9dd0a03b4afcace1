/// A store deletes no key of a replica that it has, and in the end keeps no key of any other.
package import Base
package import Replication
package import Storage

package enum Claims {
    /// Returns a violation if a batch of a destruction or erasure touches one of these regions.
    package static func check(deletion batch: WriteBatch, beside regions: [RegionDescriptor])
        -> String?
    {
        for operation in batch.operations {
            let deleted = batch.range(of: operation)
            let owner = regions.first { region in
                region.spans.contains {
                    $0.family == operation.family && $0.range.overlaps(deleted)
                }
            }
            if let owner { return "deletes \(deleted.shown), and has \(owner.shown)" }
        }
        return nil
    }

    /// The first stored key that belongs to none of these regions.
    package static func unclaimedKey(
        in engine: any KeyValueEngine, beside regions: [RegionDescriptor]
    ) throws(StorageError) -> Key? {
        let spans = regions.flatMap(\.spans)
        let positions = regions.map(\.route.region).flatMap {
            [AppliedRecord.key(of: $0), AppliedRecord.stagedKey(of: $0)]
        }
        var found: Key?
        for family in ColumnFamily.allCases where found == nil {
            _ = try engine.view().scan(family, .all, reverse: false, tier: .disk) { bytes, _ in
                let key = Key(Bytes(bytes))
                let isClaimed =
                    family == .meta && positions.contains(key)
                    || spans.contains { $0.family == family && $0.range.contains(key) }
                if !isClaimed { found = key }
                return isClaimed ? .more : .stop
            }
        }
        return found
    }
}
