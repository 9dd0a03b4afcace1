// The tree finds the same ranges as a search through all of them.
import Base
import Node
import Testing
import Transactions

@Suite struct RangeTreeTests {
    @Test(arguments: 0..<10 as Range<UInt64>)
    func searchesEqualThoseOfAList(seed: UInt64) {
        var generator = SeededGenerator(seed: seed)
        func draw() -> KeyRange {
            let start = UInt8.random(in: 0..<40, using: &generator)
            let length = UInt8.random(in: 0..<25, using: &generator)
            return KeyRange(
                start: Key([start]), end: length == 0 ? nil : Key([start + 1 + length / 5]))
        }
        var tree = RangeTree()
        var all: Set<KeyRange> = []
        for _ in 0..<200 {
            let bounds = draw()
            tree.insert((0...seed).map { _ in draw() }.filter { all.insert($0).inserted })
            if Bool.random(using: &generator) {
                let gone = Array(tree.ranges(overlapping: draw()).prefix(2 * Int(seed) + 1))
                all.subtract(gone)
                tree.remove(gone.reversed())
            }
            let overlapping = all.filter(bounds.overlaps)
            #expect(Set(tree.ranges(overlapping: bounds)) == overlapping)
            let hull = overlapping.reduce(nil) { (hull: KeyRange?, range) in range.hull(with: hull)
            }
            #expect(tree.hull(within: bounds) == hull?.intersection(bounds))
            let keys = (0...seed).map { _ in draw().start }.sorted()
            var containing: Set<KeyRange> = []
            tree.forEach(containing: keys) { range, span in
                containing.insert(range)
                #expect(Array(keys[span]) == keys.filter { range.contains($0) })
            }
            #expect(containing == all.filter { range in keys.contains { range.contains($0) } })
        }
    }
}
