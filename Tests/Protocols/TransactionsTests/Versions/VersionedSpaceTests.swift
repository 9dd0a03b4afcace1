// The formats of stored versions: their order, their bytes, and what is refused.
import Base
import Testing
import Transactions

@Suite struct VersionedSpaceTests {
    private let keys = [
        "", "\0", "\0\0", "a", "a\0", "a\0\0\0\0\0\0\0", "a\0\0\0\0\0\0\0\0", "ab", "abcdefgh",
        "abcdefgh\0", "abcdefghi", "b", "\u{7F}", "ö",
    ].map { Key(utf8: $0) }

    @Test func versionsStandInTheOrderOfTheirKeysAndTheNewestFirst() {
        let versions = [
            Timestamp.newest, Timestamp(rawValue: 1 << 40), Timestamp(rawValue: 7), .zero,
        ]
        let stored = keys.sorted().flatMap { key in
            versions.map { VersionedSpace.key(key, at: $0) }
        }
        #expect(stored == stored.sorted())
        #expect(Set(stored).count == stored.count)
    }

    @Test func aRangeHasTheVersionsOfItsKeysOnly() {
        for start in keys {
            for end in keys + [nil] {
                let range = KeyRange(start: start, end: end)
                let stored = VersionedSpace.range(range)
                for key in keys {
                    for version in [Timestamp.newest, .zero] {
                        let isIn = stored.contains(VersionedSpace.key(key, at: version))
                        #expect(isIn == range.contains(key), "\(key) in \(range)")
                    }
                }
            }
        }
    }

    @Test func theFormatIsFrozen() {
        let key = VersionedSpace.key(Key(utf8: "users/42x"), at: Timestamp(rawValue: 0x0102))
        let group = Bytes("users/42".utf8) + [0xFF]
        let rest: Bytes = [0x78, 0, 0, 0, 0, 0, 0, 0, 0xF8]
        #expect(
            key.bytes == [0x74] + group + rest + [255, 255, 255, 255, 255, 255, 0xFE, 0xFD])
        #expect(VersionRecord.encode([1, 2], expiresAt: nil) == [1, 2, 0, 0])
        let expiring = VersionRecord.encode([1], expiresAt: WallTime(milliseconds: 258))
        #expect(expiring == [1, 0, 0, 0, 0, 0, 0, 1, 2, 1, 0])
        #expect(VersionRecord.deletion == [2, 0])
    }

    @Test func aTimestampIsMillisecondsAndACounter() {
        for milliseconds in [1_766_268_000_000, 1_766_268_000_001] as [UInt64] {
            let wall = WallTime(milliseconds: milliseconds)
            #expect(Timestamp(wall).rawValue == milliseconds << 18)
            #expect(Timestamp(wall).wall == wall)
            #expect(Timestamp.last(of: wall).wall == wall)
            #expect(Timestamp.last(of: wall).rawValue + 1 == (milliseconds + 1) << 18)
        }
        #expect(Timestamp(WallTime(milliseconds: .max)).wall.milliseconds == UInt64.max >> 18)
    }
}
