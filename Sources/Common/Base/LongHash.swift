/// Hashes long keys for sets and dictionaries, many times as fast as `Hasher` alone.
///
/// A lock passes through a dozen tables, so thousands of long keys kept an event loop busy. A hash
/// of only some bytes would let a client send keys that all collide. This is NH (Black et al.,
/// UMAC, 1999) with 64-bit words: without the secret, no two blocks are likely to collide.

extension Hasher {
    /// Below this size the products save little.
    static let longBytes = 128
    private static let blockBytes = 1 << 10
    private static let pairBytes = 16

    /// It differs between processes, like the seed of every `Hasher`.
    private static let secret: [UInt64] = (0..<blockBytes / 8).map {
        UInt64(truncatingIfNeeded: $0.hashValue)
    }

    @inline(never)
    mutating func combine(long bytes: UnsafeRawBufferPointer) {
        let end = bytes.count - bytes.count % Self.pairBytes
        combine(bytes.count)
        Self.secret.withUnsafeBufferPointer { secret in
            for start in stride(from: 0, to: end, by: Self.blockBytes) {
                var sum: UInt128 = 0
                for pair in 0..<min(Self.blockBytes, end - start) / Self.pairBytes {
                    let (left, right) = bytes.loadUnaligned(
                        fromByteOffset: start &+ pair &* Self.pairBytes, as: (UInt64, UInt64).self)
                    sum &+=
                        UInt128(left &+ secret[2 &* pair])
                        &* UInt128(right &+ secret[2 &* pair &+ 1])
                }
                combine(sum)
            }
        }
        combine(bytes: UnsafeRawBufferPointer(rebasing: bytes[end...]))
    }
}
