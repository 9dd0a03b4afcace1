/// The records of merges in the data of region 1: the seeds that stores have yet to plant, and
/// a mark for every region that has merged away.
///
/// Only a mark proves that a replica can be destroyed. A region that is missing in the map may also
/// be the child of a split that has not been reported.
package import Base
internal import Raw
package import Replication
package import Storage
internal import Transactions

package enum StoredMerges {
    /// The keys in the raw family. Frozen.
    package static let allSeeds = KeyRange(prefix: SystemSpace.key("seed/"))
    package static let allMarks = KeyRange(prefix: SystemSpace.key("merged/"))

    package static func key(ofSeed group: GroupID) -> Key { key(group, in: allSeeds) }

    private static func key(_ group: GroupID, in range: KeyRange) -> Key {
        var bytes = range.start.bytes
        bytes.appendUInt64(group.number)
        return Key(bytes)
    }

    package static func put(_ seed: MergeSeed, into batch: inout WriteBatch) {
        var bytes = RecordFrame.header
        seed.appendFields(to: &bytes)
        batch.put(.raw, key(ofSeed: seed.group), RawRecord.encode(bytes, expiresAt: nil))
        for source in seed.sources {
            batch.put(.raw, key(source, in: allMarks), RawRecord.encode([], expiresAt: nil))
        }
    }

    package static func hasMerged(_ group: GroupID, in view: any EngineView) throws(StorageError)
        -> Bool
    {
        try view.get(.raw, key(group, in: allMarks), tier: .disk) != .missing
    }

    package static func seeds(in view: any EngineView) throws(StorageError) -> [MergeSeed] {
        var values: [Bytes] = []
        _ = try view.scan(.raw, allSeeds, reverse: false, tier: .disk) { _, value in
            values.append(Bytes(value))
            return .more
        }
        do throws(DecodeError) {
            return try values.map(seed(decoding:))
        } catch {
            throw .corrupt("the seed of a merged region: \(error)")
        }
    }

    package static func seed(decoding value: Bytes) throws(DecodeError) -> MergeSeed {
        let content = try RecordFrame.content(of: value)
        return try MergeSeed(reading: RecordFrame.open(content, of: "a seed"))
    }
}
