/// A view gets no cached record of a key that was written after the view was taken.
///
/// Clients rarely notice such a record, because it is only newer than the rest of the view. So this
/// checker stands between the engine and its cache.
package import Base
package import Storage

// @unchecked Sendable: like its engine.
package final class ViewRecords: RecordCache, @unchecked Sendable {
    private let cache: any RecordCache
    /// The state after the last write of each key, by the hash of its name.
    private var writtenAt: [UInt64: UInt64] = [:]
    private var allWrittenAt: UInt64 = 0
    /// The first record that a view should not have got.
    package private(set) var fault: String?

    package init(_ cache: any RecordCache) { self.cache = cache }

    package var settledState: UInt64 { cache.settledState }

    package func known(_ name: RecordName, from order: UInt64, in state: UInt64) -> Lookup? {
        let found = cache.known(name, from: order, in: state)
        let written = max(allWrittenAt, writtenAt[name.hash] ?? 0)
        if found != nil, written > state, fault == nil {
            fault =
                "a view from after write \(state) has got the record of "
                + "\(Key(Bytes(name.key)).shown) from write \(written)"
        }
        return found
    }

    package func keep(_ record: Bytes?, of name: RecordName, in state: UInt64) {
        cache.keep(record, of: name, in: state)
    }

    package func beginWrite(_ batch: WriteBatch?) {
        let next = settledState + 1
        cache.beginWrite(batch)
        guard let batch else { return (allWrittenAt, writtenAt) = (next, [:]) }
        RecordName.forEachHash(in: batch) { writtenAt[$0] = next }
    }

    package func endWrite() { cache.endWrite() }
}
