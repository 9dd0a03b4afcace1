// Long reads share a few places, in the order in which they have asked.
import Base
import Commands
import QueryEngine
import QuerySyntax
import Testing
import Transactions

@Suite struct LongReadsTests {
    @Test func ownersTakeTurns() {
        var reads = LongReads<String>(limit: 1)
        for job in ["a0", "a1", "a2", "a3"] { _ = reads.wait(job, of: 1) }
        for job in ["b1", "b2"] { _ = reads.wait(job, of: 2) }
        #expect((0..<6).map { _ in reads.end() } == ["a1", "b1", "a2", "b2", "a3", nil])
    }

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

    /// The steps of queries run on threads with a low priority, but writers wait for a condition.
    @Test func w9AConditionIsNoStepOfAQuery() throws {
        var text = QueryText()
        try text.add(condition: Bytes("_key.ge.a".utf8))
        text.selection = []
        let (query, wall) = (try Query(text), WallTime(milliseconds: 0))
        let step = QueryStep(.evaluate(query, .elements, limit: 1), over: .all)
        #expect(EngineRead.atVersion(Transaction(then: [.query(step)]), .zero).isQueryStep)
        for limit in [nil, 1] {
            let write = RowsWrite(MatchingRows(in: .all, matching: query), limit: limit)
            let read = EngineRead.decide(Transaction(then: [.changeRows(write)]), wall)
            #expect(!read.isQueryStep && !read.isCount)
        }
    }
}
