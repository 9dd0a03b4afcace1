/// What a transaction has written so far: its later operations see it, its commit stores it.
package import Base
package import Storage

package struct PendingWrites: Hashable, Sendable {
    package enum Expiry: Hashable, Sendable {
        case never
        /// Seconds from the commit.
        case after(UInt64)
        case at(WallTime)

        package init(timeToLive: UInt64?) { self = timeToLive.map { .after($0) } ?? .never }

        /// The time, unless it depends on the commit.
        var knownTime: WallTime? { if case .at(let time) = self { time } else { nil } }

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

    /// In the order of their first write, so that a log entry does not depend on a hash.
    private var list = KeyList()
    private(set) var values: [Write] = []
    /// Entries of the index that have been processed.
    private var processed: [ExpiryIndex.Entry] = []
    /// Changed settings, with those that stay as they are.
    package var settings: ClusterSettings?

    /// The writes that `encodeInAdvance` has taken out of `order` and `values`, and the entries.
    @Rare private var encoded: Encoded?
    /// What all writes add to a log entry, approximately.
    package private(set) var storedBytes = 0

    private struct Encoded: Hashable, Sendable {
        /// Every key ends with a version, which `store` replaces.
        var batch = WriteBatch()
        var count = 0
        var costBytes = 0
        var areDeletions = true
        var expiries: ClosedRange<WallTime>?
        var hull: KeyRange?
        /// All written keys, if the `ChangeIndex` lists them.
        var listed: [Key]?
        var entries: PendingEntries?
    }

    package init() {}

    var order: [Key] { list.keys }
    package var isEmpty: Bool { count == 0 && processed.isEmpty && settings == nil }
    package var count: Int { order.count + (encoded?.count ?? 0) }

    /// The entries in declared indexes. They are set after the last write.
    var entries: PendingEntries? {
        get { encoded?.entries }
        set {
            if case .none = newValue, case .none = encoded { return }
            var changed = encoded ?? Encoded()
            storedBytes += (newValue?.byteCount ?? 0) - (changed.entries?.byteCount ?? 0)
            changed.entries = newValue
            encoded = changed
        }
    }

    /// The smallest range with all written keys; nil if there is none.
    package var hull: KeyRange? {
        guard let first = order.min(), let last = order.max() else { return encoded?.hull }
        return KeyRange(start: first, end: last.successor).hull(with: encoded?.hull)
    }

    /// The written keys, for the `ChangeIndex`.
    package var keys: CommittedKeys {
        if let listed = encoded?.listed { return .listed(listed) }
        guard count > Limits.keysPerPart, let hull else { return .listed(order) }
        return .span(hull)
    }

    package mutating func write(_ key: Key, _ write: Write) {
        storedBytes += Self.storedBytes(of: key, write)
        guard let place = list.add(key) else { return values.append(write) }
        storedBytes -= Self.storedBytes(of: key, exchange(&values[place], with: write))
    }

    /// Encodes the writes whose records do not depend on the version. A reader thread calls it for
    /// a complete decision, because an event loop would need 50 ms for the largest range delete.
    /// - Parameter operations: the number of those that have caused the writes. Keys that a request
    ///   names one by one may be far apart, and a watch would have to read their whole span.
    package mutating func encodeInAdvance(in records: RegionRecords, operations: Int = 1) {
        guard order.count > Limits.keysPerPart, encoded?.count ?? 0 == 0 else { return }
        func isTimed(_ write: Write) -> Bool {
            if case .put(_, .after) = write { true } else { false }
        }
        var (fixed, timed) = (PendingWrites(), PendingWrites())
        if values.contains(where: isTimed) {
            for (key, write) in zip(order, values) {
                if isTimed(write) { timed.write(key, write) } else { fixed.write(key, write) }
            }
        } else {
            (fixed.list, fixed.values) = (list, values)
        }
        var made = Encoded(
            count: fixed.count, costBytes: fixed.cost.bytes, areDeletions: fixed.areDeletions,
            expiries: fixed.expiries(from: Timestamp.zero.wall), hull: fixed.hull, entries: entries)
        if order.count <= operations, cost.bytes <= Limits.entryBytes { made.listed = order }
        fixed.store(at: .zero, in: records, into: &made.batch)
        (encoded, list, values) = (made, timed.list, timed.values)
    }

    subscript(_ key: Key) -> Write? { list.place(of: key).map { values[$0] } }

    /// Whether they free space. An undo that only deletes is such a transaction, which is known
    /// only after it has been decided.
    package var areDeletions: Bool {
        encoded?.areDeletions != false
            && !values.contains { if case .put = $0 { true } else { false } }
    }

    package var cost: WriteCost {
        var bytes = encoded.map { $0.costBytes + ($0.entries?.byteCount ?? 0) } ?? 0
        for (key, write) in zip(order, values) {
            bytes += key.bytes.count
            if case .put(let value, _) = write { bytes += value.count }
        }
        return WriteCost(bytes: bytes, keys: count)
    }

    /// The first result for a key that gets a value.
    package func firstOfStoredKeys<Found>(_ examine: (Key, _ valueBytes: Int) -> Found?) -> Found? {
        for case (let key, .put(let value, _)) in zip(order, values) {
            if let found = examine(key, value.count) { return found }
        }
        return encoded?.areDeletions == false ? encoded?.batch.firstOfStoredKeys(examine) : nil
    }

    /// Removes an expired value's entry from the index.
    mutating func remove(_ entry: ExpiryIndex.Entry) { processed.append(entry) }

    /// Bytes of a version beside the user's key and value: prefix, padding, timestamp, trailer.
    private static let bytesPerVersion = 32

    private static func storedBytes(of key: Key, _ write: Write) -> Int {
        let keyCount = key.bytes.count * 9 / 8 + bytesPerVersion
        guard case .put(let value, let expiry) = write else { return keyCount }
        return (expiry == .never ? keyCount : 2 * keyCount) + value.count
    }

    /// The expiry of a value that the transaction has written itself.
    func expiry(of key: Key) -> Expiry? {
        if case .put(_, let expiry)? = self[key] { expiry } else { nil }
    }

    /// When the first and the last of the written values expire; nil if none does.
    package func expiries(from commit: WallTime) -> ClosedRange<WallTime>? {
        var range = encoded?.expiries
        for case .put(_, let expiry) in values {
            guard let time = expiry.time(from: commit) else { continue }
            range = min(range?.lowerBound ?? time, time)...max(range?.upperBound ?? time, time)
        }
        return range
    }

    /// Adds a version of each written key, with its entries in the `ExpiryIndex` and in sections.
    package func store(
        at version: Timestamp, in records: RegionRecords = .first, into batch: inout WriteBatch
    ) {
        if let encoded {
            encoded.batch.store(at: version, into: &batch)
            encoded.entries?.plain.store(at: version, into: &batch)
            encoded.entries?.unique.store(at: version, into: &batch)
        }
        for (key, write) in zip(order, values) {
            var stored: Key { VersionedSpace.key(key, at: version) }
            switch write {
            case .put(let value, let expiry):
                let expiresAt = expiry.time(from: version.wall)
                batch.put(
                    .raw, key: { VersionedSpace.append(key, at: version, to: &$0) },
                    value: { VersionRecord.append(value, expiresAt: expiresAt, to: &$0) })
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

extension WriteBatch {
    /// Adds the same operations, with this version at the end of each key.
    fileprivate func store(at version: Timestamp, into batch: inout WriteBatch) {
        guard !isEmpty else { return }
        batch.append(self, endingKeysWith: ~version.rawValue)
    }
}
