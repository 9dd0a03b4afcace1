// The checkers of placement, each with a history in which it must fail and one that is correct.
import Base
import Raft
import Replication
import Simulation
import Storage
import Testing

@Suite struct PlacementCheckerTests {
    private static let ids = (1...4).map { ReplicaID(on: StoreID($0)) }
    private static let low = RegionDescriptor(
        route: RegionRoute(region: GroupID(2), epoch: 2), range: KeyRange(end: border("m")))

    private static func border(_ key: String) -> Key { KeySpace.raw.border(at: Key(utf8: key)) }

    /// Region 1 after store 3 has left it.
    private static func afterRemoval() -> MemberObserver {
        var members = MemberObserver()
        members.found(Membership(voters: Array(ids[..<3])))
        let rest = Membership(voters: Array(ids[..<2]))
        #expect(members.commit(rest, of: .first, at: .origin) == nil)
        return members
    }

    @Test func onlyARemovedReplicaIsDestroyed() {
        var members = Self.afterRemoval()
        #expect(members.noteTombstone(of: Self.ids[2], in: .first) == nil)
        #expect(members.noteTombstone(of: Self.ids[1], in: .first)?.checker == .destruction)
    }

    @Test func aDestroyedGenerationStaysSilentAndOutside() {
        var members = Self.afterRemoval()
        let (old, new) = (Self.ids[2], ReplicaID(on: StoreID(3), generation: 5))
        #expect(members.check(old, of: .first, does: "votes") == nil)
        #expect(members.noteTombstone(of: old, in: .first) == nil)
        #expect(members.check(old, of: .first, does: "votes")?.checker == .destruction)
        #expect(members.check(new, of: .first, does: "votes") == nil)
        #expect(members.commit(Membership(voters: [new]), of: .first, at: .origin) == nil)
        #expect(members.commit(Membership(voters: [old]), of: .first, at: .origin) != nil)
    }

    @Test func aRemovedStoreHasNoVoterAlsoInAChild() {
        var members = Self.afterRemoval()
        #expect(members.noteRemoved(StoreID(3)) == nil)
        members.noteSplit(of: .first, child: GroupID(2))
        #expect(members.commit(Membership(voters: [Self.ids[0]]), of: .first, at: .origin) == nil)
        #expect(members.noteRemoved(StoreID(2))?.checker == .placement)
    }

    @Test func aDeletionSparesTheKeysOfLocalRegions() {
        for (start, isWrong) in [("l", true), ("m", false)] {
            var batch = WriteBatch()
            batch.deleteRange(.raw, KeyRange(start: Self.border(start), end: Self.border("z")))
            #expect((Claims.check(deletion: batch, beside: [Self.low]) != nil) == isWrong)
        }
    }

    @Test func aKeyWithoutARegionIsFound() throws {
        let engine = MemoryEngine()
        for (key, found) in [("a", nil), ("x", Self.border("x"))] {
            var batch = WriteBatch()
            batch.put(.raw, Self.border(key), [1])
            try engine.write(batch, sync: false)
            #expect(try Claims.unclaimedKey(in: engine, beside: [Self.low]) == found)
        }
    }
}
