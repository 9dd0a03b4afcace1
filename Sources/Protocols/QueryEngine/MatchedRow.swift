/// A row as the condition of a transaction finds it, so that its write needs no second read.
package import Base

package struct MatchedRow {
    package let key: Key
    /// Empty with `RowFormat.keys`.
    package let value: Bytes
    package let version: UInt64
    package let expiresAt: WallTime?

    static func append(
        _ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer, version: UInt64,
        expiresAt: WallTime?, to page: inout Bytes
    ) {
        page.appendVarint(UInt64(key.count))
        page.append(contentsOf: key)
        page.appendVarint(UInt64(value.count))
        page.append(contentsOf: value)
        page.appendVarint(version)
        // A value that expires at 0 is never found.
        page.appendVarint(expiresAt?.milliseconds ?? 0)
    }

    fileprivate init(from cursor: inout ByteCursor) throws(DecodeError) {
        (key, value) = (Key(try cursor.readPrefixed()), try cursor.readPrefixed())
        version = try cursor.readVarint("a version")
        let time = try cursor.readVarint("an expiry")
        expiresAt = time == 0 ? nil : WallTime(milliseconds: time)
    }
}

extension RowPage {
    /// The rows of `RowFormat.keys` and `RowFormat.entries`.
    package var matches: [MatchedRow] {
        var cursor = ByteCursor(bytes)
        do throws(DecodeError) {
            return try (0..<rowCount).map { _ throws(DecodeError) in try MatchedRow(from: &cursor) }
        } catch {
            fatalError("a page has the matches that its writer has appended: \(error)")
        }
    }
}
