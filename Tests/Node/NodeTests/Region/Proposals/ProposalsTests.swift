// The next batch and the entries in flight, by themselves.
import Base
import Node
import Raft
import Storage
import Testing

@Suite struct ProposalsTests {
    private var proposals = Proposals()

    private mutating func add(_ write: UInt64) {
        proposals.put(Part.key("k"), [1, 2, 3])
        proposals.join(Part.write(write), at: .origin)
    }

    private mutating func propose(_ writes: UInt64...) -> ProposalID {
        for write in writes { add(write) }
        return proposals.propose(time: nil, at: .origin).id
    }

    @Test mutating func theWritesOfABatchAreAnsweredWithOneEntry() {
        add(1)
        add(2)
        let (number, byteCount) = (proposals.nextEntry, proposals.nextByteCount)
        let (id, entry, batch) = proposals.propose(time: nil, at: .origin)
        #expect(entry.number == number && batch.count == 2)
        #expect(!proposals.hasNext && proposals.bytesInFlight == byteCount)
        #expect(proposals.settle(id, at: 7)?.entry.writes == [Part.write(1), Part.write(2)])
        #expect(proposals.bytesInFlight == 0)
        #expect(proposals.settle(id, at: 7)?.entry.number == nil, "an entry is settled once")
    }

    @Test mutating func aBatchWaitsUntilItIsAsLargeAsWhatIsInFlight() {
        add(1)
        #expect(!proposals.waitsForMore, "a lone write never waits")
        _ = propose(2)
        add(3)
        #expect(proposals.waitsForMore)
        add(4)
        #expect(!proposals.waitsForMore)
    }

    @Test mutating func aRefusedEntryDoesNotSettleTheOnesBeforeIt() {
        let (first, second) = (propose(1), propose(2))
        _ = proposals.settle(second, at: 0)
        #expect(proposals.settledThrough == 0)
        _ = proposals.settle(first, at: 5)
        #expect(proposals.settledThrough == 2)
    }

    @Test mutating func aDiscardedBatchTakesNoNumber() {
        add(1)
        #expect(proposals.discardNext() == [Part.write(1)])
        #expect(!proposals.hasNext && proposals.nextEntry == 1)
    }

    /// It waits for the time record, which is added last.
    @Test mutating func aWriteWithoutChangesNeedsAnEntry() {
        proposals.join(Part.write(1), at: .origin)
        #expect(proposals.hasNext)
    }

    @Test mutating func anEntryLearnsWhenItWasCommitted() {
        let (first, second) = (propose(1), propose(2))
        proposals.noteCommitted(through: 5, at: Part.instant(10))
        proposals.noteCommitted(through: 6, at: Part.instant(20))
        #expect(proposals.settle(first, at: 5)?.committedAt == Part.instant(10))
        #expect(proposals.settle(second, at: 6)?.committedAt == Part.instant(20))
    }
}
