/// The locks and versions that a leader reports to another store; see `records.proto`.
package import Base
package import Transactions

enum InspectionRecord {
    static func append(_ report: InspectionReport, _ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            for lock in report.locks {
                bytes.appendMessage(1) { bytes in
                    bytes.appendField(1, lock: lock.id)
                    bytes.appendField(2, bytes: lock.primary.bytes)
                    bytes.appendField(3, varint: UInt64(lock.keyCount))
                    bytes.appendField(4, varint: UInt64(lock.rangeCount))
                    bytes.appendField(5, varint: UInt64(lock.writeCount))
                }
            }
            for version in report.versions {
                bytes.appendMessage(2) { bytes in
                    bytes.appendField(1, varint: version.version.rawValue)
                    bytes.appendField(2, varint: version.change.rawValue)
                    bytes.appendField(3, varint: UInt64(version.valueBytes))
                    bytes.appendField(4, optionalVarint: version.expiresAt?.milliseconds)
                }
            }
            for holder in report.holders {
                bytes.appendMessage(5) { bytes in
                    bytes.appendField(1, use: KeyUse(holder.id, holder.firstKey ?? .least))
                    bytes.appendField(2, varint: UInt64(holder.keyCount))
                    bytes.appendField(3, varint: UInt64(holder.waiterCount))
                    if let blocker = holder.blocker { bytes.appendField(4, use: blocker) }
                    bytes.appendField(5, varint: holder.mode.rawValue)
                }
            }
            bytes.appendField(3, bool: report.hasIntent)
            bytes.appendField(4, bool: report.isTruncated)
        }
    }

    static func read(_ reader: WireReader) throws(DecodeError) -> InspectionReport {
        var reader = reader
        var report = InspectionReport()
        while let field = try reader.next() {
            switch field.number {
            case 1: report.locks.append(try lock(reader.message(field)))
            case 2: report.versions.append(try version(reader.message(field)))
            case 3: report.hasIntent = try reader.bool(field)
            case 4: report.isTruncated = try reader.bool(field)
            case 5: report.holders.append(try holder(reader.message(field)))
            default: try reader.skip(field)
            }
        }
        return report
    }

    private static func holder(_ reader: WireReader) throws(DecodeError) -> InspectionReport.Holder
    {
        var reader = reader
        var holder = InspectionReport.Holder(OpenID(anchor: .least))
        while let field = try reader.next() {
            switch field.number {
            case 1:
                let first = try reader.use(field)
                (holder.id, holder.firstKey) = (first.id, first.key == .least ? nil : first.key)
            case 2: holder.keyCount = try reader.count(field)
            case 3: holder.waiterCount = try reader.count(field)
            case 4: holder.blocker = try reader.use(field)
            case 5: holder.mode = try reader.lockMode(reader.varint(field))
            default: try reader.skip(field)
            }
        }
        return holder
    }

    private static func lock(_ reader: WireReader) throws(DecodeError) -> InspectionReport.Lock {
        var reader = reader
        var lock = InspectionReport.Lock(
            id: LockID(start: .zero, part: 0, anchor: .least), primary: .least, keyCount: 0,
            rangeCount: 0, writeCount: 0)
        while let field = try reader.next() {
            switch field.number {
            case 1: lock.id = try reader.lock(field)
            case 2: lock.primary = Key(try reader.copied(field))
            case 3: lock.keyCount = try reader.count(field)
            case 4: lock.rangeCount = try reader.count(field)
            case 5: lock.writeCount = try reader.count(field)
            default: try reader.skip(field)
            }
        }
        return lock
    }

    private static func version(
        _ reader: WireReader
    ) throws(DecodeError) -> InspectionReport.Version {
        var reader = reader
        var found = InspectionReport.Version(
            version: .zero, change: .put, valueBytes: 0, expiresAt: nil)
        while let field = try reader.next() {
            switch field.number {
            case 1: found.version = Timestamp(rawValue: try reader.varint(field))
            case 2:
                guard let change = Conflict.Change(rawValue: try reader.varint(field)) else {
                    throw DecodeError(expected: "a change of a known kind", offset: reader.offset)
                }
                found.change = change
            case 3: found.valueBytes = try reader.count(field)
            case 4: found.expiresAt = WallTime(milliseconds: try reader.varint(field))
            default: try reader.skip(field)
            }
        }
        return found
    }
}

extension Bytes {
    package mutating func appendField(_ number: UInt32, lock: LockID) {
        appendMessage(number) { bytes in
            bytes.appendField(1, varint: lock.start.rawValue)
            bytes.appendField(2, varint: UInt64(lock.part))
            bytes.appendField(3, bytes: lock.anchor.bytes)
        }
    }
}

extension WireReader {
    package mutating func lock(_ field: Field) throws(DecodeError) -> LockID {
        var reader = try message(field)
        var id = LockID(start: .zero, part: 0, anchor: .least)
        while let field = try reader.next() {
            switch field.number {
            case 1: id.start = Timestamp(rawValue: try reader.varint(field))
            case 2: id.part = try reader.count(field)
            case 3: id.anchor = Key(try reader.copied(field))
            default: try reader.skip(field)
            }
        }
        return id
    }
}

extension Bytes {
    package mutating func appendField(_ number: UInt32, use: KeyUse) {
        appendMessage(number) { bytes in
            bytes.appendField(1, bytes: use.id.anchor.bytes)
            bytes.appendField(2, bytes: use.id.name)
            bytes.appendField(3, bytes: use.key.bytes)
        }
    }
}

extension WireReader {
    package func lockMode(_ number: UInt64) throws(DecodeError) -> LockMode {
        guard let mode = LockMode(rawValue: number) else {
            throw DecodeError(expected: "a known mode of a lock", offset: offset)
        }
        return mode
    }

    package mutating func use(_ field: Field) throws(DecodeError) -> KeyUse {
        var reader = try message(field)
        var (anchor, name, key) = (Bytes(), Bytes(), Bytes())
        while let field = try reader.next() {
            switch field.number {
            case 1: anchor = try reader.copied(field)
            case 2: name = try reader.copied(field)
            case 3: key = try reader.copied(field)
            default: try reader.skip(field)
            }
        }
        guard let id = OpenID(anchor: Key(anchor), name: name) else {
            throw DecodeError(expected: "the name of an open transaction", offset: offset)
        }
        return KeyUse(id, Key(key))
    }
}
