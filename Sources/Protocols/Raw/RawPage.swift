/// One page of a scan. All keys and values are in one buffer: a page of a thousand entries needs
/// two arrays and not two thousand small ones. This applies here, between cores and between nodes.
package import Base

package struct RawPage: Hashable, Sendable {
    package struct Entry: Hashable, Sendable {
        package var key: Range<Int>
        package var value: Range<Int>
        package var expiresAt: WallTime?
    }

    package private(set) var entries: [Entry] = []
    package private(set) var commonPrefixes: [Key] = []
    package private(set) var arena: Bytes = []
    /// The rest of the range; nil if the scan has reached its end.
    package var rest: KeyRange?
    private var prefixBytes = 0

    package init() {}

    /// The number of entries and common prefixes, which share one limit.
    package var count: Int { entries.count + commonPrefixes.count }
    /// The size of everything that is sent.
    package var byteCount: Int {
        arena.count + prefixBytes + count * Limits.bytesPerPageEntry + (rest?.byteCount ?? 0)
    }

    /// Whether the page takes an entry or a common prefix of that size. It always takes one.
    package func hasRoom(for byteCount: Int, limit: Int = Limits.bytesPerPage) -> Bool {
        count == 0 || arena.count + prefixBytes + byteCount <= limit
    }

    package mutating func append(
        key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, expiresAt: WallTime?
    ) {
        let start = arena.count
        arena.append(contentsOf: key)
        let middle = arena.count
        arena.append(contentsOf: value)
        entries.append(
            Entry(key: start..<middle, value: middle..<arena.count, expiresAt: expiresAt))
    }

    package mutating func append(commonPrefix: Key) {
        commonPrefixes.append(commonPrefix)
        prefixBytes += commonPrefix.bytes.count
    }
}
