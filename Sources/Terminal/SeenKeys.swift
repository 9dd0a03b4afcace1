/// Finds the rows of an import that replace one of its first rows, in bounded memory.
package import Base

package struct SeenKeys {
    private var hashes = Set<UInt64>()

    /// The rows of a full spreadsheet. Their hashes take 16 MiB.
    private static let countMax = 1 << 20

    package init() {}

    package var isEmpty: Bool { hashes.isEmpty }

    /// Returns false for a key that was inserted before.
    package mutating func insert(_ key: Bytes) -> Bool {
        let hash = Fingerprint(of: key).low
        return hashes.count < Self.countMax ? hashes.insert(hash).inserted : !hashes.contains(hash)
    }
}
