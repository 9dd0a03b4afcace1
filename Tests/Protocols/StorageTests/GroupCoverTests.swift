// A cover loses no group, keeps its bounds, and remains precise for clusters of keys.
import Base
import Storage
import Testing

@Suite struct GroupCoverTests {
    private static func group(_ number: Int, padding: Int = 0) -> Key {
        var bytes = Bytes(repeating: VersionGroup.prefix, count: 1 + padding)
        bytes.appendUInt64(UInt64(number))
        return Key(bytes + [0xF7])
    }

    private static func insert(_ first: Key, through last: Key, into cover: inout GroupCover) {
        first.bytes.withUnsafeBytes { first in
            last.bytes.withUnsafeBytes { cover.insert(first, through: $0) }
        }
    }

    @Test func fewGroupsAreKeptExactly() {
        var cover = GroupCover(capacity: .init(byteCount: 1_000))
        for (first, last) in [(9, 9), (1, 1), (9, 9), (4, 5), (7, 7), (5, 7)] {
            Self.insert(Self.group(first), through: Self.group(last), into: &cover)
        }
        let expected = [(1, 1), (4, 7), (9, 9)].map {
            KeyRange(start: Self.group($0), end: Self.group($1).prefixSuccessor)
        }
        #expect(cover.ranges == expected)
    }

    @Test(arguments: [(4, 10_000, 0), (1_000, 600, 0), (1_000, 600, 4_000)])
    func noGroupIsLostWithinTheCapacity(rangeCount: Int, byteCount: Int, padding: Int) {
        var generator = SeededGenerator(seed: 1)
        var cover = GroupCover(capacity: .init(rangeCount: rangeCount, byteCount: byteCount))
        var groups: [Key] = []
        for _ in 0..<200 {
            let number = Int.random(in: 0..<100_000, using: &generator)
            let last = number + (generator.chance(1, in: 4) ? 300 : 0)
            groups += [number, last].map { Self.group($0, padding: padding) }
            Self.insert(groups[groups.count - 2], through: groups[groups.count - 1], into: &cover)
            let ranges = cover.ranges
            #expect(ranges.count <= rangeCount)
            #expect(cover.byteCount <= byteCount || ranges.count == 1)
            #expect(zip(ranges, ranges.dropFirst()).allSatisfy { $0.end ?? $1.start <= $1.start })
            #expect(groups.allSatisfy { group in ranges.contains { $0.contains(group) } })
        }
    }

    @Test func theKeysBetweenTwoClustersStayOutside() {
        var cover = GroupCover(capacity: .init(byteCount: 1_000))
        for number in (0..<2_000).flatMap({ [$0, $0 + 1 << 30] }) {
            Self.insert(Self.group(number), through: Self.group(number), into: &cover)
        }
        #expect(!cover.ranges.contains { $0.contains(Self.group(1 << 20)) })
    }
}
