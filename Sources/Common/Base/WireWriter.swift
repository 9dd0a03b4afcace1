/// Writes the Protocol Buffers wire format, field by field, at the end of an array of bytes; the
/// counterpart of `WireReader`.
///
/// As in proto3, the number 0 and empty bytes are not written. A record therefore has a single form
/// if its fields are written in the order of their numbers, and tests compare it with fixed bytes.
/// An empty nested message is written, because its presence has a meaning.

extension Bytes {
    package mutating func appendTag(_ number: UInt32, _ type: WireReader.WireType) {
        appendVarint(UInt64(number) << 3 | UInt64(type.rawValue))
    }

    package mutating func appendField(_ number: UInt32, varint value: UInt64) {
        guard value != 0 else { return }
        appendTag(number, .varint)
        appendVarint(value)
    }

    /// Writes an `optional` field of proto3: any number, also 0, but not nil.
    package mutating func appendField(_ number: UInt32, optionalVarint value: UInt64?) {
        guard let value else { return }
        appendTag(number, .varint)
        appendVarint(value)
    }

    /// proto3's `sint64`.
    package mutating func appendField(_ number: UInt32, zigzag value: Int64) {
        appendField(number, varint: UInt64(bitPattern: value << 1 ^ value >> 63))
    }

    package mutating func appendField(_ number: UInt32, bool value: Bool) {
        appendField(number, varint: value ? 1 : 0)
    }

    package mutating func appendField(_ number: UInt32, fixed64 value: UInt64) {
        guard value != 0 else { return }
        appendTag(number, .fixed64)
        Swift.withUnsafeBytes(of: value.littleEndian) { append(contentsOf: $0) }
    }

    package mutating func appendField(_ number: UInt32, bytes: Bytes) {
        guard !bytes.isEmpty else { return }
        appendHeader(number, byteCount: bytes.count)
        append(contentsOf: bytes)
    }

    package mutating func appendField(_ number: UInt32, packed list: some Collection<UInt64>) {
        guard !list.isEmpty else { return }
        appendHeader(number, byteCount: list.reduce(0) { $0 + Self.varintByteCount($1) })
        for value in list { appendVarint(value) }
    }

    /// Writes the tag and the length of a field of bytes or of a nested message.
    package mutating func appendHeader(_ number: UInt32, byteCount: Int) {
        appendTag(number, .bytes)
        appendVarint(UInt64(byteCount))
    }

    /// Writes a nested message of unknown length. A long one is moved once when its length is
    /// known.
    package mutating func appendMessage(_ number: UInt32, _ write: (inout Bytes) -> Void) {
        appendTag(number, .bytes)
        append(0)
        let start = count
        write(&self)
        guard count - start < 0x80 else { return setLength(ofMessageAt: start, room: 1) }
        self[start - 1] = UInt8(count - start)
    }

    /// Appends a nested message of at least `leastBytes`. The message is moved only if its length
    /// needs a longer varint than `leastBytes` does.
    package mutating func appendMessage(
        _ number: UInt32, leastBytes: Int, _ write: (inout Bytes) -> Void
    ) {
        appendHeader(number, byteCount: leastBytes)
        let start = count
        write(&self)
        invariant(count - start >= leastBytes, "a message has its least size")
        setLength(ofMessageAt: start, room: Self.varintByteCount(UInt64(leastBytes)))
    }

    /// - Parameter room: the bytes before the message that were left for its length.
    private mutating func setLength(ofMessageAt start: Int, room: Int) {
        var rest = UInt64(count - start)
        let more = Self.varintByteCount(rest) - room
        if more > 0 { insert(contentsOf: repeatElement(0, count: more), at: start) }
        let last = start + more - 1
        for place in start - room..<last {
            self[place] = UInt8(truncatingIfNeeded: rest) | 0x80
            rest >>= 7
        }
        self[last] = UInt8(rest)
    }

    /// The size of a varint.
    package static func varintByteCount(_ value: UInt64) -> Int {
        (70 - (value | 1).leadingZeroBitCount) / 7
    }

    /// The size of a field of bytes with its tag and length, for a field number below 16.
    package static func fieldByteCount(_ byteCount: Int) -> Int {
        1 + varintByteCount(UInt64(byteCount)) + byteCount
    }
}
