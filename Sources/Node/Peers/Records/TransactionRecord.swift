/// The format in which a transaction is sent to the leader's store; see `peers.proto`.
internal import Base
internal import JSONPatches
internal import QueryEngine
internal import Replication
internal import Transactions

enum TransactionRecord {
    static func append(_ transaction: Transaction, _ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            for comparison in transaction.comparisons { append(comparison, to: &bytes) }
            for operation in transaction.then { append(operation, 2, to: &bytes) }
            // The released form of a read that needs a timestamp has the read in both branches.
            for operation in transaction.needsTimestamp ? transaction.then : transaction.otherwise {
                append(operation, 3, to: &bytes)
            }
            bytes.appendField(11, varint: transaction.use.rawValue)
            bytes.appendField(20, bool: transaction.isIssued)
            switch transaction.asOf {
            case .latest: break
            case .version(let version): bytes.appendField(4, optionalVarint: version.rawValue)
            case .time(let time): bytes.appendField(5, optionalVarint: time.milliseconds)
            case .age(let seconds): bytes.appendField(6, optionalVarint: seconds)
            }
            if let readSet = transaction.readSet {
                bytes.appendField(7, optionalVarint: readSet.version.rawValue)
                for key in readSet.keys { bytes.appendField(8, optionalBytes: key.bytes) }
                for range in readSet.ranges { bytes.appendField(9, range: range) }
            }
            if let hold = transaction.hold { OpenStepRecord.append(hold, 12, to: &bytes) }
            guard let identity = transaction.identity else { return }
            bytes.appendMessage(10) { bytes in
                bytes.appendField(1, bytes: identity.anchor.bytes)
                bytes.appendField(2, bytes: identity.name)
                if let fingerprint = identity.fingerprint {
                    bytes.appendField(3, tag: fingerprint)
                }
                if let subject = identity.subject {
                    bytes.appendField(4, tag: subject.fingerprint)
                    bytes.appendField(5, varint: subject.receivedAt.milliseconds)
                }
                if let body = identity.body { bytes.appendField(6, tag: body) }
            }
        }
    }

    private static func append(_ comparison: Transaction.Comparison, to bytes: inout Bytes) {
        bytes.appendMessage(1) { bytes in
            bytes.appendField(1, bytes: comparison.key.bytes)
            switch comparison.expectation {
            case .present: break
            case .absent: bytes.appendField(2, varint: 1)
            case .value(let value):
                bytes.appendField(2, varint: 2)
                bytes.appendField(3, bytes: value)
            case .anyVersion(of: let versions):
                bytes.appendField(2, varint: 3)
                bytes.appendField(4, packed: versions.map(\.rawValue))
            case .noVersion(of: let versions):
                bytes.appendField(2, varint: 4)
                bytes.appendField(4, packed: versions.map(\.rawValue))
            case .otherValue(than: let value):
                bytes.appendField(2, varint: 5)
                bytes.appendField(3, bytes: value)
            case .number(let order, let bound):
                bytes.appendField(2, varint: order.rawValue)
                bytes.appendField(5, zigzag: bound)
            case .member(let test):
                bytes.appendField(2, varint: 10)
                PatchRecord.append(test, 6, to: &bytes)
            case .noRow(let rows):
                bytes.appendField(2, varint: 11)
                RowRecord.append(rows, 7, to: &bytes)
            }
        }
    }

    fileprivate enum Kind: UInt64 {
        case get, put, delete, scan, count, deleteRange, touch, increment, undo
        case configure, expire, inspect, patch, insert, putExpiring, changeRows
        case query = 70
    }

    private static func append(
        _ operation: Transaction.Operation, _ number: UInt32, to bytes: inout Bytes
    ) {
        bytes.appendMessage(number) { append(fieldsOf: operation, to: &$0) }
    }

    private static func append(fieldsOf operation: Transaction.Operation, to bytes: inout Bytes) {
        switch operation {
        case .get(let key): bytes.appendField(2, bytes: key.bytes)
        case .put(let key, let value, let timeToLive, let returnPrevious):
            bytes.begin(.put, key)
            bytes.appendField(3, bytes: value)
            bytes.appendField(4, optionalVarint: timeToLive)
            bytes.appendField(5, bool: returnPrevious)
        case .delete(let key, let returnPrevious):
            bytes.begin(.delete, key)
            bytes.appendField(5, bool: returnPrevious)
        case .scan(let scan):
            bytes.begin(.scan, scan.range)
            bytes.appendField(7, bool: scan.reverse)
            bytes.appendField(8, varint: UInt64(scan.limit))
            bytes.appendField(9, bool: scan.keysOnly)
            bytes.appendField(10, optionalBytes: scan.delimiter)
            bytes.appendField(11, varint: UInt64(scan.prefixCount))
            bytes.appendField(25, optionalVarint: scan.byteLimit.map { UInt64($0) })
        case .count(let range):
            bytes.begin(.count, range)
        case .unlock(let key):
            // The released form is a count of the key, whose place `OpenStepRecord` lists.
            bytes.begin(.count, KeyRange(only: key))
        case .deleteRange(let range, let dryRun):
            bytes.begin(.deleteRange, range)
            bytes.appendField(12, bool: dryRun)
        case .touch(let key, let timeToLive):
            bytes.begin(.touch, key)
            bytes.appendField(4, optionalVarint: timeToLive)
        case .increment(let key, let delta, let timeToLive):
            bytes.begin(.increment, key)
            bytes.appendField(4, optionalVarint: timeToLive)
            bytes.appendField(13, zigzag: delta)
        case .patch(let write):
            bytes.begin(.patch, write.key)
            PatchRecord.append(write, 17, to: &bytes)
        case .insert(let insert):
            bytes.begin(.insert, insert.key)
            bytes.appendField(3, bytes: insert.value)
            bytes.appendField(4, optionalVarint: insert.timeToLive)
        case .putExpiring(let key, let value, let time):
            bytes.begin(.putExpiring, key)
            bytes.appendField(3, bytes: value)
            bytes.appendField(16, varint: time.milliseconds)
        case .changeRows(let change):
            bytes.appendField(1, varint: Kind.changeRows.rawValue)
            RowRecord.append(change, 18, to: &bytes)
        case .undo(let undo):
            bytes.begin(.undo, undo.range)
            bytes.appendField(12, bool: undo.dryRun)
            bytes.appendField(14, optionalVarint: undo.until?.rawValue)
            if let source = undo.source { RestoreStepRecord.append(source, 60, to: &bytes) }
        case .configure(let change):
            bytes.appendField(1, varint: Kind.configure.rawValue)
            bytes.appendField(15, optionalVarint: change.historySeconds)
        case .expire(let entry):
            bytes.begin(.expire, entry.key)
            bytes.appendField(14, optionalVarint: entry.version.rawValue)
            bytes.appendField(16, varint: entry.expiresAt.milliseconds)
        case .query(let step):
            bytes.begin(.query, step.range)
            QueryRecord.append(step.work, 70, to: &bytes)
        case .inspect(let inspection):
            bytes.appendField(1, varint: Kind.inspect.rawValue)
            bytes.appendField(2, bytes: inspection.key?.bytes ?? [])
            if let range = inspection.range { bytes.appendField(6, range: range) }
            bytes.appendField(8, varint: UInt64(inspection.limit))
        }
    }

    // MARK: Reading

    static func read(_ reader: WireReader) throws(DecodeError) -> Transaction {
        var reader = reader
        var transaction = Transaction(then: [])
        var readSet = Transaction.ReadSet(version: .zero)
        while let field = try reader.next() {
            switch field.number {
            case 1: transaction.comparisons.append(try comparison(reader.message(field)))
            case 2: transaction.append(try operation(reader.message(field)))
            case 3: transaction.append(otherwise: try operation(reader.message(field)))
            case 4:
                transaction.asOf = .version(Timestamp(rawValue: try reader.varint(field)))
            case 5:
                transaction.asOf = .time(WallTime(milliseconds: try reader.varint(field)))
            case 6: transaction.asOf = .age(seconds: try reader.varint(field))
            case 7:
                readSet.version = Timestamp(rawValue: try reader.varint(field))
                transaction.readSet = readSet
            case 8: readSet.keys.append(Key(try reader.copied(field)))
            case 9: readSet.ranges.append(try reader.range(field))
            case 10: transaction.identity = try identity(reader.message(field))
            case 20: transaction.isIssued = try reader.bool(field)
            case 12: transaction.hold = try OpenStepRecord.hold(reader.message(field))
            case 11: transaction.use = .init(rawValue: try reader.varint(field)) ?? .named
            default: try reader.skip(field)
            }
        }
        if transaction.readSet != nil { transaction.readSet = readSet }
        if transaction.readsOneKey, transaction.comparisons.isEmpty,
            transaction.otherwise == transaction.then
        {
            transaction.otherwise = []
            transaction.needsTimestamp = true
        }
        let operations = transaction.then + transaction.otherwise
        if transaction.hasLoneOperation, operations.count > 1 || !transaction.comparisons.isEmpty,
            transaction.isUndo || operations.contains(where: { $0.rowsWrite?.limit != nil })
        {
            throw DecodeError(expected: "an operation that is alone", offset: reader.offset)
        }
        return transaction
    }

    private static func identity(
        _ reader: WireReader
    ) throws(DecodeError) -> TransactionIdentity {
        var reader = reader
        var identity = TransactionIdentity(anchor: .least, name: [])
        var asked: Fingerprint?
        var receivedAt = WallTime(milliseconds: 0)
        while let field = try reader.next() {
            switch field.number {
            case 1: identity.anchor = Key(try reader.copied(field))
            case 2: identity.name = try reader.copied(field)
            case 3: identity.fingerprint = try reader.tag(field)
            case 4: asked = try reader.tag(field)
            case 5: receivedAt.milliseconds = try reader.varint(field)
            case 6: identity.body = try reader.tag(field)
            default: try reader.skip(field)
            }
        }
        identity.subject = asked.map { .init(fingerprint: $0, receivedAt: receivedAt) }
        return identity
    }

    private static func comparison(
        _ reader: WireReader
    ) throws(DecodeError) -> Transaction.Comparison {
        var reader = reader
        let start = reader.offset
        var key: Bytes = []
        var kind: UInt64 = 0
        var value: Bytes = []
        var numbers: [UInt64] = []
        var bound: Int64 = 0
        var (test, rows): (MemberTest?, MatchingRows?)
        while let field = try reader.next() {
            switch field.number {
            case 1: key = try reader.copied(field)
            case 2: kind = try reader.varint(field)
            case 3: value = try reader.copied(field)
            case 4: try reader.numbers(field, into: &numbers)
            case 5: bound = try reader.zigzag(field)
            case 6: test = try PatchRecord.test(reader.message(field))
            case 7: rows = try RowRecord.read(reader.message(field)).rows
            default: try reader.skip(field)
            }
        }
        if let order = Transaction.Comparison.Order(rawValue: kind) {
            return .init(Key(key), .number(order, bound))
        }
        if kind == 10, let test { return .init(Key(key), .member(test)) }
        if kind == 11, let rows { return .init(absenceOf: rows) }
        let versions = numbers.map { Timestamp(rawValue: $0) }
        switch kind {
        case 0: return .init(Key(key), .present)
        case 1: return .init(Key(key), .absent)
        case 2: return .init(Key(key), .value(value))
        case 3: return .init(Key(key), .anyVersion(of: versions))
        case 4: return .init(Key(key), .noVersion(of: versions))
        case 5: return .init(Key(key), .otherValue(than: value))
        default: throw DecodeError(expected: "a comparison of a known kind", offset: start)
        }
    }

    private static func operation(
        _ reader: WireReader
    ) throws(DecodeError) -> Transaction.Operation {
        try OperationFields(reader).operation(at: reader.offset)
    }
}

private struct OperationFields {
    var kind: UInt64 = 0
    var key = Bytes()
    var value = Bytes()
    var timeToLive: UInt64?
    var returnPrevious = false
    var dryRun = false
    var scan = Transaction.Scan(range: .all)
    var range: KeyRange?
    var delta: Int64 = 0
    var until: Timestamp?
    var source: RestoreSource?
    var settings = ClusterSettings()
    var expiresAt = WallTime(milliseconds: 0)
    var work: QueryStep.Work?
    var patch: PatchWrite?
    var change: Transaction.Operation?

    @inline(__always)
    init(_ reader: WireReader) throws(DecodeError) {
        var reader = reader
        while let field = try reader.next() {
            switch field.number {
            case 1: kind = try reader.varint(field)
            case 2: key = try reader.copied(field)
            case 3: value = try reader.copied(field)
            case 4: timeToLive = try reader.varint(field)
            case 5: returnPrevious = try reader.bool(field)
            case 6: range = try reader.range(field)
            case 7: scan.reverse = try reader.bool(field)
            case 8: scan.limit = try reader.count(field)
            case 9: scan.keysOnly = try reader.bool(field)
            case 10: scan.delimiter = try reader.copied(field)
            case 11: scan.prefixCount = try reader.count(field)
            case 25: scan.byteLimit = try reader.count(field)
            case 12: dryRun = try reader.bool(field)
            case 13: delta = try reader.zigzag(field)
            case 14: until = Timestamp(rawValue: try reader.varint(field))
            case 15: settings.historySeconds = try reader.varint(field)
            case 16: expiresAt.milliseconds = try reader.varint(field)
            case 17: patch = try PatchRecord.write(reader.message(field))
            case 18: change = .changeRows(try RowRecord.read(reader.message(field)))
            case 60: source = try RestoreStepRecord.source(reader.message(field))
            case 70: work = try QueryRecord.work(reader.message(field))
            default: try reader.skip(field)
            }
        }
        scan.range = range ?? .all
    }

    @inline(__always)
    func operation(at start: Int) throws(DecodeError) -> Transaction.Operation {
        switch TransactionRecord.Kind(rawValue: kind) {
        case .get: return .get(Key(key))
        case .put:
            return .put(Key(key), value, timeToLive: timeToLive, returnPrevious: returnPrevious)
        case .delete: return .delete(Key(key), returnPrevious: returnPrevious)
        case .scan:
            guard (1...Limits.entriesPerPage).contains(scan.limit),
                scan.prefixCount <= Limits.storedKeyBytes
            else { throw DecodeError(expected: "a scan within its limits", offset: start) }
            return .scan(scan)
        case .count: return .count(scan.range)
        case .deleteRange: return .deleteRange(scan.range, dryRun: dryRun)
        case .touch: return .touch(Key(key), timeToLive: timeToLive)
        case .increment: return .increment(Key(key), delta: delta, timeToLive: timeToLive)
        case .patch:
            guard var patch else { throw DecodeError(expected: "a patch", offset: start) }
            patch.key = Key(key)
            return .patch(patch)
        case .insert:
            let prefix = Key(Bytes(key.dropLast(Insert.digitCount)))
            var insert = Insert(prefix: prefix, value, timeToLive: timeToLive)
            insert.key = Key(key)
            return .insert(insert)
        case .putExpiring: return .putExpiring(Key(key), value, at: expiresAt)
        case .changeRows:
            guard let change, change.rowsWrite?.rows.query != nil else {
                throw DecodeError(expected: "a condition", offset: start)
            }
            return change
        case .undo:
            var undo = Transaction.Undo(range: scan.range, until: until, dryRun: dryRun)
            undo.source = source
            return .undo(undo)
        case .configure: return .configure(settings)
        case .inspect:
            let key = key.isEmpty ? nil : Key(key)
            return .inspect(Inspection(key: key, limit: scan.limit, range: range))
        case .expire:
            return .expire(.init(key: Key(key), version: until ?? .zero, expiresAt: expiresAt))
        case .query:
            guard let work else { throw DecodeError(expected: "a query", offset: start) }
            return .query(QueryStep(work, over: scan.range))
        case nil: throw DecodeError(expected: "an operation of a known kind", offset: start)
        }
    }
}

extension Bytes {
    fileprivate mutating func begin(_ kind: TransactionRecord.Kind, _ key: Key) {
        appendField(1, varint: kind.rawValue)
        appendField(2, bytes: key.bytes)
    }

    fileprivate mutating func begin(_ kind: TransactionRecord.Kind, _ range: KeyRange) {
        appendField(1, varint: kind.rawValue)
        appendField(6, range: range)
    }
}
