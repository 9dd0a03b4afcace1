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
            default: try reader.skip(field)
            }
        }
        return report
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
