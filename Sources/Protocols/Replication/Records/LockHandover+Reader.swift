/// Decodes a `LockHandover` line by line, so that a large one can take several turns.
package import Base
internal import Raw
package import Storage
package import Transactions

extension LockHandover {
    package struct Reader: Sendable {
        private var reader: WireReader
        private var version = RecordVersion(of: "a handover of locks")
        private var ids: [OpenID] = []
        /// The reservations read so far. The list is complete after the last line.
        package private(set) var reservations: [RangeReservation] = []

        /// Returns nil if the read has found no record.
        package init?(_ found: Lookup) throws(StorageError) {
            guard case .found(let record) = found else { return nil }
            let trailer = record.withUnsafeBytes { bytes in
                Result { () throws(DecodeError) in try RawRecord.decode(bytes) }
            }
            reader = WireReader(
                record, in: 0..<(try trailer.mapError(Self.damage).get().valueCount))
        }

        /// The work of reading the record from the engine; see `Line.weight`.
        package var weight: Int { reader.end / bytesPerWeight }

        /// Appends the unread lines without decoding them, after a record that has `known` ids.
        /// - Returns: the number of ids in both records.
        fileprivate mutating func append(to bytes: inout Bytes, after known: UInt64)
            throws(DecodeError) -> UInt64
        {
            var (count, start, line) = (known, reader.offset, Bytes())
            while let field = try reader.next() {
                if field.number == 1 {
                    try version.read(field, &reader)
                } else if field.number == 3, known > 0 {
                    line.removeAll(keepingCapacity: true)
                    try reader.copy(field, to: &line, addingToIDs: known)
                    bytes.appendField(3, bytes: line)
                } else {
                    try reader.skip(field)
                    bytes += reader.bytes[start..<reader.offset]
                    if field.number == 2 { count += 1 }
                }
                start = reader.offset
            }
            try version.finish(reader)
            return count
        }

        package mutating func next() throws(StorageError) -> Line? {
            do throws(DecodeError) {
                while let field = try reader.next() {
                    switch field.number {
                    case 1: try version.read(field, &reader)
                    case 2: ids.append(try reader.use(field).id)
                    case 3: return try reader.line(field, among: ids)
                    case 4: reservations.append(try reader.reservation(field))
                    default: try reader.skip(field)
                    }
                }
                try version.finish(reader)
                return nil
            } catch {
                throw Self.damage(error)
            }
        }

        fileprivate static func damage(_ error: DecodeError) -> StorageError {
            .corrupt("the locks that a leader has handed over: \(error)")
        }
    }

    /// Joins the records of regions that merge; nil if they have none.
    package static func joined(_ records: [Lookup]) throws(StorageError) -> Bytes? {
        var (bytes, idCount) = (Bytes(), UInt64(0))
        RecordVersion.append(to: &bytes)
        let emptyCount = bytes.count
        for found in records {
            guard var reader = try Reader(found) else { continue }
            do throws(DecodeError) {
                idCount = try reader.append(to: &bytes, after: idCount)
            } catch {
                throw Reader.damage(error)
            }
        }
        return bytes.count == emptyCount ? nil : RawRecord.encode(bytes, expiresAt: nil)
    }
}

extension WireReader {
    /// Copies the content of a line, or of one of its waiters and grants.
    fileprivate mutating func copy(
        _ field: Field, to copied: inout Bytes, addingToIDs known: UInt64
    ) throws(DecodeError) {
        let isLine = field.number == 3
        var reader = try message(field)
        var start = reader.offset
        while let field = try reader.next() {
            if field.number == (isLine ? 2 : 1) {
                let number = try reader.varint(field)
                copied.appendField(field.number, varint: number == 0 ? 0 : number &+ known)
            } else if isLine, field.number == 4 || field.number == 5 {
                var part = Bytes()
                try reader.copy(field, to: &part, addingToIDs: known)
                copied.appendField(field.number, bytes: part)
            } else {
                try reader.skip(field)
                copied += bytes[start..<reader.offset]
            }
            start = reader.offset
        }
    }

    fileprivate mutating func line(_ field: Field, among ids: [OpenID]) throws(DecodeError)
        -> LockHandover.Line
    {
        var reader = try message(field)
        var line = LockHandover.Line(.least)
        var (writer, mode, since) = (OpenID?.none, LockMode.exclusive, Timestamp?.none)
        while let field = try reader.next() {
            switch field.number {
            case 1: line.key = Key(try reader.copied(field))
            case 2: writer = try id(reader.count(field), among: ids)
            case 3: since = Timestamp(rawValue: try reader.varint(field))
            case 4: line.waiters.append(try reader.waiter(field, among: ids))
            case 5: line.grants.append(try reader.grant(field, among: ids))
            case 6: mode = try lockMode(reader.varint(field))
            default: try reader.skip(field)
            }
        }
        if let writer, line.grants.isEmpty { line.grants = [.init(writer, mode, since: since)] }
        return line
    }

    private mutating func grant(_ field: Field, among ids: [OpenID]) throws(DecodeError)
        -> LockHandover.Grant
    {
        var reader = try message(field)
        var (number, mode, since) = (0, LockMode.exclusive, Timestamp?.none)
        while let field = try reader.next() {
            switch field.number {
            case 1: number = try reader.count(field)
            case 2: mode = try lockMode(reader.varint(field))
            case 3: since = Timestamp(rawValue: try reader.varint(field))
            default: try reader.skip(field)
            }
        }
        return LockHandover.Grant(try id(number, among: ids), mode, since: since)
    }

    private mutating func waiter(_ field: Field, among ids: [OpenID]) throws(DecodeError)
        -> LockHandover.Waiter
    {
        var reader = try message(field)
        var (number, isTaker, wait, mode) = (0, false, Duration.zero, LockMode.exclusive)
        while let field = try reader.next() {
            switch field.number {
            case 1: number = try reader.count(field)
            case 2: isTaker = try reader.bool(field)
            case 3: wait = min(.nanoseconds(try reader.varint(field)), Limits.requestTimeoutMax)
            case 4: mode = try lockMode(reader.varint(field))
            default: try reader.skip(field)
            }
        }
        return LockHandover.Waiter(try id(number, among: ids), mode, isTaker: isTaker, wait: wait)
    }

    private func id(_ number: Int, among ids: [OpenID]) throws(DecodeError) -> OpenID {
        guard ids.indices.contains(number - 1) else {
            throw DecodeError(expected: "the number of a listed transaction", offset: offset)
        }
        return ids[number - 1]
    }
}
