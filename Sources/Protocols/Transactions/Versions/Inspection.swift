/// Shows operators the stored locks and versions. It waits for no lock.
package import Base
internal import Storage

package struct Inspection: Hashable, Sendable {
    /// Lists the versions of this key and the lock on it; nil lists all locks.
    package var key: Key?
    /// The maximum number of locks, and of versions.
    package var limit: Int
    /// Without a key: lists only the locks that are anchored in this range. nil lists those of the
    /// whole store, which are all locks while every store has every region.
    package var range: KeyRange?

    package init(key: Key? = nil, limit: Int, range: KeyRange? = nil) {
        self.key = key
        self.limit = limit
        self.range = range
    }

    /// The keys that the inspecting region must have.
    package var extent: KeyRange? { key.map { KeyRange(only: $0) } ?? range }

    func report(with reader: VersionReader) throws(StorageError) -> InspectionReport {
        var report = InspectionReport()
        var locks = try PartLock.all(of: range ?? .all, in: reader.view, tier: .disk) ?? []
        if let key {
            locks = locks.filter { lock in
                lock.footprint.keys.contains(key)
                    || lock.footprint.ranges.contains { $0.contains(key) }
            }
            report.hasIntent = locks.contains { $0.written.contains(key) }
            try addVersions(of: key, with: reader, to: &report)
        }
        locks.sort { ($0.id.start, $0.id.part) < ($1.id.start, $1.id.part) }
        report.locks = locks.prefix(limit).map { lock in
            // A shared key is stored as a range.
            let shared = lock.footprint.ranges.count { $0 == KeyRange(only: $0.start) }
            return InspectionReport.Lock(
                id: lock.id, primary: lock.primary.anchor,
                keyCount: Set(lock.footprint.keys).count + shared,
                rangeCount: lock.footprint.ranges.count - shared, writeCount: lock.written.count)
        }
        if locks.count > limit { report.isTruncated = true }
        return report
    }

    private func addVersions(
        of key: Key, with reader: VersionReader, to report: inout InspectionReport
    ) throws(StorageError) {
        var damage: DecodeError?
        let range = VersionedSpace.versions(of: key)
        var meter = ReadMeter()
        _ = try reader.view.scan(.raw, range, reverse: false, tier: .disk) { stored, record in
            report.isTruncated = !meter.pass(stored, record, reader.isWanted)
            guard !report.isTruncated else { return .stop }
            do throws(DecodeError) {
                let content = try VersionRecord.decode(record)
                guard !content.isIntent else {
                    report.hasIntent = true
                    return .more
                }
                report.isTruncated = report.versions.count >= limit
                guard !report.isTruncated else { return .stop }
                report.versions.append(
                    InspectionReport.Version(
                        version: try VersionedSpace.parts(of: stored).version,
                        change: content.valueCount != nil
                            ? .put : content.isExpiry ? .expire : .delete,
                        valueBytes: content.valueCount ?? 0, expiresAt: content.expiresAt))
                return .more
            } catch {
                damage = error
                return .stop
            }
        }
        if let damage { throw .corrupt("a version: \(damage)") }
    }
}

package struct InspectionReport: Hashable, Sendable {
    /// The lock of one part of a transaction.
    package struct Lock: Hashable, Sendable {
        package var id: LockID
        /// The anchor of the primary part.
        package var primary: Key
        package var keyCount: Int
        package var rangeCount: Int
        /// The number of keys that the part writes if it commits.
        package var writeCount: Int

        package init(id: LockID, primary: Key, keyCount: Int, rangeCount: Int, writeCount: Int) {
            self.id = id
            self.primary = primary
            self.keyCount = keyCount
            self.rangeCount = rangeCount
            self.writeCount = writeCount
        }
    }

    package struct Version: Hashable, Sendable {
        package var version: Timestamp
        package var change: Conflict.Change
        package var valueBytes: Int
        package var expiresAt: WallTime?

        package init(
            version: Timestamp, change: Conflict.Change, valueBytes: Int, expiresAt: WallTime?
        ) {
            self.version = version
            self.change = change
            self.valueBytes = valueBytes
            self.expiresAt = expiresAt
        }
    }

    /// An open transaction that has locks or waits for one.
    package struct Holder: Hashable, Sendable {
        package var id: OpenID
        package var keyCount = 0
        package var firstKey: Key?
        /// The mode in which it holds that key.
        package var mode = LockMode.exclusive
        /// The number of requests that wait for its keys.
        package var waiterCount = 0
        /// The key that it waits for, and a holder of that.
        package var blocker: KeyUse?
        /// Who has begun it. The gateway of the request adds both.
        package var token: String?
        package var client: String?

        package init(_ id: OpenID) { self.id = id }
    }

    /// The oldest first.
    package var holders: [Holder] = []
    /// The oldest first.
    package var locks: [Lock] = []
    /// The newest first.
    package var versions: [Version] = []
    /// Whether the transaction that has locked the key also writes it.
    package var hasIntent = false
    /// Whether there are more locks or versions than the limit.
    package var isTruncated = false

    package init() {}

    /// Adds the locks of another region, and keeps the oldest.
    package mutating func add(_ other: InspectionReport, limit: Int) {
        locks = (locks + other.locks).sorted {
            ($0.id.start, $0.id.part) < ($1.id.start, $1.id.part)
        }
        isTruncated = isTruncated || other.isTruncated || locks.count > limit
        locks = Array(locks.prefix(limit))
        add(other.holders, limit: limit)
    }

    package mutating func add(_ others: [Holder], limit: Int) {
        let joined = Dictionary((holders + others).map { ($0.id, $0) }) { first, second in
            var sum = first
            sum.keyCount += second.keyCount
            sum.waiterCount += second.waiterCount
            if first.firstKey == nil { (sum.firstKey, sum.mode) = (second.firstKey, second.mode) }
            sum.blocker = first.blocker ?? second.blocker
            return sum
        }
        isTruncated = isTruncated || joined.count > limit
        holders = Array(joined.values.sorted { $0.id < $1.id }.prefix(limit))
    }
}
