/// The outcome of a transaction, as stores send it to each other and as it is recorded for requests
/// with an `Idempotency-Key`; see `records.proto`.
package import Base
internal import JSONPatches
internal import QueryEngine
package import Transactions

package enum TransactionOutcomeRecord {
    private enum Kind: UInt64 {
        case missing, found, page, counted, written, deleted, rangeDeleted, incremented, touched
        case undone, settings, expired, inspected, patched, inserted, rowsChanged
        case queried = 70
    }

    package static func append(
        _ outcome: TransactionOutcome, _ number: UInt32, to bytes: inout Bytes
    ) {
        bytes.appendMessage(number) { bytes in
            bytes.appendField(1, varint: outcome.version.rawValue)
            if let mismatch = outcome.mismatch {
                bytes.appendField(2, optionalVarint: UInt64(mismatch.index))
                bytes.appendField(3, optionalVarint: mismatch.actual?.rawValue)
            }
            for result in outcome.results {
                bytes.appendMessage(4) { bytes in
                    append(result, at: outcome.version, to: &bytes)
                }
            }
            for conflict in outcome.conflicts {
                bytes.appendMessage(5) { bytes in
                    bytes.appendField(1, bytes: conflict.key.bytes)
                    bytes.appendField(2, varint: conflict.change.rawValue)
                    bytes.appendField(3, varint: conflict.version.rawValue)
                }
            }
            bytes.appendField(6, bool: outcome.isReplayed)
            switch outcome.failure {
            case nil: break
            case .notIncremented(let number, let key):
                bytes.appendField(7, varint: number == nil ? 1 : 2)
                if let number { bytes.appendField(8, zigzag: number) }
                bytes.appendField(9, optionalBytes: key?.bytes)
            case .notPatched(let cause, let key):
                bytes.appendField(7, varint: 6)
                bytes.appendField(9, optionalBytes: key?.bytes)
                bytes.appendField(10, varint: cause.reason.rawValue)
                bytes.appendField(11, optionalVarint: cause.step.map { UInt64($0) })
            case .keyMissing(let key):
                bytes.appendField(7, varint: 7)
                bytes.appendField(9, optionalBytes: key.bytes)
            case .keyTaken: bytes.appendField(7, varint: 8)
            case .cancelled: bytes.appendField(7, varint: 3)
            case .nameReused: bytes.appendField(7, varint: 4)
            case .forgotten: bytes.appendField(7, varint: 5)
            case .notUnique(let index, let key): append(9, of: key, in: index, to: &bytes)
            case .notIndexable(let index, let key): append(10, of: key, in: index, to: &bytes)
            case .entriesTooLarge: bytes.appendField(7, varint: 11)
            case .notMatchable(let key, let fact): append(12, of: key, in: fact, to: &bytes)
            case .tooManyRows: bytes.appendField(7, varint: 13)
            }
        }
    }

    private static func append(
        _ failure: UInt64, of key: Key, in text: String, to bytes: inout Bytes
    ) {
        bytes.appendField(7, varint: failure)
        bytes.appendField(9, optionalBytes: key.bytes)
        bytes.appendField(12, bytes: Bytes(text.utf8))
    }

    private static func append(
        _ result: OperationResult, at version: Timestamp, to bytes: inout Bytes
    ) {
        func append(_ kind: Kind, _ value: VersionedValue? = nil) {
            bytes.appendField(1, varint: kind.rawValue)
            if let value { Self.append(value, 2, to: &bytes) }
        }
        func append(_ kind: Kind, _ expiry: PendingWrites.Expiry) {
            append(kind)
            // A prewrite does not know the commit timestamp, from which the time counts.
            if version == .newest, case .after(let seconds) = expiry {
                return bytes.appendField(14, optionalVarint: seconds)
            }
            guard let time = expiry.time(from: version.wall) else { return }
            bytes.appendMessage(2) { bytes in
                bytes.appendField(4, optionalVarint: time.milliseconds)
            }
        }
        switch result {
        case .missing: break
        case .found(let value): append(.found, value)
        case .written(let previous): append(.written, previous)
        case .deleted(let previous): append(.deleted, previous)
        case .touched(let expiry): append(.touched, expiry)
        case .patched(let result):
            append(.patched, result.expiry)
            bytes.appendField(16, optionalBytes: result.value)
            if let previous = result.previous { Self.append(previous, 17, to: &bytes) }
            bytes.appendField(18, varint: UInt64(result.valueBytes))
        case .inserted(let key):
            append(.inserted)
            bytes.appendField(16, optionalBytes: key.bytes)
        case .rowsChanged(let rows):
            append(.rowsChanged)
            Self.append(rows.page, to: &bytes)
            bytes.appendField(6, varint: UInt64(rows.count))
            bytes.appendField(18, varint: UInt64(rows.valueBytes))
        case .expired: append(.expired)
        case .unlocked: append(.deleted)  // The released form, which has the same response.
        case .inspected(let report):
            append(.inspected)
            InspectionRecord.append(report, 15, to: &bytes)
        case .queried(let result):
            append(.queried)
            QueryRecord.append(result, 70, to: &bytes)
        case .settings(let report):
            append(.settings)
            bytes.appendField(11, varint: report.oldest.rawValue)
            bytes.appendField(13, optionalVarint: report.settings.historySeconds)
            for bound in report.pauses.bounds { bytes.appendField(61, optionalVarint: bound) }
        case .counted(let count):
            append(.counted)
            bytes.appendField(6, varint: UInt64(count))
        case .rangeDeleted(let count, let dryRun):
            append(.rangeDeleted)
            bytes.appendField(6, varint: UInt64(count))
            bytes.appendField(7, bool: dryRun)
        case .incremented(let number, let expiry):
            append(.incremented, expiry)
            bytes.appendField(8, zigzag: number)
        case .undone(let result):
            append(.undone)
            Self.append(result, to: &bytes)
        case .page(let page):
            append(.page)
            Self.append(page, to: &bytes)
        }
    }

    private static func append(_ value: VersionedValue, _ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            bytes.appendField(2, bytes: value.value)
            bytes.appendField(3, varint: value.version.rawValue)
            bytes.appendField(4, optionalVarint: value.expiresAt?.milliseconds)
        }
    }

    private static func append(_ result: UndoResult, to bytes: inout Bytes) {
        if let rest = result.rest { bytes.appendField(5, range: rest) }
        bytes.appendField(6, varint: UInt64(result.restored))
        bytes.appendField(9, varint: UInt64(result.deleted))
        bytes.appendField(10, varint: UInt64(result.kept))
        bytes.appendField(11, varint: result.target.rawValue)
        for change in result.changes {
            bytes.appendMessage(12) { bytes in
                bytes.appendField(1, bytes: change.key.bytes)
                bytes.appendField(2, bool: change.isDeletion)
            }
        }
    }

    private static func append(_ page: VersionedPage, to bytes: inout Bytes) {
        for entry in page.entries {
            bytes.appendMessage(3) { bytes in
                bytes.appendField(1, bytes: Bytes(page.arena[entry.key]))
                bytes.appendField(2, bytes: Bytes(page.arena[entry.value]))
                bytes.appendField(3, varint: entry.version.rawValue)
                bytes.appendField(4, optionalVarint: entry.expiresAt?.milliseconds)
            }
        }
        for prefix in page.commonPrefixes { bytes.appendField(4, optionalBytes: prefix.bytes) }
        if let rest = page.rest { bytes.appendField(5, range: rest) }
    }

    // MARK: Reading

    package static func read(
        _ reader: WireReader
    ) throws(DecodeError) -> TransactionOutcome {
        var reader = reader
        var outcome = TransactionOutcome(version: .zero, results: [])
        var index: Int?
        var actual: Timestamp?
        var failure: UInt64 = 0
        var name = ""
        var key: Key?
        var (reason, step): (PatchFailure.Reason?, Int?)
        var number: Int64 = 0
        let start = reader.offset
        while let field = try reader.next() {
            switch field.number {
            case 1: outcome.version = Timestamp(rawValue: try reader.varint(field))
            case 2: index = try reader.count(field)
            case 3: actual = Timestamp(rawValue: try reader.varint(field))
            case 4: outcome.results.append(try result(reader.message(field)))
            case 5: outcome.conflicts.append(try conflict(reader.message(field)))
            case 6: outcome.isReplayed = try reader.bool(field)
            case 7: failure = try reader.varint(field)
            case 8: number = try reader.zigzag(field)
            case 9: key = Key(try reader.copied(field))
            case 10: reason = PatchFailure.Reason(rawValue: try reader.varint(field))
            case 11: step = try reader.count(field)
            case 12: name = String(decoding: try reader.copied(field), as: UTF8.self)
            default: try reader.skip(field)
            }
        }
        outcome.mismatch = index.map { .init(index: $0, actual: actual) }
        switch failure {
        case 0: break
        case 1: outcome.failure = .notIncremented(nil, key: key)
        case 2: outcome.failure = .notIncremented(number, key: key)
        case 3: outcome.failure = .cancelled
        case 4: outcome.failure = .nameReused
        case 5: outcome.failure = .forgotten
        case 6 where reason != nil:
            outcome.failure = reason.map { .notPatched(PatchFailure($0, step: step), key: key) }
        case 7: outcome.failure = .keyMissing(key ?? .least)
        case 8: outcome.failure = .keyTaken
        case 9: outcome.failure = .notUnique(index: name, key: key ?? .least)
        case 10: outcome.failure = .notIndexable(index: name, key: key ?? .least)
        case 11: outcome.failure = .entriesTooLarge
        case 12: outcome.failure = .notMatchable(key ?? .least, fact: name)
        case 13: outcome.failure = .tooManyRows
        default: throw DecodeError(expected: "a failure of a known kind", offset: start)
        }
        return outcome
    }

    private static func conflict(_ reader: WireReader) throws(DecodeError) -> Conflict {
        var reader = reader
        let start = reader.offset
        var key: Bytes = []
        var number: UInt64 = 0
        var version = Timestamp.zero
        while let field = try reader.next() {
            switch field.number {
            case 1: key = try reader.copied(field)
            case 2: number = try reader.varint(field)
            case 3: version = Timestamp(rawValue: try reader.varint(field))
            default: try reader.skip(field)
            }
        }
        guard let change = Conflict.Change(rawValue: number) else {
            throw DecodeError(expected: "a change of a known kind", offset: start)
        }
        return Conflict(Key(key), change, at: version)
    }

    private static func result(_ reader: WireReader) throws(DecodeError) -> OperationResult {
        var reader = reader
        let start = reader.offset
        var kind: UInt64 = 0
        var value: VersionedValue?
        var page = VersionedPage()
        var (count, dryRun, number) = (0, false, Int64(0))
        var patched = PatchResult(valueBytes: 0, expiry: .never)
        var undone = UndoResult(target: .zero)
        var (settings, pauses) = (ClusterSettings(), VersionPauses())
        var lifetime = PendingWrites.Expiry.never
        var (report, queried) = (InspectionReport(), QueryResult())
        while let field = try reader.next() {
            switch field.number {
            case 1: kind = try reader.varint(field)
            case 2: value = try Self.value(reader.message(field))
            case 3: try readEntry(reader.message(field), into: &page)
            case 4: page.append(commonPrefix: Key(try reader.copied(field)))
            case 5: page.rest = try reader.range(field)
            case 6: count = try reader.count(field)
            case 7: dryRun = try reader.bool(field)
            case 8: number = try reader.zigzag(field)
            case 9: undone.deleted = try reader.count(field)
            case 10: undone.kept = try reader.count(field)
            case 11: undone.target = Timestamp(rawValue: try reader.varint(field))
            case 12: undone.changes.append(try change(reader.message(field)))
            case 13: settings.historySeconds = try reader.varint(field)
            case 61: pauses.bounds.append(try reader.varint(field))
            case 14: lifetime = .after(try reader.varint(field))
            case 15: report = try InspectionRecord.read(reader.message(field))
            case 16: patched.value = try reader.copied(field)
            case 17: patched.previous = try Self.value(reader.message(field))
            case 18: patched.valueBytes = try reader.count(field)
            case 70: queried = try QueryRecord.result(reader.message(field))
            default: try reader.skip(field)
            }
        }
        let expiry = value?.expiresAt.map { PendingWrites.Expiry.at($0) } ?? lifetime
        switch Kind(rawValue: kind) {
        case .missing: return .missing
        case .found:
            guard let value else {
                throw DecodeError(expected: "the value that was found", offset: start)
            }
            return .found(value)
        case .page: return .page(page)
        case .counted: return .counted(count)
        case .written: return .written(previous: value)
        case .deleted: return .deleted(previous: value)
        case .rangeDeleted: return .rangeDeleted(count: count, dryRun: dryRun)
        case .incremented: return .incremented(number, expiry)
        case .touched: return .touched(expiry)
        case .patched:
            patched.expiry = expiry
            return .patched(patched)
        case .inserted: return .inserted(Key(patched.value ?? []))
        case .rowsChanged:
            return .rowsChanged(.init(count: count, valueBytes: patched.valueBytes, page: page))
        case .expired: return .expired
        case .inspected: return .inspected(report)
        case .queried: return .queried(queried)
        case .settings:
            return .settings(
                SettingsReport(settings: settings, oldest: undone.target, pauses: pauses))
        case .undone:
            (undone.restored, undone.rest) = (count, page.rest)
            return .undone(undone)
        case nil: throw DecodeError(expected: "a result of a known kind", offset: start)
        }
    }

    private static func value(_ reader: WireReader) throws(DecodeError) -> VersionedValue {
        let fields = try EntryFields(reader)
        return VersionedValue(
            value: Bytes(reader.bytes[fields.value]), version: fields.version,
            expiresAt: fields.expiresAt)
    }

    private static func readEntry(_ reader: WireReader, into page: inout VersionedPage)
        throws(DecodeError)
    {
        let fields = try EntryFields(reader)
        reader.bytes.withUnsafeBytes { bytes in
            page.append(
                key: UnsafeRawBufferPointer(rebasing: bytes[fields.key]),
                value: UnsafeRawBufferPointer(rebasing: bytes[fields.value]),
                version: fields.version, expiresAt: fields.expiresAt)
        }
    }

    private static func change(_ reader: WireReader) throws(DecodeError) -> UndoResult.Change {
        var reader = reader
        var change = UndoResult.Change(key: .least, isDeletion: false)
        while let field = try reader.next() {
            switch field.number {
            case 1: change.key = Key(try reader.copied(field))
            case 2: change.isDeletion = try reader.bool(field)
            default: try reader.skip(field)
            }
        }
        return change
    }

    /// The fields of an entry, or of a value without a key.
    private struct EntryFields {
        var key = 0..<0
        var value = 0..<0
        var version = Timestamp.zero
        var expiresAt: WallTime?

        init(_ reader: WireReader) throws(DecodeError) {
            var reader = reader
            while let field = try reader.next() {
                switch field.number {
                case 1: key = try reader.bytes(field)
                case 2: value = try reader.bytes(field)
                case 3: version = Timestamp(rawValue: try reader.varint(field))
                case 4: expiresAt = WallTime(milliseconds: try reader.varint(field))
                default: try reader.skip(field)
                }
            }
        }
    }
}
