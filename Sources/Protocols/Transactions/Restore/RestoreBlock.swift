/// The entries of one block of a backup, as a restore sends them to a region.
///
/// A block lists every key of its range. All keys and values are in one buffer, like those of a
/// page.
package import Base

package struct RestoreBlock: Hashable, Sendable {
    package struct Entry: Hashable, Sendable {
        package var key: Range<Int>
        /// nil if the key keeps the value that an earlier file has restored.
        package var value: Range<Int>?
        package var expiresAt: WallTime?
    }

    /// In ascending order of their keys.
    package private(set) var entries: [Entry] = []
    package private(set) var arena: Bytes = []

    package init() {}

    package mutating func append(
        key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer?, expiresAt: WallTime?
    ) {
        let start = arena.count
        arena.append(contentsOf: key)
        let middle = arena.count
        if let value { arena.append(contentsOf: value) }
        entries.append(
            Entry(
                key: start..<middle, value: value == nil ? nil : middle..<arena.count,
                expiresAt: expiresAt))
    }

    /// Leaves these keys out, so that the load of the block deletes them.
    package mutating func remove(_ keys: Set<Key>) {
        entries = entries.filter { !keys.contains(key(of: $0)) }
    }

    package func key(of entry: Entry) -> Key { Key(Bytes(arena[entry.key])) }

    package func value(of entry: Entry) -> Bytes? { entry.value.map { Bytes(arena[$0]) } }

    /// Compares bytes of the buffer with other bytes, like `compareBytes`.
    package func compare(_ own: Range<Int>, with other: UnsafeRawBufferPointer) -> Int {
        arena.withUnsafeBytes { compareBytes(UnsafeRawBufferPointer(rebasing: $0[own]), other) }
    }

    /// The number of entries before a key; all entries for nil.
    package func count(before key: Key?) -> Int {
        guard let key else { return entries.count }
        return key.bytes.withUnsafeBytes { key in
            entries.firstIndex { compare($0.key, with: key) >= 0 } ?? entries.count
        }
    }
}

/// A block, and the attempt of the restore that sends it.
package struct RestoreSource: Hashable, Sendable {
    package var block: RestoreBlock
    /// Zero in a dry run, which needs no closed range.
    package var attempt: Timestamp

    package init(_ block: RestoreBlock, attempt: Timestamp) {
        self.block = block
        self.attempt = attempt
    }
}
