/// Writes entries and pages of the raw space as JSON.
internal import Base
internal import JSONBytes
internal import Raw
internal import Transactions

extension RawPage {
    struct EntryBytes {
        var key: UnsafeRawBufferPointer
        var value: UnsafeRawBufferPointer
        var expiresAt: WallTime?
    }

    func forEachEntry(_ body: (EntryBytes) -> Void) {
        arena.withUnsafeBytes { arena in
            for entry in entries {
                body(
                    EntryBytes(
                        key: UnsafeRawBufferPointer(rebasing: arena[entry.key]),
                        value: UnsafeRawBufferPointer(rebasing: arena[entry.value]),
                        expiresAt: entry.expiresAt))
            }
        }
    }
}

extension ScanCursor {
    func continued(at rest: KeyRange, version: Timestamp? = nil) -> ScanCursor {
        var next = self
        next.rest = rest
        next.version = version
        return next
    }
}

extension JSONWriter {
    /// Writes a key with its value, its tag and its expiry time.
    mutating func writeEntry(_ key: Key, _ value: RawValue, encoding: ValueEncoding) {
        beginObject()
        writeEntryMembers(key, value, encoding: encoding)
        endObject()
    }

    mutating func writeEntryMembers(_ key: Key, _ value: RawValue, encoding: ValueEncoding) {
        twin("key", "key_base64", key.bytes, alwaysBase64: encoding == .base64)
        member(value: value.value, as: encoding)
        member("etag", Fingerprint(of: value.value).tag)
        if let expiresAt = value.expiresAt { member("expires_at", expiresAt.rfc3339) }
    }

    // Hot path: a thousand times per page. Entries have no tag, which would add 43 bytes to each.
    mutating func writeEntry(_ entry: RawPage.EntryBytes, keysOnly: Bool, encoding: ValueEncoding) {
        beginObject()
        twin("key", "key_base64", entry.key, alwaysBase64: encoding == .base64)
        if !keysOnly {
            member(value: entry.value, as: encoding)
        }
        if let expiresAt = entry.expiresAt { member("expires_at", expiresAt.rfc3339) }
        endObject()
    }

    mutating func writePrefix(_ prefix: Key, forcesBase64: Bool) {
        beginObject()
        twin("prefix", "prefix_base64", prefix.bytes, alwaysBase64: forcesBase64)
        endObject()
    }

    mutating func writeLine(commonPrefix: Key, forcesBase64: Bool) {
        beginObject()
        name("common_prefix")
        writePrefix(commonPrefix, forcesBase64: forcesBase64)
        endObject()
        endLine()
    }

    mutating func writePage(_ page: RawPage, _ cursor: ScanCursor, encoding: ValueEncoding) {
        name("entries")
        beginArray()
        page.forEachEntry {
            writeEntry($0, keysOnly: cursor.isKeysOnly, encoding: encoding)
        }
        endArray()
        if cursor.delimiter != nil {
            name("common_prefixes")
            beginArray()
            for prefix in page.commonPrefixes {
                writePrefix(prefix, forcesBase64: encoding == .base64)
            }
            endArray()
        }
        if let rest = page.rest { member("next_cursor", cursor.continued(at: rest).text) }
    }
}
