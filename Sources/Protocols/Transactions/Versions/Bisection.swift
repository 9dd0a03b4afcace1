/// Finds the border between the keys that have a property and the later ones that lack it.
///
/// It halves the range, and moves each bound to a key that exists. So it needs a few dozen seeks,
/// however large the range is. It may wait for the disk.
package import Base
package import Storage

package enum Bisection {
    /// Each round at least halves the key range; keys that need more get a later border.
    private static let roundsMax = 64

    /// Returns the stored form of the first user key that is not `isLow`, but neither the first key
    /// of the range nor one beyond it; nil if the range has less than two keys.
    package static func border(
        in all: KeyRange, of view: any EngineView, isLow: (Key) throws(StorageError) -> Bool
    ) throws(StorageError) -> Key? {
        guard var low = try firstKey(of: all, in: view),
            var high = try firstKey(of: all, reverse: true, in: view), low < high
        else { return nil }
        // The keys `low` and `high` exist, and the result is above `low` and at most `high`.
        for _ in 0..<roundsMax {
            let middle = midpoint(low, high)
            let upper = KeyRange(start: max(middle, next(after: low)), end: high)
            let lower = KeyRange(start: next(after: low), end: min(middle, high))
            let found = try firstKey(of: upper, in: view)
            guard let key = found == nil ? try firstKey(of: lower, reverse: true, in: view) : found
            else { break }
            if try isLow(key) { low = key } else { high = key }
        }
        return high
    }

    /// The least stored key of the following user keys.
    private static func next(after border: Key) -> Key {
        border.bytes.first == VersionedSpace.prefix
            ? border.prefixSuccessor ?? border : border.successor
    }

    private static func firstKey(
        of range: KeyRange, reverse: Bool = false, in view: any EngineView
    ) throws(StorageError) -> Key? {
        guard !range.isEmpty else { return nil }
        var found: Key?
        _ = try view.scan(.raw, range, reverse: reverse, tier: .disk) { key, _ in
            // The few records of the cluster lie between the two key spaces.
            guard key.first != SystemSpace.prefix else { return .more }
            found = Key(Bytes(VersionGroup.shared(by: key)))
            return .stop
        }
        return found
    }

    /// The average of two keys, by the eight bytes after their common prefix.
    private static func midpoint(_ low: Key, _ high: Key) -> Key {
        let common = zip(low.bytes, high.bytes).prefix { $0 == $1 }.count
        func number(_ key: Key) -> UInt64 {
            (common..<common + 8).reduce(0) { sum, index in
                sum << 8 | UInt64(index < key.bytes.count ? key.bytes[index] : 0)
            }
        }
        var bytes = Bytes(low.bytes.prefix(common))
        bytes.appendUInt64(number(low) / 2 + number(high) / 2)
        return Key(bytes)
    }
}
