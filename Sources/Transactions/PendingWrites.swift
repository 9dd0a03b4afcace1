/// What a transaction has written so far: its later operations see it, its commit stores it.
package import Base
package import Storage

package struct PendingWrites: Hashable, Sendable {
    package enum Expiry: Hashable, Sendable {
        case never
        /// Seconds from the commit.
        case after(UInt64)
        case at(WallTime)

        package func time(from commit: WallTime) -> WallTime? {
            switch self {
            case .never: nil
            case .after(let seconds): commit.adding(seconds: seconds)
            case .at(let time): time
            }
        }
    }

    package enum Write: Hashable, Sendable {
        case put(Bytes, Expiry)
        case delete
        /// The value has expired before.
        case expire
    }

    private(set) var writes: [Key: Write] = [:]
    /// In the order of their first write, so that a log entry does not depend on a hash.
    private(set) var order: [Key] = []

    /// Entries of the index that have been processed.
    private var processed: [ExpiryIndex.Entry] = []
    /// Changed settings, with those that stay as they are.
    package var settings: ClusterSettings?

    package init() {}

    package var isEmpty: Bool { order.isEmpty && processed.isEmpty && settings == nil }
    package var count: Int { order.count }

    package mutating func write(_ key: Key, _ write: Write) {
        if writes.updateValue(write, forKey: key) == nil { order.append(key) }
    }

    subscript(_ key: Key) -> Write? { writes[key] }

    /// Whether they free space. An undo that only deletes is such a transaction, which is known
    /// only after it has been decided.
    package var areDeletions: Bool { writes.values.allSatisfy { $0 == .delete || $0 == .expire } }

    /// Removes an expired value's entry from the index.
    mutating func remove(_ entry: ExpiryIndex.Entry) { processed.append(entry) }

    /// Bytes of a version beside the user's key and value: prefix, padding, timestamp, trailer.
    private static let bytesPerVersion = 32

    /// What they add to a log entry, approximately.
    package var storedBytes: Int {
        order.reduce(0) { sum, key in
            let keyCount = key.bytes.count * 9 / 8 + Self.bytesPerVersion
            guard case .put(let value, let expiry)? = writes[key] else { return sum + keyCount }
            return sum + (expiry == .never ? keyCount : 2 * keyCount) + value.count
        }
    }

    /// The expiry of a value that the transaction has written itself.
    func expiry(of key: Key) -> Expiry? {
        if case .put(_, let expiry)? = writes[key] { expiry } else { nil }
    }

    /// The keys in that range that were written, sorted.
    func keys(in range: KeyRange) -> [Key] { order.filter { range.contains($0) }.sorted() }

    /// When the first and the last of the written values expire; nil if none does.
    package func expiries(from commit: WallTime) -> ClosedRange<WallTime>? {
        var range: ClosedRange<WallTime>?
        for case .put(_, let expiry) in writes.values {
            guard let time = expiry.time(from: commit) else { continue }
            range = min(range?.lowerBound ?? time, time)...max(range?.upperBound ?? time, time)
        }
        return range
    }

    /// Adds a version of each written key, and an index entry for each expiring value.
    package func store(
        at version: Timestamp, in records: RegionRecords = .first, into batch: inout WriteBatch
    ) {
        for key in order {
            guard let write = writes[key] else { continue }
            let stored = VersionedSpace.key(key, at: version)
            switch write {
            case .put(let value, let expiry):
                let expiresAt = expiry.time(from: version.wall)
                batch.put(.raw, stored, VersionRecord.encode(value, expiresAt: expiresAt))
                guard let expiresAt else { continue }
                let entry = ExpiryIndex.key(stored.bytes, expiresAt: expiresAt, in: records)
                batch.put(.raw, entry, ExpiryIndex.record)
            case .delete: batch.put(.raw, stored, VersionRecord.deletion)
            case .expire: batch.put(.raw, stored, VersionRecord.expiry)
            }
        }
        for entry in processed { batch.delete(.raw, entry.stored(in: records)) }
        if let settings { batch.put(.raw, ClusterSettings.key, settings.encoded) }
    }
}
