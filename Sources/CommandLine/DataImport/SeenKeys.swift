/// Counts the different keys of an import, in bounded memory.
///
/// It remembers the first keys by their hashes. Later keys are known to be new as long as the input
/// ascends, as exports and numbered rows do.
package import Base

package struct SeenKeys {
    /// The number of different keys, or an upper bound unless `isExact`.
    package private(set) var count = 0
    package private(set) var isExact = true
    private var hashes = Set<UInt64>()
    /// The hashes that no search has needed yet. An ascending input never needs one.
    private var unsearched: [UInt64] = []
    private let hashesMax: Int
    /// The greatest key by its bytes, and the greatest of the longest keys, as numbers are ordered.
    private(set) var greatest = Bytes()
    private var longest = Bytes()

    /// This many hashes fill a table of 32 MiB.
    package static let hashesDefault = 3_000_000

    package init(hashesMax: Int = hashesDefault) { self.hashesMax = hashesMax }

    /// Returns false for a key that is known to have been inserted before.
    package mutating func insert(_ key: Bytes) -> Bool {
        let hash = Fingerprint(of: key).low
        let isGreatest = greatest.lexicographicallyPrecedes(key)
        let isLongest =
            key.count == longest.count
            ? longest.lexicographicallyPrecedes(key) : key.count > longest.count
        if isGreatest { greatest = key }
        if isLongest { longest = key }
        if !isGreatest, !isLongest {
            hashes.formUnion(unsearched)
            unsearched.removeAll(keepingCapacity: true)
            guard !hashes.contains(hash) else { return false }
            if count > hashesMax { isExact = false }
        }
        if count < hashesMax { unsearched.append(hash) }
        count += 1
        return true
    }
}
