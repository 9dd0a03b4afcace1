/// Results of transactions as JSON.
internal import Base
internal import JSONBytes
internal import Transactions

/// Writes results as JSON.
struct VersionedWriter {
    /// Bytes of the names and the version of an entry.
    private static let bytesPerEntry = 56

    let answer: AnswerFormat
    /// The version of the transaction.
    var version: Timestamp
    /// The expiries of the values that the operations so far have written. The results of later
    /// reads lack them, because a time to live counts from the commit.
    private var ownExpiries: [Key: WallTime] = [:]

    init(answer: AnswerFormat, version: Timestamp) {
        self.answer = answer
        self.version = version
    }

    mutating func write(
        _ outcome: TransactionOutcome, _ kind: VersionedAnswer, _ transaction: Transaction?,
        to json: inout JSONWriter
    ) {
        if kind == .transaction {
            json.member("succeeded", outcome.mismatch == nil)
            if let mismatch = outcome.mismatch { json.member("failed_compare", mismatch.index) }
            let branch = outcome.mismatch == nil ? transaction?.then : transaction?.otherwise
            json.name("results")
            json.beginArray()
            for (operation, result) in zip(branch ?? [], outcome.results) {
                json.beginObject()
                writeResult(result, of: operation, to: &json)
                noteExpiry(of: operation, result)
                json.endObject()
            }
            json.endArray()
        } else if case .page(let page)? = outcome.results.first, case .page(let cursor) = kind {
            writePage(page, cursor, to: &json)
        } else if kind != .committed, let result = outcome.results.first,
            let operation = transaction?.then.first
        {
            writeMembers(of: result, operation, to: &json)
            if case .allSettings(let placement, _) = kind { return json.write(placement) }
            // An entry has the version at which it was written. The other two have none.
            if kind == .entry || kind == .settings || kind == .inspection { return }
        }
        json.member("version", quoted: version.rawValue)
    }

    private mutating func noteExpiry(
        of operation: Transaction.Operation, _ result: OperationResult
    ) {
        switch (operation, result) {
        case (.put(let key, _, let seconds, _), _):
            guard seconds != nil || !ownExpiries.isEmpty else { return }
            ownExpiries[key] = seconds.map { version.wall.adding(seconds: $0) }
        case (.increment(let key, _, _), .incremented(_, let expiry)),
            (.touch(let key, _), .touched(let expiry)):
            ownExpiries[key] = expiry.time(from: version.wall)
        case (.patch(let write), .patched(let result)):
            ownExpiries[write.key] = result.expiry.time(from: version.wall)
        case (.insert(let insert), .inserted(let key)):
            ownExpiries[key] = insert.timeToLive.map { version.wall.adding(seconds: $0) }
        default: break
        }
    }

    /// An element of `results`.
    mutating func writeResult(
        _ result: OperationResult, of operation: Transaction.Operation, to json: inout JSONWriter
    ) {
        json.member("ok", true)
        switch (result, operation) {
        case (.missing, _): json.member("found", false)
        case (.found(let value), .get(let key)):
            json.member("found", true)
            json.name("entry")
            writeEntry(key, value, to: &json)
        case (.page(let page), .scan(let scan)):
            let cursor = ScanCursor(
                origin: scan.range, prefixCount: scan.prefixCount, isReverse: scan.reverse,
                isKeysOnly: scan.keysOnly, delimiter: scan.delimiter)
            writePage(page, cursor, to: &json)
        default: writeMembers(of: result, operation, to: &json)
        }
    }

    private func writeMembers(
        of result: OperationResult, _ operation: Transaction.Operation, to json: inout JSONWriter
    ) {
        switch result {
        case .found(let value):
            if let key = operation.key { writeEntryMembers(key, value, to: &json) }
        case .written(let previous?), .deleted(let previous?):
            guard let key = operation.key else { return }
            json.name("previous")
            writeEntry(key, previous, to: &json)
        case .counted(let count): json.member("count", count)
        case .rangeDeleted(let count, let isDryRun):
            json.member("count", count)
            json.member("dry_run", isDryRun)
        case .undone(let result):
            if case .undo(let undo) = operation { write(result, of: undo, to: &json) }
        case .settings(let report): write(report, to: &json)
        case .inspected(let report):
            if case .inspect(let asked) = operation { write(report, of: asked, to: &json) }
        // Text, as every value: numbers of 64 bits are not exact in many readers of JSON.
        case .incremented(let number, let expiry):
            json.member("value", Bytes("\(number)".utf8))
            write(expiry, to: &json)
        case .touched(let expiry): write(expiry, to: &json)
        case .patched(let result):
            if let key = operation.key { write(result, of: key, to: &json) }
        case .inserted(let key):
            json.twin("key", "key_base64", key.bytes, alwaysBase64: answer.forcesBase64)
        case .rowsChanged(let rows):
            write(rows, withEntries: operation.rowsWrite?.entryBytes != nil, to: &json)
        case .written(nil), .deleted(nil), .missing, .page, .expired, .queried, .unlocked: break
        }
    }

    private func write(_ rows: ChangedRows, withEntries: Bool, to json: inout JSONWriter) {
        json.member("count", rows.count)
        if withEntries { writeEntries(of: rows.page, keysOnly: false, to: &json) }
        guard let rest = rows.page.rest else { return }
        json.name("next")
        json.beginObject()
        json.write(bounds: rest)
        json.endObject()
    }

    private func write(_ result: PatchResult, of key: Key, to json: inout JSONWriter) {
        if let previous = result.previous {
            json.name("previous")
            writeEntry(key, previous, to: &json)
        }
        if let value = result.value {
            let entry = VersionedValue(
                value: value, version: version, expiresAt: result.expiry.time(from: version.wall))
            json.name("entry")
            // The expiries of earlier operations do not apply to it.
            VersionedWriter(answer: answer, version: version).writeEntry(key, entry, to: &json)
        }
        write(result.expiry, to: &json)
    }

    private func write(_ expiry: PendingWrites.Expiry, to json: inout JSONWriter) {
        guard let time = expiry.time(from: version.wall) else { return }
        json.member("expires_at", time.rfc3339)
    }

    private func writeEntry(_ key: Key, _ value: VersionedValue, to json: inout JSONWriter) {
        json.beginObject()
        writeEntryMembers(key, value, to: &json)
        json.endObject()
    }

    private func writeEntryMembers(
        _ key: Key, _ value: VersionedValue, to json: inout JSONWriter
    ) {
        json.twin("key", "key_base64", key.bytes, alwaysBase64: answer.forcesBase64)
        json.member(value: value.value, as: answer.encoding)
        json.member(version: value.version)
        if let expiresAt = value.expiresAt ?? ownExpiries[key] {
            json.member("expires_at", expiresAt.rfc3339)
        }
    }

    // Hot path: a thousand times per page.
    func writeEntry(
        _ entry: VersionedPage.EntryBytes, keysOnly: Bool, to json: inout JSONWriter
    ) {
        json.beginObject()
        json.twin("key", "key_base64", entry.key, alwaysBase64: answer.forcesBase64)
        if !keysOnly {
            json.member(value: entry.value, as: answer.encoding)
        }
        json.member(version: entry.version)
        let isOwn = entry.version == version && !ownExpiries.isEmpty
        let expiresAt = entry.expiresAt ?? (isOwn ? ownExpiries[Key(Bytes(entry.key))] : nil)
        if let expiresAt { json.member("expires_at", expiresAt.rfc3339) }
        json.endObject()
    }

    private func writeEntries(of page: VersionedPage, keysOnly: Bool, to json: inout JSONWriter) {
        // Escapes add about an eighth to JSON.
        json.reserve(page.byteCount / 8 * 9 + page.count * Self.bytesPerEntry)
        json.name("entries")
        json.beginArray()
        page.forEachEntry { writeEntry($0, keysOnly: keysOnly, to: &json) }
        json.endArray()
    }

    private func writePage(
        _ page: VersionedPage, _ cursor: ScanCursor, to json: inout JSONWriter
    ) {
        writeEntries(of: page, keysOnly: cursor.isKeysOnly, to: &json)
        if cursor.delimiter != nil {
            json.name("common_prefixes")
            json.beginArray()
            for prefix in page.commonPrefixes {
                json.writePrefix(prefix, forcesBase64: answer.forcesBase64)
            }
            json.endArray()
        }
        if let rest = page.rest {
            json.member("next_cursor", next(after: cursor, at: rest))
        }
    }

    /// The cursor of the next page.
    func next(after cursor: ScanCursor, at rest: KeyRange) -> Bytes {
        var next = cursor.continued(at: rest, version: version)
        next.transaction = answer.transaction ?? cursor.transaction
        return next.text
    }
}

extension JSONWriter {
    /// The keys that are left for the next request, as the fields of that request.
    mutating func write(bounds rest: KeyRange) {
        twin("start", "start_base64", rest.start.bytes)
        if let end = rest.end { twin("end", "end_base64", end.bytes) }
    }

    /// What an open transaction has written has no version yet.
    @inline(__always)
    mutating func member(version: Timestamp) {
        if version != .newest { member("version", quoted: version.rawValue) }
    }
}

extension VersionedPage {
    struct EntryBytes {
        var key: UnsafeRawBufferPointer
        var value: UnsafeRawBufferPointer
        var version: Timestamp
        var expiresAt: WallTime?

        init(_ entry: Entry, in arena: UnsafeRawBufferPointer) {
            key = UnsafeRawBufferPointer(rebasing: arena[entry.key])
            value = UnsafeRawBufferPointer(rebasing: arena[entry.value])
            version = entry.version
            expiresAt = entry.expiresAt
        }
    }

    func forEachEntry(_ body: (EntryBytes) -> Void) {
        arena.withUnsafeBytes { arena in
            for entry in entries { body(EntryBytes(entry, in: arena)) }
        }
    }
}
