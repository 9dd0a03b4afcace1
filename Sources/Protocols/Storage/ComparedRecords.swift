/// Stands between a view of a `MemoryEngine` and its cache, and compares each cached record with
/// that of the view. Clients rarely notice a record that is only newer than the rest of its view.
internal import Base

// @unchecked Sendable: like its engine.
final class ComparedRecords: RecordCache, @unchecked Sendable {
    private let cache: any RecordCache
    private let plain: MemoryView
    private let report: (Key) -> Void

    /// - Parameter report: gets each key for which the cache has answered with another record.
    init(_ cache: any RecordCache, with image: MemoryImage, report: @escaping (Key) -> Void) {
        (self.cache, self.report) = (cache, report)
        plain = MemoryView(image: image, coldness: Coldness(), runs: nil, records: nil)
    }

    var settledState: UInt64 { cache.settledState }

    func known(_ name: RecordName, from order: UInt64, in state: UInt64) -> Lookup? {
        let found = cache.known(name, from: order, in: state)
        guard let found, found != .notCached else { return found }
        let key = Key(Bytes(name.key))
        // A read of memory cannot fail, and a failure would be reported as a difference.
        let own = try? record(of: key, isGroup: name.isGroup)
        if found != own { report(key) }
        return found
    }

    private func record(of key: Key, isGroup: Bool) throws(StorageError) -> Lookup {
        try isGroup ? plain.newest(of: key, tier: .disk) : plain.get(.raw, key, tier: .disk)
    }

    func keep(_ record: Bytes?, of name: RecordName, in state: UInt64) {
        cache.keep(record, of: name, in: state)
    }

    func beginWrite(_ batch: WriteBatch?) { cache.beginWrite(batch) }
    func endWrite(refused: WriteBatch?) { cache.endWrite(refused: refused) }
}
