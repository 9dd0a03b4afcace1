/// The format of the steps of a restore, and of their outcomes; see `peers.proto`.
internal import Base
internal import Commands
internal import Replication
internal import Transactions

enum RestoreStepRecord {
    private enum Kind: UInt64 {
        case table, close, open, load
    }

    static func append(_ step: RestoreStep, _ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            switch step {
            case .table(let change):
                bytes.appendField(2, varint: change.action.rawValue)
                change.restore.append(3, to: &bytes)
                bytes.appendField(4, optionalVarint: change.since?.rawValue)
                bytes.appendField(5, bool: change.ignoresClock)
            case .close(let closure):
                bytes.appendField(1, varint: Kind.close.rawValue)
                closure.append(6, to: &bytes)
            case .open(let closure, let unreadable):
                bytes.appendField(1, varint: Kind.open.rawValue)
                closure.append(6, to: &bytes)
                bytes.appendField(7, varint: unreadable.lowerBound.rawValue)
                bytes.appendField(8, varint: unreadable.upperBound.rawValue)
            case .load(let keys, let source, let dryRun):
                bytes.appendField(1, varint: Kind.load.rawValue)
                bytes.appendField(9, range: keys)
                append(source, 10, to: &bytes)
                bytes.appendField(11, bool: dryRun)
            }
        }
    }

    static func read(_ reader: WireReader) throws(DecodeError) -> RestoreStep {
        var reader = reader
        var (kind, action): (UInt64, UInt64) = (0, 0)
        var change = RestoreChange(.list)
        var closure: RestoreRecord.Closure?
        var (from, to) = (Timestamp.zero, Timestamp.zero)
        var (keys, dryRun) = (KeyRange.all, false)
        var source: RestoreSource?
        while let field = try reader.next() {
            switch field.number {
            case 1: kind = try reader.varint(field)
            case 2: action = try reader.varint(field)
            case 3: change.restore = try Restore(reader.message(field))
            case 4: change.since = try reader.version(field)
            case 5: change.ignoresClock = try reader.bool(field)
            case 6: closure = try RestoreRecord.Closure(reader.message(field))
            case 7: from = try reader.version(field)
            case 8: to = try reader.version(field)
            case 9: keys = try reader.range(field)
            case 10: source = try Self.source(reader.message(field))
            case 11: dryRun = try reader.bool(field)
            default: try reader.skip(field)
            }
        }
        switch (Kind(rawValue: kind), RestoreChange.Action(rawValue: action), closure, source) {
        case (.table?, let action?, _, _):
            change.action = action
            return .table(change)
        case (.close?, _, let closure?, _): return .close(closure)
        case (.open?, _, let closure?, _) where from <= to:
            return .open(closure, unreadable: from..<to)
        case (.load?, _, _, let source?): return .load(keys, source, dryRun: dryRun)
        default: throw DecodeError(expected: "a known step of a restore", offset: reader.end)
        }
    }

    static func required<Value>(_ value: Value?, at offset: Int) throws(DecodeError) -> Value {
        guard let value else { throw DecodeError(expected: "a part of a step", offset: offset) }
        return value
    }

    // MARK: Blocks

    static func append(_ source: RestoreSource, _ number: UInt32, to bytes: inout Bytes) {
        let block = source.block
        bytes.appendMessage(number) { bytes in
            bytes.appendField(1, varint: source.attempt.rawValue)
            for entry in block.entries {
                bytes.appendMessage(2) { bytes in
                    bytes.appendField(1, bytes: block.key(of: entry).bytes)
                    bytes.appendField(2, optionalBytes: block.value(of: entry))
                    bytes.appendField(3, optionalVarint: entry.expiresAt?.milliseconds)
                }
            }
        }
    }

    static func source(_ reader: WireReader) throws(DecodeError) -> RestoreSource {
        var reader = reader
        var source = RestoreSource(RestoreBlock(), attempt: .zero)
        while let field = try reader.next() {
            switch field.number {
            case 1: source.attempt = try reader.version(field)
            case 2: try readEntry(reader.message(field), into: &source.block)
            default: try reader.skip(field)
            }
        }
        return source
    }

    private static func readEntry(
        _ reader: WireReader, into block: inout RestoreBlock
    ) throws(DecodeError) {
        var reader = reader
        var key = 0..<0
        var value: Range<Int>?
        var expiresAt: WallTime?
        while let field = try reader.next() {
            switch field.number {
            case 1: key = try reader.bytes(field)
            case 2: value = try reader.bytes(field)
            case 3: expiresAt = WallTime(milliseconds: try reader.varint(field))
            default: try reader.skip(field)
            }
        }
        reader.bytes.withUnsafeBytes { bytes in
            block.append(
                key: UnsafeRawBufferPointer(rebasing: bytes[key]),
                value: value.map { UnsafeRawBufferPointer(rebasing: bytes[$0]) },
                expiresAt: expiresAt)
        }
    }
}

enum RestoreOutcomeRecord {
    private enum Kind: UInt64 {
        case table, rejected, done
    }

    static func append(_ outcome: RestoreOutcome, _ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            switch outcome {
            case .table(let restores): for restore in restores { restore.append(2, to: &bytes) }
            case .rejected(let rejection, let restore):
                bytes.appendField(1, varint: Kind.rejected.rawValue)
                restore?.append(2, to: &bytes)
                bytes.appendField(3, varint: rejection.rawValue)
            case .done(let result), .compared(let result, _, _):
                bytes.appendField(1, varint: Kind.done.rawValue)
                bytes.appendField(4, varint: UInt64(result.restored))
                bytes.appendField(5, varint: UInt64(result.deleted))
                bytes.appendField(6, varint: UInt64(result.kept))
                if let rest = result.rest { bytes.appendField(7, range: rest) }
            }
        }
    }

    static func read(_ reader: WireReader) throws(DecodeError) -> RestoreOutcome {
        var reader = reader
        var (kind, rejection): (UInt64, UInt64) = (0, 0)
        var restores: [Restore] = []
        var result = UndoResult(target: .zero)
        while let field = try reader.next() {
            switch field.number {
            case 1: kind = try reader.varint(field)
            case 2: restores.append(try Restore(reader.message(field)))
            case 3: rejection = try reader.varint(field)
            case 4: result.restored = try reader.count(field)
            case 5: result.deleted = try reader.count(field)
            case 6: result.kept = try reader.count(field)
            case 7: result.rest = try reader.range(field)
            default: try reader.skip(field)
            }
        }
        switch (Kind(rawValue: kind), RestoreRejection(rawValue: rejection)) {
        case (.table?, _): return .table(restores)
        case (.rejected?, let rejection?): return .rejected(rejection, restores.first)
        case (.done?, _): return .done(result)
        default: throw DecodeError(expected: "a known outcome of a restore", offset: reader.end)
        }
    }
}
