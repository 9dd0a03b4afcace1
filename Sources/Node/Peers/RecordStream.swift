/// Frames records on a byte stream: each record follows its length, which has four bytes in
/// little-endian order.
///
/// The length is checked before memory is reserved, so that four bytes of an unknown sender cannot
/// reserve gigabytes.
package import Base

package struct RecordReader: Sendable {
    /// Bytes from which a record gets a buffer of its own, so that it is not copied as it grows.
    private static let largeBytes = 1 << 20

    /// Maximum size of a record.
    package var limit: Int
    private var bytes: Bytes = []
    private var start = 0

    package init(limit: Int = Limits.peerRecordBytes) { self.limit = limit }

    package mutating func append(_ more: Bytes) {
        if start == bytes.count {
            bytes = more
            start = 0
        } else {
            bytes.append(contentsOf: more)
        }
    }

    /// The next record, without copying it; nil until it is complete. The caller has to release a
    /// small one before the next `append`, which would otherwise copy the buffer.
    package mutating func next() throws(DecodeError) -> WireReader? {
        guard bytes.count - start >= 4 else { return nil }
        let length = (0..<4).reduce(0) { $0 | Int(bytes[start + $1]) << (8 * $1) }
        guard length <= limit else {
            throw DecodeError(expected: "a record of at most \(limit) bytes", offset: start)
        }
        guard bytes.count - start - 4 >= length else {
            drop()
            if bytes.count >= Self.largeBytes { bytes.reserveCapacity(length + Self.largeBytes) }
            return nil
        }
        start += 4 + length
        defer { if length >= Self.largeBytes { (bytes, start) = (Bytes(bytes[start...]), 0) } }
        return WireReader(bytes, in: start - length..<start)
    }

    /// Removes the records that were read before more bytes are appended.
    private mutating func drop() {
        guard start > 0 else { return }
        bytes.removeFirst(start)
        start = 0
    }
}

extension Bytes {
    /// Size of the length before each record.
    package static let recordPrefixBytes = 4

    package mutating func appendRecord(_ write: (inout Bytes) -> Void) {
        let start = count
        append(contentsOf: [0, 0, 0, 0])
        write(&self)
        let length = count - start - 4
        invariant(length <= Limits.peerRecordBytes, "what is sent is what may be received")
        for place in 0..<4 {
            self[start + place] = UInt8(truncatingIfNeeded: length >> (8 * place))
        }
    }

    package static func record(_ bytes: Bytes) -> Bytes {
        var framed = Bytes()
        framed.reserveCapacity(bytes.count + recordPrefixBytes)
        framed.appendRecord { $0.append(contentsOf: bytes) }
        return framed
    }
}
