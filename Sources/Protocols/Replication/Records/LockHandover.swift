/// The locks of open transactions and their queues, as a leader leaves them to its successor. The
/// record is in the data only during a transfer, a split or a merge. See `records.proto`.
///
/// Programs below level 9 ignore it, and lose the locks as after a failure. Level 9 knows no modes:
/// it reads only the holder that may write a key, and takes its lock as exclusive.
package import Base
internal import Raw
package import Storage
package import Transactions

package struct LockHandover: Hashable, Sendable {
    package struct Waiter: Hashable, Sendable {
        package var id: OpenID
        /// False for an ordinary write, which passes without holding the lock.
        package var isTaker: Bool
        /// The time for which it still waits.
        package var wait: Duration
        package var mode: LockMode

        package init(_ id: OpenID, _ mode: LockMode = .exclusive, isTaker: Bool, wait: Duration) {
            (self.id, self.mode, self.isTaker, self.wait) = (id, mode, isTaker, wait)
        }
    }

    /// An upgrade is a further grant, because the stronger mode begins at a later version.
    package struct Grant: Hashable, Sendable {
        package var id: OpenID
        package var mode: LockMode
        /// The version at which the holder was first told of it; nil until then.
        package var since: Timestamp?

        package init(_ id: OpenID, _ mode: LockMode = .exclusive, since: Timestamp? = nil) {
            (self.id, self.mode, self.since) = (id, mode, since)
        }
    }

    package struct Line: Hashable, Sendable {
        package var key: Key
        /// The oldest first.
        package var grants: [Grant]
        /// In the order of their arrival.
        package var waiters: [Waiter]

        package init(_ key: Key, grants: [Grant] = [], waiters: [Waiter] = []) {
            (self.key, self.grants, self.waiters) = (key, grants, waiters)
        }
    }

    /// Bytes of the record. It is one log entry, and no larger than that of the largest request.
    package static let bytesMax = Limits.bodyBytes
    /// More than the tags, lengths and numbers of a line with one grant.
    private static let framingBytes = 64

    package var lines: [Line]
    package var reservations: [RangeReservation]

    package init(lines: [Line] = [], reservations: [RangeReservation] = []) {
        (self.lines, self.reservations) = (lines, reservations)
    }

    package var isEmpty: Bool { lines.isEmpty && reservations.isEmpty }

    package static func key(of group: GroupID) -> Key {
        group == .first
            ? SystemSpace.key("key-locks") : RegionDescriptor.ownKey("key-locks", of: group)
    }

    /// Each id is written once, before its first use, and then named by its position from 1.
    package var encoded: Bytes {
        var bytes = Bytes(capacity: lines.reduce(0) { $0 + $1.key.bytes.count + Self.framingBytes })
        RecordVersion.append(to: &bytes)
        var numbers: [OpenID: UInt64] = [:]
        func list(_ id: OpenID) {
            guard numbers[id] == nil else { return }
            numbers[id] = UInt64(numbers.count + 1)
            bytes.appendField(2, use: KeyUse(id, .least))
        }
        for line in lines { for grant in line.grants { list(grant.id) } }
        for line in lines { for waiter in line.waiters { list(waiter.id) } }
        for line in lines {
            bytes.appendMessage(3) { bytes in
                bytes.appendField(1, bytes: line.key.bytes)
                let writer = line.grants.first { $0.mode >= .update }
                bytes.appendField(2, varint: writer.flatMap { numbers[$0.id] } ?? 0)
                bytes.appendField(3, optionalVarint: writer?.since?.rawValue)
                for waiter in line.waiters {
                    bytes.appendMessage(4) { bytes in
                        bytes.appendField(1, varint: numbers[waiter.id] ?? 0)
                        bytes.appendField(2, bool: waiter.isTaker)
                        bytes.appendField(3, varint: waiter.wait.wholeNanoseconds)
                        bytes.appendField(4, varint: waiter.mode.rawValue)
                    }
                }
                if let writer, line.grants.count == 1 {
                    return bytes.appendField(6, varint: writer.mode.rawValue)
                }
                for grant in line.grants {
                    bytes.appendMessage(5) { bytes in
                        bytes.appendField(1, varint: numbers[grant.id] ?? 0)
                        bytes.appendField(2, varint: grant.mode.rawValue)
                        bytes.appendField(3, optionalVarint: grant.since?.rawValue)
                    }
                }
            }
        }
        for reservation in reservations { bytes.appendField(4, reservation: reservation) }
        return RawRecord.encode(bytes, expiresAt: nil)
    }

    /// Returns nil if the read has found no record.
    package init?(_ found: Lookup) throws(StorageError) {
        guard case .found(let value) = found else { return nil }
        do throws(DecodeError) {
            try self.init(decoding: value)
        } catch {
            throw .corrupt("the locks that a leader has handed over: \(error)")
        }
    }

    private init(decoding value: Bytes) throws(DecodeError) {
        self.init()
        let plain = try RawRecord.value(of: value, at: WallTime(milliseconds: 0))
        var reader = WireReader(plain?.value ?? [])
        var version = RecordVersion(of: "a handover of locks")
        var ids: [OpenID] = []
        while let field = try reader.next() {
            switch field.number {
            case 1: try version.read(field, &reader)
            case 2: ids.append(try reader.use(field).id)
            case 3: lines.append(try reader.line(field, among: ids))
            case 4: reservations.append(try reader.reservation(field))
            default: try reader.skip(field)
            }
        }
        try version.finish(reader)
    }
}

extension Bytes {
    package mutating func appendField(_ number: UInt32, reservation: RangeReservation) {
        appendMessage(number) { bytes in
            bytes.appendField(1, use: KeyUse(reservation.owner, .least))
            bytes.appendField(2, range: reservation.range)
            bytes.appendField(3, varint: reservation.cutoff.milliseconds)
            bytes.appendField(4, bool: reservation.stopsWrites)
        }
    }
}

extension WireReader {
    package mutating func reservation(_ field: Field) throws(DecodeError) -> RangeReservation {
        var reader = try message(field)
        var owner: OpenID?
        var stopsWrites = false
        var (range, cutoff) = (KeyRange.all, WallTime(milliseconds: 0))
        while let field = try reader.next() {
            switch field.number {
            case 1: owner = try reader.use(field).id
            case 2: range = try reader.range(field)
            case 3: cutoff.milliseconds = try reader.varint(field)
            case 4: stopsWrites = try reader.bool(field)
            default: try reader.skip(field)
            }
        }
        guard let owner, !range.isEmpty else {
            throw DecodeError(expected: "the owner and the keys of a reservation", offset: offset)
        }
        return RangeReservation(range, by: owner, cutoff: cutoff, stopsWrites: stopsWrites)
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
