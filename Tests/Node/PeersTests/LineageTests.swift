/// Which directories of a store its witnesses accept, and when a start may take part.
import Base
import Peers
import Replication
import Testing

@Suite struct LineageTests {
    private let store = StoreID(2)

    private func started(_ record: LineageRecord, id: UInt64, at position: UInt64) -> LineageRecord
    {
        var record = record
        record.begin(id: id, at: position, isMoved: false)
        record.pass()
        return record
    }

    private func witness(of record: LineageRecord, at position: UInt64) throws -> LineageRecord {
        var witness = LineageRecord(cluster: "c")
        witness.note(try #require(record.own.mark(at: position)), of: store)
        return try LineageRecord(decoding: witness.encoded)
    }

    @Test func onlyDescendantsOfWhatWasSeenAreAccepted() throws {
        let first = started(LineageRecord(cluster: "c"), id: 1, at: 0)
        let second = started(first, id: 2, at: 10)
        let witness = try witness(of: second, at: 20)
        #expect(witness.accepts(second.own, of: store))
        #expect(witness.accepts(started(second, id: 3, at: 20).own, of: store))
        #expect(witness.accepts(Lineage(), of: store), "an earlier program")
        #expect(!witness.accepts(first.own, of: store))
        #expect(!witness.accepts(started(first, id: 3, at: 99).own, of: store), "a sibling")
        #expect(!witness.accepts(started(second, id: 3, at: 19).own, of: store), "a live copy")
    }

    @Test func aCopyStaysRefusedHoweverOftenItStarts() throws {
        var copy = started(LineageRecord(cluster: "c"), id: 1, at: 0)
        let witness = try witness(of: copy, at: 20)
        for attempt in 0..<UInt64(2 * Limits.startsRemembered) {
            copy.begin(id: 2 + attempt, at: 19 + attempt, isMoved: attempt == 0)
            copy = try LineageRecord(decoding: copy.encoded)
            #expect(copy.isMoved && !witness.accepts(copy.own, of: store))
        }
    }

    @Test(arguments: [false, true]) func onlyAMovedDirectoryWaitsForAll(isMoved: Bool) {
        var probation = Probation(asking: [StoreID(1), store], isMoved: isMoved)
        probation.take(.accepted, from: StoreID(1), at: .origin)
        #expect(probation.state == .asking)
        probation.take(.unreachable, from: store, at: .origin)
        #expect(probation.state == (isMoved ? .waiting(for: [store]) : .passed))
        probation.take(.accepted, from: store, at: .origin)
        #expect(probation.state == .passed)
    }

    @Test func aRemovedStoreIsNotAwaited() throws {
        var probation = Probation(asking: [store], isMoved: true)
        probation.take(.unreachable, from: store, at: .origin)
        var hello = Samples.hello
        hello.awaited = probation.awaited
        var welcome = PeerWelcome(incarnation: 1, wall: hello.wall, level: .current)
        welcome.removed = try PeerHello(decoding: hello.encoded).awaited
        #expect(try PeerWelcome(decoding: welcome.encoded).removed == [store])
        probation.take(.removed, from: store, at: .origin)
        probation.take(.unreachable, from: store, at: .origin)
        #expect(probation.state == .passed)
    }

    @Test func anotherProcessHasTimeToEnd() {
        var probation = Probation(asking: [store], isMoved: false)
        probation.take(.occupied, from: store, at: .origin)
        #expect(probation.state == .occupied)
        var restarted = probation
        restarted.take(.accepted, from: store, at: .origin + Limits.peerSilence)
        #expect(restarted.state == .passed)
        probation.take(.occupied, from: store, at: .origin + Limits.duplicateWait)
        #expect(probation.state == .duplicate)
    }
}
