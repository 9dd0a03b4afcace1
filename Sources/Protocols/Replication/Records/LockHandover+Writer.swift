/// Encodes a `LockHandover` line by line, so that a large one can take several turns.
internal import Base
internal import Raw
package import Storage
package import Transactions

extension LockHandover {
    package struct Writer: Sendable {
        /// Room for the small records that join the handover in its entry, so that they cause no
        /// copy.
        private static let spareBytes = 64 << 10

        private(set) var bytes: Bytes
        /// Each id is written once, before its first use, and then named by its position from 1.
        private var numbers: [OpenID: UInt64] = [:]
        package private(set) var isEmpty = true

        package init(capacity: Int) {
            bytes = Bytes(capacity: capacity == 0 ? 0 : capacity + Self.spareBytes)
            RecordVersion.append(to: &bytes)
        }

        package var byteCount: Int { bytes.count }

        package mutating func append(_ reservation: RangeReservation) {
            isEmpty = false
            bytes.appendField(4, reservation: reservation)
        }

        /// Returns the put of the record, which takes over the memory.
        package mutating func finish(for group: GroupID) -> WriteBatch {
            bytes += RawRecord.encode([], expiresAt: nil)
            let border = bytes.count
            bytes += key(of: group).bytes
            let put = WriteBatch.Operation(
                kind: .put, family: .raw, key: border..<bytes.count, value: 0..<border)
            return WriteBatch(operations: [put], arena: exchange(&bytes, with: []))
        }

        mutating func list(_ id: OpenID) {
            guard numbers[id] == nil else { return }
            numbers[id] = UInt64(numbers.count + 1)
            bytes.appendField(2, use: KeyUse(id, .least))
        }

        package mutating func append(_ line: Line) {
            isEmpty = false
            for grant in line.grants { list(grant.id) }
            for waiter in line.waiters { list(waiter.id) }
            bytes.appendMessage(3) { [numbers] bytes in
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
    }
}

// Upper bounds of what the `Writer` appends. The numbers are the largest tags, lengths and varints.

extension LockHandover.Line {
    /// The bytes for each holder and each waiter, also if the line is written without the others.
    package var bytesPerID: Int { key.bytes.count + (grants.count + waiters.count > 1 ? 44 : 29) }
}

extension OpenID {
    package var bytesInHandover: Int { anchor.bytes.count + name.count + 10 }
}

extension RangeReservation {
    package var bytesInHandover: Int { owner.bytesInHandover + range.byteCount + 25 }
}
