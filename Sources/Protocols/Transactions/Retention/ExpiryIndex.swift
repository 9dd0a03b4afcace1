/// The expiring versions in the order of their expiry.
///
///     u | expiry, 8 bytes big-endian | stored key of the version without its prefix
///
/// Each region has its own index (`RegionRecords`).
///
/// An expiry counts as a deletion at the expiry time, because reads compare it with their own time.
/// A change feed only sees versions. The leader therefore replaces an expired value by an expiry
/// record within five seconds, and finds it here without a search through all keys.
///
/// History that the new version of this record prevents: (1) a change feed reports that it is
/// complete up to 2000, (2) the leader records an expiry at its time 1990, (3) the feed never
/// reports it.
///
/// A value that is overwritten keeps its entry until its expiry, or until its version is removed.
package import Base
package import Storage

package enum ExpiryIndex {
    private static let expiryCount = 8

    /// A value that expires, as `Transaction.Operation.expire` names it.
    package struct Entry: Hashable, Sendable {
        package var key: Key
        package var version: Timestamp
        package var expiresAt: WallTime

        package init(key: Key, version: Timestamp, expiresAt: WallTime) {
            self.key = key
            self.version = version
            self.expiresAt = expiresAt
        }

        package func stored(in records: RegionRecords) -> Key {
            ExpiryIndex.key(
                VersionedSpace.key(key, at: version).bytes, expiresAt: expiresAt, in: records)
        }
    }

    /// Entries have no content.
    static let record = SystemSpace.record([])

    static func key(
        _ version: some Collection<UInt8>, expiresAt: WallTime, in records: RegionRecords
    ) -> Key {
        var stored = start(of: expiresAt, in: records).bytes
        stored.append(contentsOf: version.dropFirst())
        return Key(stored)
    }

    private static func start(of expiry: WallTime, in records: RegionRecords) -> Key {
        var stored = records.expiries
        stored.appendUInt64(expiry.milliseconds)
        return Key(stored)
    }

    package struct Finding: Hashable, Sendable {
        /// Expired values, and expired versions that were overwritten before.
        package var due: [Entry] = []
        /// The expiry of the next entry; nil if there is none.
        package var next: WallTime?
        /// What has to be written first, while the index of a new region is incomplete.
        package var backlog: WriteBatch?

        package init() {}
    }

    /// Finds the first entries that expire between the two times.
    /// - Parameter start: All earlier entries have been processed. Without it, the search would
    ///   step over their deletions again and again.
    package static func due(
        from start: WallTime, through end: WallTime, limit: Int, in view: any EngineView,
        records: RegionRecords = .first
    ) throws(StorageError) -> Finding {
        var finding = Finding()
        finding.backlog = try backlogStep(of: records, in: view)
        guard finding.backlog == nil else { return finding }
        let prefix = Key(records.expiries)
        var failure: DecodeError?
        let range = KeyRange(start: self.start(of: start, in: records), end: prefix.prefixSuccessor)
        _ = try view.scan(.raw, range, reverse: false, tier: .disk) { stored, _ in
            do throws(DecodeError) {
                let entry = try decode(.init(rebasing: stored[prefix.bytes.count...]))
                guard entry.expiresAt <= end, finding.due.count < limit else {
                    finding.next = entry.expiresAt
                    return .stop
                }
                finding.due.append(entry)
                return .more
            } catch {
                failure = error
                return .stop
            }
        }
        if let failure { throw .corrupt("an expiring version: \(failure)") }
        return finding
    }

    private static func decode(_ stored: UnsafeRawBufferPointer) throws(DecodeError) -> Entry {
        guard stored.count > expiryCount else {
            throw DecodeError(expected: "an expiry and a version", offset: stored.count)
        }
        let expiry = stored.loadUnaligned(as: UInt64.self)
        let version = [VersionedSpace.prefix] + Bytes(stored[expiryCount...])
        let result = version.withUnsafeBytes { bytes in
            Result { () throws(DecodeError) in
                let parts = try VersionedSpace.parts(of: bytes)
                var user = Bytes()
                try VersionedSpace.decode(parts.prefix, into: &user)
                return Entry(
                    key: Key(user), version: parts.version,
                    expiresAt: WallTime(milliseconds: UInt64(bigEndian: expiry)))
            }
        }
        return try result.get()
    }
}
