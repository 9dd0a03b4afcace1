// The keys that a region serves before, during and after a split, and the request for one.
import Base
import Commands
import Node
import Raw
import Replication
import Testing

@Suite struct RegionRangeTests {
    private static let border = KeySpace.raw.border(at: Part.key("m"))
    private static let split = RegionSplit(of: .whole, border: border, child: GroupID(2))
    private var range = RegionRange(.whole)

    @Test mutating func onlyTheChildsKeysAreRefusedWhileTheSplitIsInTheLog() {
        range.beginSplit(Self.split)
        #expect(range.refusal(ofWrite: Part.put("a")) == .rangeChanging)
        #expect(range.refusal(ofWrite: Part.put("z")) == nil)
        #expect(range.outcomes(ofReads: [.raw(.get(Part.key("a")))]) == nil)
        range.endSplit()
        #expect(range.refusal(ofWrite: Part.put("a")) == nil, "the entry was refused")
    }

    @Test mutating func aCommandThatWaitedDuringTheSplitLearnsTheNewRoute() {
        range.adopt(Self.split.parent)
        let stale = Refusal.staleRoute([Self.split.parent])
        #expect(range.refusal(ofWrite: Part.put("a")) == stale)
        let reads = ["z", "a"].map { Command.raw(.get(Part.key($0))) }
        #expect(range.outcomes(ofReads: reads) == [.refused(stale), .refused(stale)])
    }

    @Test mutating func anOldRouteIsAcceptedForTheKeysThatAreLeft() {
        #expect(!range.accepts(Part.put("z"), by: Self.split.parent.route))
        range.adopt(Self.split.parent)
        #expect(
            range.accepts(Part.put("z"), by: .first) && !range.accepts(Part.put("a"), by: .first))
    }

    @Test mutating func versionedKeysAreSharedFromTheProposalOn() {
        #expect(!range.sharesVersionedKeys)
        let border = KeySpace.versioned.border(at: Part.key("m"))
        range.beginSplit(RegionSplit(of: .whole, border: border, child: GroupID(2)))
        #expect(range.sharesVersionedKeys)
    }

    @Test func aRequestIsRepeatedUntilItsTimeIsOver() {
        var request = SplitRequest(nil, border: Self.border, place: nil, at: .origin)
        #expect(request.step(isHeldBack: true, at: .origin) == .wait)
        #expect(request.deadline == .origin + Limits.closedRangeRetry)
        #expect(request.step(isHeldBack: false, at: .origin) == .ask)
        #expect(request.deadline == .origin + Limits.regionIDRetry)
        #expect(request.step(isHeldBack: false, at: .origin + Limits.leaderWait) == .giveUp)
    }
}
