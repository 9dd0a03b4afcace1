/// The position of a scan. For clients it is an opaque string; here it is a record with a format
/// version and a checksum.
///
/// A raw cursor does not keep a version: each page shows the newest values. It contains the
/// parameters of the scan, so that repeated parameters can be compared, and the position. The limit
/// is not included, because it may change from page to page. A cursor is neither secret nor a
/// permission: a client could request the same range with bounds.
package import Base
internal import Raw
package import Transactions

package struct ScanCursor: Hashable, Sendable {
    /// The range of the first page.
    package var origin: KeyRange
    /// Length of the prefix that defined `origin`; 0 if bounds defined it.
    package var prefixCount: Int
    package var isReverse: Bool
    package var isKeysOnly: Bool
    package var delimiter: Bytes?
    /// The remaining range.
    package var rest: KeyRange
    /// The version that all pages show; nil in the raw space.
    package var version: Timestamp?
    /// Whether the pages go to any replica, and not to the leader.
    package var isOfReplicas = false
    /// The open transaction in which the scan has begun, and in which it continues. History without
    /// it: (1) a client sends the cursor alone, (2) its commit does not check that page.
    package var transaction: OpenID?

    // Frozen, because clients keep cursors across upgrades. Byte 0 is the format version. Then
    // follow flags, `origin.start`, [`origin.end`], position, [delimiter], prefix count, [version],
    // [anchor and name of the transaction], and a checksum of four bytes. The position is the bound
    // that has moved. It is stored as the number of bytes that it shares with `origin.start`, and
    // the remaining bytes, so that a cursor with a long prefix is not longer than a key.
    private static let formatVersion: UInt8 = 1

    private struct Flags: OptionSet {
        var rawValue: UInt8
        static let isReverse = Flags(rawValue: 1)
        static let isKeysOnly = Flags(rawValue: 2)
        /// `origin` contains all keys with the prefix `origin.start`.
        static let isPrefix = Flags(rawValue: 4)
        static let hasEnd = Flags(rawValue: 8)
        static let hasPosition = Flags(rawValue: 16)
        static let hasDelimiter = Flags(rawValue: 32)
        static let hasVersion = Flags(rawValue: 64)
        static let isOfReplicas = Flags(rawValue: 128)
    }

    package init(
        origin: KeyRange, prefixCount: Int = 0, isReverse: Bool = false, isKeysOnly: Bool = false,
        delimiter: Bytes? = nil, rest: KeyRange? = nil
    ) {
        self.origin = origin
        self.prefixCount = prefixCount
        self.isReverse = isReverse
        self.isKeysOnly = isKeysOnly
        self.delimiter = delimiter
        self.rest = rest ?? origin
    }

    /// The cursor in URL-safe base64.
    package var text: Bytes {
        let position = isReverse ? rest.end : rest.start
        var flags = Flags()
        if isReverse { flags.insert(.isReverse) }
        if isKeysOnly { flags.insert(.isKeysOnly) }
        let isPrefix = origin == KeyRange(prefix: origin.start)
        if isPrefix { flags.insert(.isPrefix) }
        if !isPrefix, origin.end != nil { flags.insert(.hasEnd) }
        if position != nil { flags.insert(.hasPosition) }
        if delimiter != nil { flags.insert(.hasDelimiter) }
        if version != nil { flags.insert(.hasVersion) }
        if isOfReplicas, version != nil { flags.insert(.isOfReplicas) }

        var record: Bytes = [Self.formatVersion, flags.rawValue]
        record.appendPrefixed(origin.start.bytes)
        if !isPrefix, let end = origin.end { record.appendPrefixed(end.bytes) }
        if let position {
            let shared = zip(position.bytes, origin.start.bytes).prefix { $0 == $1 }.count
            record.appendVarint(UInt64(shared))
            record.appendPrefixed(Bytes(position.bytes[shared...]))
        }
        if let delimiter { record.appendPrefixed(delimiter) }
        record.appendVarint(UInt64(prefixCount))
        if let version { record.appendUInt64(version.rawValue) }
        if let transaction, version != nil {
            record.appendPrefixed(transaction.anchor.bytes)
            record.appendPrefixed(transaction.name)
        }
        return Self.text(of: record)
    }

    static func text(of record: Bytes) -> Bytes {
        Base64.encodeForURL(record + checksum(of: record))
    }

    private static func checksum(of record: Bytes) -> Bytes {
        let checksum = Fingerprint(of: record).low
        return [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: checksum >> $0) }
    }

    /// Checks the checksum and the first byte, and returns the bytes between them.
    static func record(in text: Bytes, format: UInt8) throws(DecodeError) -> ByteCursor {
        let whole = try Base64.decode(text)
        guard whole.count > 4 else { throw DecodeError(expected: "a cursor", offset: 0) }
        let record = Bytes(whole.dropLast(4))
        guard whole.suffix(4).elementsEqual(checksum(of: record)) else {
            throw DecodeError(expected: "the cursor's checksum", offset: record.count)
        }
        var cursor = ByteCursor(record)
        guard try cursor.readByte() == format else {
            throw DecodeError(expected: "cursor version \(format)", offset: 0)
        }
        return cursor
    }

    package init(text: Bytes) throws(DecodeError) {
        var cursor = try Self.record(in: text, format: Self.formatVersion)
        let flags = Flags(rawValue: try cursor.readByte("flags"))
        isOfReplicas = flags.contains(.isOfReplicas)
        guard !isOfReplicas || flags.contains(.hasVersion) else {
            throw DecodeError(expected: "flags", offset: 1)
        }
        isReverse = flags.contains(.isReverse)
        isKeysOnly = flags.contains(.isKeysOnly)

        let start = Key(try cursor.readPrefixed("the start"))
        if flags.contains(.isPrefix) {
            origin = KeyRange(prefix: start)
        } else {
            let end = flags.contains(.hasEnd) ? Key(try cursor.readPrefixed("the end")) : nil
            origin = KeyRange(start: start, end: end)
        }
        rest = origin
        if flags.contains(.hasPosition) {
            let shared = try cursor.readVarint("a shared length")
            guard shared <= UInt64(start.bytes.count) else {
                throw DecodeError(expected: "a shared length", offset: cursor.offset)
            }
            let moved = try cursor.readPrefixed("a position")
            let position = Key(start.bytes[..<Int(shared)] + moved)
            if isReverse { rest.end = position } else { rest.start = position }
        }
        delimiter = flags.contains(.hasDelimiter) ? try cursor.readPrefixed("a delimiter") : nil
        let prefixCount = try cursor.readVarint("a prefix length")
        guard prefixCount <= UInt64(start.bytes.count), delimiter?.isEmpty != true,
            origin.covers(rest)
        else {
            throw DecodeError(expected: "a position within the bounds", offset: cursor.offset)
        }
        self.prefixCount = Int(prefixCount)
        if flags.contains(.hasVersion) {
            version = Timestamp(rawValue: try cursor.readUInt64("a version"))
        }
        if version != nil, cursor.remaining > 0 {
            let anchor = Key(try cursor.readPrefixed("the key of a transaction"))
            transaction = OpenID(anchor: anchor, name: try cursor.readPrefixed("a transaction"))
            guard transaction?.store ?? 0 > 0, anchor.bytes.count <= Limits.keyBytes else {
                throw DecodeError(expected: "an open transaction", offset: cursor.offset)
            }
        }
        try cursor.expectEnd()
    }

    /// The command for the next page.
    func scan(limit: Int) -> RawScan {
        RawScan(
            range: rest, reverse: isReverse, limit: limit, keysOnly: isKeysOnly,
            delimiter: delimiter, prefixCount: prefixCount)
    }
}

extension Fields {
    static let scanNames: FieldNames = [
        boundNames,
        FieldNames(.limit, .cursor, .reverse, .keysOnly, .delimiter, .delimiterBase64),
    ]

    /// Reads the first page of a scan from its bounds, or the next page from a cursor. Other
    /// parameters have to match the cursor.
    /// - Parameter ofVersions: whether the scan belongs to the versioned space, whose cursors keep
    ///   a version.
    func scan(ofVersions: Bool = false) throws(Problem) -> (RawScan, ScanCursor) {
        let limit = try integer(.limit, in: 1...UInt64(Limits.entriesPerPage))
        let cursor = try scanCursor(ofVersions: ofVersions)
        return (cursor.scan(limit: limit.map { Int($0) } ?? Limits.entriesPerPageDefault), cursor)
    }

    /// Returns nil for the first page. A loop in Go or a shell begins with an empty cursor.
    func cursorText() throws(Problem) -> Bytes? {
        guard let given = try text(.cursor, { Bytes($0) }), !given.isEmpty else { return nil }
        return given
    }

    func scanCursor(ofVersions: Bool) throws(Problem) -> ScanCursor {
        let bounds = try bounds()
        let reverse = try flag(.reverse)
        let keysOnly = try flag(.keysOnly)
        let delimiter = try bytes(.delimiter)
        if let delimiter, delimiter.isEmpty || delimiter.count > Limits.keyBytes {
            throw mistake(
                .invalidArgument, given(.delimiter),
                "A delimiter has 1 to \(Limits.keyBytes) bytes, such as /.")
        }
        guard let text = try cursorText() else {
            return ScanCursor(
                origin: bounds?.range ?? .all, prefixCount: bounds?.prefixCount ?? 0,
                isReverse: reverse ?? false, isKeysOnly: keysOnly ?? false, delimiter: delimiter)
        }
        let cursor: ScanCursor
        do {
            cursor = try ScanCursor(text: text)
        } catch {
            throw mistake(
                .cursorInvalid, .cursor,
                "Not a cursor of this service (\(error)); use next_cursor of a page unchanged.")
        }
        guard (cursor.version != nil) == ofVersions else {
            throw mistake(
                .cursorMismatch, .cursor,
                "Belongs to a scan of the other key space: /v1/scan or /v1/raw/scan.")
        }
        let stray: FieldName? =
            if let bounds,
                bounds.range != cursor.origin || bounds.prefixCount != cursor.prefixCount
            {
                names.intersection(Self.boundNames).names.first
            } else if reverse ?? cursor.isReverse != cursor.isReverse {
                .reverse
            } else if keysOnly ?? cursor.isKeysOnly != cursor.isKeysOnly {
                .keysOnly
            } else if delimiter != nil, delimiter != cursor.delimiter {
                given(.delimiter)
            } else {
                nil
            }
        if let stray {
            throw mistake(
                .cursorMismatch, stray,
                "Differs from the scan that the cursor continues; the cursor alone is enough.")
        }
        return cursor
    }
}
