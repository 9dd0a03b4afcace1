// Long reads share a few places, in the order in which they have asked.
import Commands
import Testing

@Suite struct LongReadsTests {
    @Test func placesArePassedOnInOrder() {
        var reads = LongReads<String>(limit: 2)
        #expect([reads.begin(), reads.begin(), reads.begin()] == [true, true, false])
        #expect(["a", "b", "c"].map { reads.wait($0) } == [nil, nil, nil])
        #expect(reads.withdraw { $0 == "b" } == "b")
        #expect([reads.end(), reads.end(), reads.end()] == ["a", "c", nil])
        // The place has become free between the stop of the read and its call.
        #expect(reads.wait("d") == "d")
        #expect(reads.begin() == false)
    }
}
