/// A Bloom filter of the keys of a large `KeySet`, with their hashes.
///
/// Two sets with filters are compared without a look at their keys, unless a hash matches. History
/// without it: (1) 1,000 transactions of 1,000 scattered keys wait for the disk, (2) a bulk commit
/// arrives, (3) one step compares 14 million pairs of keys.
internal import Base

final class KeyFilter: Sendable {
    /// Number of keys up to which binary searches cost less than building a filter.
    static let keysSearched = 16

    /// In the order of the keys.
    private let hashes: [UInt64]
    /// A power of two, and at least one for each key. About one in 500 absent keys then matches.
    private let words: [UInt64]

    init(_ keys: [Key]) {
        let hashes = keys.map(Self.hash)
        let wordCount = 1 << (Int.bitWidth - max(0, keys.count - 1).leadingZeroBitCount)
        var words = [UInt64](repeating: 0, count: wordCount)
        for hash in hashes { words[Self.place(of: hash, among: wordCount)] |= Self.bits(of: hash) }
        (self.hashes, self.words) = (hashes, words)
    }

    func mayContain(_ key: Key) -> Bool { mayContain(hash: Self.hash(of: key)) }

    /// - Parameter isShared: decides on a key of `other` that matches, which it gets as an index.
    func sharesKey(with other: KeyFilter, where isShared: (Int) -> Bool) -> Bool {
        for (index, hash) in other.hashes.enumerated() where mayContain(hash: hash) {
            if isShared(index) { return true }
        }
        return false
    }

    private func mayContain(hash: UInt64) -> Bool {
        Self.bits(of: hash) & ~words[Self.place(of: hash, among: words.count)] == 0
    }

    private static func hash(of key: Key) -> UInt64 { Fingerprint(of: key.bytes).low }

    private static func place(of hash: UInt64, among count: Int) -> Int {
        Int(truncatingIfNeeded: hash) & (count - 1)
    }

    /// Two bits of a word. `&<<` uses the lowest six bits of its distance.
    private static func bits(of hash: UInt64) -> UInt64 {
        let one: UInt64 = 1
        return one &<< (hash >> 52) | one &<< (hash >> 58)
    }
}
