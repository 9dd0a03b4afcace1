/// A 128-bit hash of a value, the same on every node and in every release: MurmurHash3_x64_128
/// (Austin Appleby, public domain) with seed 0.
///
/// It is the entity tag in the raw space and distinguishes the versions of a value. An attacker can
/// construct two values with the same hash, so compare-and-swap compares the values themselves. The
/// function is frozen, because clients keep entity tags across upgrades.
package struct Fingerprint: Hashable, Sendable {
    package var high: UInt64
    package var low: UInt64

    package init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }

    // Hot path: computed for every raw GET; a few tens of nanoseconds for a small value.
    package init(of value: UnsafeRawBufferPointer) {
        let c1: UInt64 = 0x87C3_7B91_1142_53D5
        let c2: UInt64 = 0x4CF5_AD43_2745_937F
        func rotated(_ x: UInt64, by k: UInt64) -> UInt64 { (x << k) | (x >> (64 - k)) }
        func finished(_ k: UInt64) -> UInt64 {
            var k = k
            k ^= k >> 33
            k &*= 0xFF51_AFD7_ED55_8CCD
            k ^= k >> 33
            k &*= 0xC4CE_B9FE_1A85_EC53
            return k ^ (k >> 33)
        }
        var h1: UInt64 = 0
        var h2: UInt64 = 0
        let blocks = value.count / 16
        var rest = value.baseAddress
        for _ in 0..<blocks {
            guard let block = rest else { break }
            let word1 = block.loadUnaligned(as: UInt64.self)
            let word2 = block.loadUnaligned(fromByteOffset: 8, as: UInt64.self)
            rest = block + 16
            h1 ^= rotated(UInt64(littleEndian: word1) &* c1, by: 31) &* c2
            h1 = (rotated(h1, by: 27) &+ h2) &* 5 &+ 0x52DC_E729
            h2 ^= rotated(UInt64(littleEndian: word2) &* c2, by: 33) &* c1
            h2 = (rotated(h2, by: 31) &+ h1) &* 5 &+ 0x3849_5AB5
        }
        var k1: UInt64 = 0
        var k2: UInt64 = 0
        for (index, byte) in value[(blocks * 16)...].enumerated() {
            if index < 8 {
                k1 |= UInt64(byte) << UInt64(index * 8)
            } else {
                k2 |= UInt64(byte) << UInt64((index - 8) * 8)
            }
        }
        h2 ^= rotated(k2 &* c2, by: 33) &* c1
        h1 ^= rotated(k1 &* c1, by: 31) &* c2
        h1 ^= UInt64(value.count)
        h2 ^= UInt64(value.count)
        h1 = h1 &+ h2
        h2 = h2 &+ h1
        h1 = finished(h1)
        h2 = finished(h2)
        h1 = h1 &+ h2
        h2 = h2 &+ h1
        high = h1
        low = h2
    }

    package init(of value: Bytes) {
        self = value.withUnsafeBytes { Fingerprint(of: $0) }
    }
}
