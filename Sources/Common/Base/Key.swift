/// Keys and ranges of keys: byte strings in bytewise order.
///
/// A key is not a `String`, because it may contain any bytes, and because two different byte
/// strings can be equal as Swift strings (canonical equivalence).

package typealias Bytes = [UInt8]

package struct Key: Hashable, Sendable, Comparable {
    package var bytes: Bytes

    package init(_ bytes: Bytes) { self.bytes = bytes }

    package init(utf8 string: String) { bytes = Bytes(string.utf8) }

    /// The smallest key. As the start of a range it means "unbounded".
    package static let least = Key([])

    package static func < (a: Key, b: Key) -> Bool { compareBytes(a.bytes, b.bytes) < 0 }

    // An array would compare and hash byte by byte.
    package static func == (a: Key, b: Key) -> Bool {
        a.bytes.count == b.bytes.count && compareBytes(a.bytes, b.bytes) == 0
    }

    package func hash(into hasher: inout Hasher) {
        bytes.withUnsafeBytes {
            $0.count < Hasher.longBytes ? hasher.combine(bytes: $0) : hasher.combine(long: $0)
        }
    }

    /// The smallest key that is greater than this one.
    package var successor: Key {
        var next = Bytes(capacity: bytes.count + 1)
        next.append(contentsOf: bytes)
        next.append(0)
        return Key(next)
    }

    /// The smallest key that is greater than every key with this prefix; nil if all bytes are 0xFF.
    package var prefixSuccessor: Key? {
        guard let last = bytes.lastIndex(where: { $0 != 0xFF }) else { return nil }
        var next = Bytes(bytes[...last])
        next[last] += 1
        return Key(next)
    }
}

/// A half-open range: it contains `start` but not `end`. Without `end` it is unbounded.
package struct KeyRange: Hashable, Sendable {
    package var start: Key
    package var end: Key?

    package init(start: Key = .least, end: Key? = nil) {
        self.start = start
        self.end = end
    }

    package init(prefix: Key) {
        self.init(start: prefix, end: prefix.prefixSuccessor)
    }

    package static let all = KeyRange()
    package static let empty = KeyRange(end: .least)

    package var isEmpty: Bool {
        guard let end else { return false }
        return end <= start
    }

    package func contains(_ key: Key) -> Bool {
        guard key >= start else { return false }
        guard let end else { return true }
        return key < end
    }

    /// Whether both bounds of the other range lie within those of this one.
    package func covers(_ other: KeyRange) -> Bool {
        guard start <= other.start else { return false }
        guard let end else { return true }
        return other.end.map { $0 <= end } ?? false
    }

    package func overlaps(_ other: KeyRange) -> Bool {
        guard !isEmpty, !other.isEmpty else { return false }
        let endsBeforeOther = end.map { $0 <= other.start } ?? false
        let startsAfterOther = other.end.map { $0 <= start } ?? false
        return !endsBeforeOther && !startsAfterOther
    }

    package func intersection(_ other: KeyRange) -> KeyRange {
        let start = max(self.start, other.start)
        switch (end, other.end) {
        case (let a?, let b?): return KeyRange(start: start, end: min(a, b))
        case (let a, let b): return KeyRange(start: start, end: a ?? b)
        }
    }

    /// The keys of this range that a scan in that direction reaches after the other range.
    package func rest(after other: KeyRange, reverse: Bool = false) -> KeyRange {
        if reverse { return intersection(KeyRange(end: other.start)) }
        return other.end.map { intersection(KeyRange(start: $0)) } ?? .empty
    }
}

extension KeyRange {
    package init(only key: Key) { self.init(start: key, end: key.successor) }

    /// The size of its bounds.
    package var byteCount: Int { start.bytes.count + (end?.bytes.count ?? 0) }
}

extension [Key] {
    /// The keys in ascending order, each once. Keys that ascend already cost one comparison each.
    package var ascending: [Key] {
        if indices.dropFirst().allSatisfy({ self[$0 - 1] < self[$0] }) { return self }
        var distinct: [Key] = []
        distinct.reserveCapacity(count)
        for key in sorted() where key != distinct.last { distinct.append(key) }
        return distinct
    }
}
