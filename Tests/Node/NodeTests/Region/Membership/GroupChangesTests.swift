// Which changes of a group are possible, and how each one ends.
import Base
import Node
import Raft
import Replication
import Testing

@Suite struct GroupChangesTests {
    private static let ids = (0...4).map { ReplicaID(on: StoreID($0)) }
    private var changes = GroupChanges()

    private func plan(_ change: GroupChange, voters: Int = 2, successor: ReplicaID? = nil)
        -> GroupChanges.Plan
    {
        let members = Membership(voters: Array(Self.ids[1...voters]), learners: [Self.ids[3]])
        return GroupChanges.plan(change, of: Self.ids[1], in: members, successor: successor)
    }

    @Test func aStoreJoinsAsALearnerAndOnlyOnce() {
        #expect(plan(.add(StoreID(4))) == .begin(.membership([.addLearner(Self.ids[4])])))
        #expect(plan(.add(StoreID(2))) == .impossible("store 2 has a replica already"))
        #expect(plan(.remove(StoreID(4))) == .impossible("store 4 has no replica"))
    }

    @Test func aLeaderWithoutAnotherVoterHasNothingToYield() {
        #expect(plan(.transfer(to: StoreID(1))) == .done)
        #expect(plan(.yield, voters: 1) == .done)
        #expect(plan(.yield) == .impossible("no other store can lead just now"))
        #expect(
            plan(.yield, successor: Self.ids[2]) == .begin(.transfer(Self.ids[2], yields: true)))
    }

    @Test mutating func aProposedChangeOutlivesTheLeadership() {
        changes.begin(GroupChangeID(7), .membership([]), keeping: nil)
        #expect(changes.resultOfStepDown == .notLeader(nil))
        #expect(changes.takeDue()?.action == .membership([]))
        #expect(changes.takeDue()?.action == nil)
        #expect(changes.resultOfStepDown == nil)
        #expect(changes.finish(.unknown)?.id == GroupChangeID(7))
        #expect(changes.isIdle)
    }

    @Test(arguments: [GroupChangeResult.done, .timedOut])
    mutating func onlyACompletedYieldDrainsTheStore(result: GroupChangeResult) {
        changes.begin(nil, .transfer(Self.ids[2], yields: true), keeping: nil)
        #expect(changes.transferTarget == Self.ids[2] && changes.resultOfStepDown == .done)
        #expect(changes.finish(result)?.isDrained == (result == .done))
    }
}
