/// The command in a log entry: a complete write batch, which is applied without any read. See
/// `records.proto`.
///
/// The keys and values of a decoded batch stay in the record, so that applying a command copies
/// nothing before the engine does.
package import Base
package import Storage

package enum CommandRecord {
    /// Operations that a decoded batch has room for at once: the part of a commit, the finish of
    /// another, and the region's own records.
    private static let usualOperationCount = 12
    /// Bytes of the field with the version.
    static let versionBytes = 2

    package static func encode(_ batch: WriteBatch, isSplit: Bool = false) -> Bytes {
        var bytes = Bytes(capacity: versionBytes + byteCount(of: batch))
        bytes.appendField(1, varint: isSplit ? RecordVersion.split : RecordVersion.current)
        append(batch, to: &bytes)
        return bytes
    }

    /// The size of the operations.
    // Hot path: every operation of every write. The sizes are computed first, so that the record is
    // written into memory that is allocated once.
    static func byteCount(of batch: WriteBatch) -> Int {
        var total = 0
        for operation in batch.operations { total += Bytes.fieldByteCount(size(of: operation)) }
        return total
    }

    static func append(_ batch: WriteBatch, to bytes: inout Bytes) {
        for operation in batch.operations {
            bytes.appendHeader(2, byteCount: size(of: operation))
            bytes.appendField(1, varint: UInt64(operation.kind.rawValue))
            bytes.appendField(2, varint: number(of: operation.family))
            append(3, operation.key, of: batch, to: &bytes)
            append(4, operation.value, of: batch, to: &bytes)
        }
    }

    private static func size(of operation: WriteBatch.Operation) -> Int {
        (operation.kind == .put ? 0 : 2) + (operation.family == .raw ? 0 : 2)
            + (operation.key.isEmpty ? 0 : Bytes.fieldByteCount(operation.key.count))
            + (operation.value.isEmpty ? 0 : Bytes.fieldByteCount(operation.value.count))
    }

    private static func append(
        _ field: UInt32, _ range: Range<Int>, of batch: WriteBatch, to bytes: inout Bytes
    ) {
        guard !range.isEmpty else { return }
        bytes.appendHeader(field, byteCount: range.count)
        bytes.append(contentsOf: batch.arena[range])
    }

    package static func decode(_ bytes: Bytes) throws(DecodeError) -> WriteBatch {
        try decode(bytes, in: 0..<bytes.count)
    }

    /// Decodes a command inside the record of its entry.
    package static func decode(
        _ bytes: Bytes, in range: Range<Int>
    ) throws(DecodeError) -> WriteBatch {
        var reader = WireReader(bytes, in: range)
        var version = RecordVersion(of: "a command", upTo: RecordVersion.split)
        var operations: [WriteBatch.Operation] = []
        operations.reserveCapacity(usualOperationCount)
        while let field = try reader.next() {
            switch field.number {
            case 1: try version.read(field, &reader)
            case 2: operations.append(try operation(reader.message(field)))
            default: try reader.skip(field)
            }
        }
        try version.finish(reader)
        let batch = WriteBatch(operations: operations, arena: bytes)
        guard version.found != RecordVersion.split || batch.isSplit else {
            throw DecodeError(expected: "a split in a command of version 2", offset: reader.end)
        }
        return batch
    }

    /// The batch of an entry's record; nil if the entry contains no command.
    package static func batch(ofEntry record: Bytes) throws(DecodeError) -> WriteBatch? {
        let decoded = try EntryRecord.decode(record)
        guard !decoded.command.isEmpty else { return nil }
        return try decode(record, in: decoded.command)
    }

    private static func operation(
        _ reader: WireReader
    ) throws(DecodeError) -> WriteBatch.Operation {
        var reader = reader
        let none = reader.end..<reader.end
        var operation = WriteBatch.Operation(kind: .put, family: .raw, key: none, value: none)
        while let field = try reader.next() {
            let offset = reader.offset
            switch field.number {
            case 1:
                guard let kind = kind(try reader.varint(field)) else {
                    throw DecodeError(expected: "an operation of kind 0 to 2", offset: offset)
                }
                operation.kind = kind
            case 2:
                guard let family = family(try reader.varint(field)) else {
                    throw DecodeError(expected: "column family 0 or 1", offset: offset)
                }
                operation.family = family
            case 3: operation.key = try reader.bytes(field)
            case 4: operation.value = try reader.bytes(field)
            default: try reader.skip(field)
            }
        }
        try check(operation, reader)
        return operation
    }

    /// Checks what the engine requires, because it would end the process instead of returning an
    /// error.
    private static func check(
        _ operation: WriteBatch.Operation, _ reader: WireReader
    ) throws(DecodeError) {
        guard operation.key.count <= Limits.storedKeyBytes else {
            throw DecodeError(
                expected: "a key of at most \(Limits.storedKeyBytes) bytes",
                offset: operation.key.lowerBound)
        }
        guard operation.kind == .deleteRange, !operation.value.isEmpty else { return }
        let key = reader.bytes[operation.key]
        guard key.lexicographicallyPrecedes(reader.bytes[operation.value]) else {
            throw DecodeError(
                expected: "a range that is not empty", offset: operation.value.lowerBound)
        }
    }

    // MARK: Numbers that never change

    private static func number(of family: ColumnFamily) -> UInt64 {
        switch family {
        case .raw: 0
        case .meta: 1
        }
    }

    private static func family(_ number: UInt64) -> ColumnFamily? {
        switch number {
        case 0: .raw
        case 1: .meta
        default: nil
        }
    }

    private static func kind(_ number: UInt64) -> WriteBatch.Kind? {
        UInt8(exactly: number).flatMap(WriteBatch.Kind.init(rawValue:))
    }
}
