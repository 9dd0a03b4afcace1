/// The position of a sorted query between its pages.
///
/// It names the last row, and never an index or a place in one. So an index may appear or disappear
/// between two pages. Like a `ScanCursor`, it is neither secret nor a permission.
package import Base
package import Transactions

package struct SortedCursor: Hashable, Sendable {
    var range: KeyRange
    var version: Timestamp
    /// See `QueryRecord.hash`.
    var queryHash: UInt64
    /// The `SortedRow.order` of the last row or group.
    var after: Bytes

    // Frozen, because clients keep cursors across upgrades. Byte 0 differs from that of a
    // `ScanCursor`. Then follow the version, the hash, the start, the end (empty if there is none),
    // the order and the checksum.
    private static let formatVersion: UInt8 = 2

    package init(range: KeyRange, version: Timestamp, queryHash: UInt64, after: Bytes) {
        (self.range, self.version, self.queryHash, self.after) = (range, version, queryHash, after)
    }

    package var text: Bytes {
        var record = [Self.formatVersion]
        record.appendUInt64(version.rawValue)
        record.appendUInt64(queryHash)
        for part in [range.start.bytes, range.end?.bytes ?? [], after] {
            record.appendPrefixed(part)
        }
        return ScanCursor.text(of: record)
    }

    package init(text: Bytes) throws(DecodeError) {
        var cursor = try ScanCursor.record(in: text, format: Self.formatVersion)
        version = Timestamp(rawValue: try cursor.readUInt64("a version"))
        queryHash = try cursor.readUInt64("the hash of a query")
        let start = try cursor.readPrefixed("the start")
        let end = try cursor.readPrefixed("the end")
        range = KeyRange(start: Key(start), end: end.isEmpty ? nil : Key(end))
        after = try cursor.readPrefixed("the last row")
        try cursor.expectEnd()
    }
}
