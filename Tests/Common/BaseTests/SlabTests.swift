// A slab is a value, and a stale handle reaches nothing.
import Base
import Testing

@Suite struct SlabTests {
    @Test func aCopyKeepsItsItemsWhileTheOriginalChangesAndGrows() {
        var slab = Slab<[Int]>()
        let first = slab.insert([0])
        let copy = slab
        slab[first]?.append(1)
        let handles = (2..<40).map { slab.insert([$0]) }
        #expect(copy.handles == [first] && copy[first] == [0] && copy[handles[0]] == nil)
        #expect(slab.handles.flatMap { slab[$0] ?? [] } == Array(0..<40))
    }

    @Test func aStaleHandleChangesNothing() {
        var slab = Slab<[Int]>()
        let stale = slab.insert([0])
        slab.remove(stale)
        let next = slab.insert([1])
        slab[stale]?.append(2)
        let removed = slab.remove(stale)
        #expect(removed == nil && slab[stale] == nil && slab[next] == [1] && slab.count == 1)
    }
}
