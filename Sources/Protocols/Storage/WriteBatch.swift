/// An atomic, ordered list of writes.
///
/// All bytes are in one arena, so that a batch of thousands of operations needs only two growing
/// arrays. A batch is a value and can be passed between threads.
package import Base

/// The number and size of the keys in a range, including expired ones. A range deletion becomes a
/// batch of this size, because an engine may have to delete each key.
package struct RangeWeight: Hashable, Sendable {
    /// Size of a deletion without its key: type, family and lengths.
    private static let bytesPerDelete = 8

    package var keys: Int
    package var keyBytes: Int

    package static let none = RangeWeight(keys: 0, keyBytes: 0)

    package var byteCount: Int { keyBytes + keys * Self.bytesPerDelete }

    package init(keys: Int, keyBytes: Int) {
        self.keys = keys
        self.keyBytes = keyBytes
    }
}

package struct WriteBatch: Hashable, Sendable {
    /// The raw values are stored in Raft logs and are frozen.
    package enum Kind: UInt8, Hashable, Sendable {
        case put
        case delete
        /// Deletes `key ..< value`. The value contains the end of the range; an empty end stands
        /// for the end of the family.
        case deleteRange
    }

    package struct Operation: Hashable, Sendable {
        package var kind: Kind
        package var family: ColumnFamily
        package var key: Range<Int>
        package var value: Range<Int>

        package init(kind: Kind, family: ColumnFamily, key: Range<Int>, value: Range<Int>) {
            self.kind = kind
            self.family = family
            self.key = key
            self.value = value
        }
    }

    package private(set) var operations: [Operation] = []
    /// The bytes to which the ranges of the operations refer.
    package private(set) var arena: Bytes = []
    /// The size of the deletions that range deletions become in the engine.
    private var rangeBytes = 0

    package init() {}

    /// Creates a batch whose keys and values are parts of `arena`, for example of an encoded
    /// command.
    package init(operations: [Operation], arena: Bytes) {
        invariant(
            operations.allSatisfy { max($0.key.upperBound, $0.value.upperBound) <= arena.count },
            "an operation's bytes are in the arena")
        self.operations = operations
        self.arena = arena
    }

    package var isEmpty: Bool { operations.isEmpty }
    package var count: Int { operations.count }
    /// Size of the keys and values, of the bytes between them in a decoded batch, and of the keys
    /// that range deletions will delete.
    package var byteCount: Int { arena.count + rangeBytes }

    /// The size of small records that take as long to apply. Placing a record costs more than
    /// copying it, so beyond the first 128 bytes of each only a quarter counts.
    package var applyWeight: Int { min(arena.count, arena.count / 4 + count * 96) + rangeBytes }

    /// The range that a `deleteRange` deletes.
    package func range(of operation: Operation) -> KeyRange {
        KeyRange(
            start: Key(Bytes(arena[operation.key])),
            end: operation.value.isEmpty ? nil : Key(Bytes(arena[operation.value])))
    }

    package mutating func put(_ family: ColumnFamily, _ key: Key, _ value: Bytes) {
        add(.put, family, key.bytes, value)
    }

    /// The same for a key and a value that are encoded in place. Both functions only append.
    package mutating func put(
        _ family: ColumnFamily, key: (inout Bytes) -> Void, value: (inout Bytes) -> Void
    ) {
        add(.put, family, key: key, value: value)
    }

    package mutating func delete(_ family: ColumnFamily, _ key: Key) {
        add(.delete, family, key.bytes, [])
    }

    /// - Parameter weight: the contents of the range, as far as known.
    package mutating func deleteRange(
        _ family: ColumnFamily, _ range: KeyRange, weight: RangeWeight = .none
    ) {
        invariant(!range.isEmpty, "a range to delete is not empty")
        rangeBytes += weight.byteCount
        add(.deleteRange, family, range.start.bytes, range.end?.bytes ?? [])
    }

    package mutating func append(_ other: WriteBatch) {
        let base = arena.count
        arena.append(contentsOf: other.arena)
        rangeBytes += other.rangeBytes
        for operation in other.operations {
            var moved = operation
            moved.key = operation.key.lowerBound + base..<operation.key.upperBound + base
            moved.value = operation.value.lowerBound + base..<operation.value.upperBound + base
            operations.append(moved)
        }
    }

    /// Appends a large batch, and empties it. Only the bytes of this batch are copied.
    package mutating func append(taking other: inout WriteBatch) {
        let otherCount = other.count
        other.append(self)
        self = exchange(&other, with: WriteBatch())
        operations = Array(operations[otherCount...] + operations[..<otherCount])
    }

    /// Appends `other`, with `number`, big-endian, in place of the last eight bytes of each key.
    package mutating func append(_ other: WriteBatch, endingKeysWith number: UInt64) {
        let shift = arena.count - MemoryLayout<UInt64>.size
        append(other)
        arena.withUnsafeMutableBytes { bytes in
            for operation in other.operations {
                let offset = operation.key.upperBound + shift
                bytes.storeBytes(of: number.bigEndian, toByteOffset: offset, as: UInt64.self)
            }
        }
    }

    /// Makes room for that many operations and bytes in all.
    package mutating func reserve(count: Int, byteCount: Int) {
        operations.reserveCapacity(count)
        arena.reserveCapacity(byteCount)
    }

    /// The operations on some of the families.
    package func filter(_ isIncluded: (ColumnFamily) -> Bool) -> WriteBatch {
        WriteBatch(operations: operations.filter { isIncluded($0.family) }, arena: arena)
    }

    private mutating func add(_ kind: Kind, _ family: ColumnFamily, _ key: Bytes, _ value: Bytes) {
        add(
            kind, family, key: { $0.append(contentsOf: key) },
            value: { $0.append(contentsOf: value) })
    }

    @inline(__always)
    private mutating func add(
        _ kind: Kind, _ family: ColumnFamily, key: (inout Bytes) -> Void,
        value: (inout Bytes) -> Void
    ) {
        let start = arena.count
        key(&arena)
        let middle = arena.count
        value(&arena)
        operations.append(
            Operation(
                kind: kind, family: family, key: start..<middle, value: middle..<arena.count))
    }
}
