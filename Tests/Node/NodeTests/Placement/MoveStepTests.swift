// What a leader makes of each order.

import Node
import Placement
import Raft
import Replication
import Testing

@Suite struct MoveStepTests {
    let own = ReplicaID(1)
    let b = ReplicaID(2)
    let c = ReplicaID(3)
    let learner = ReplicaID(on: StoreID(4), generation: 6)

    func step(_ order: MoveOrder.Step, voters: [ReplicaID]? = nil, alive: [ReplicaID]) -> MoveStep {
        let members = Membership(voters: voters ?? [own, b, c], learners: [learner], number: 6)
        return MoveStep(order, of: own, in: members, responsive: alive)
    }

    @Test func aLearnerGetsTheNumberOfItsMembershipAsItsGeneration() {
        let added = ReplicaID(on: StoreID(5), generation: 7)
        #expect(step(.addLearner(on: added.store), alive: []) == .change([.addLearner(added)]))
        #expect(step(.addLearner(on: b.store), alive: []) == .wait)
    }

    @Test func aLearnerReplacesAVoterOnlyOnceItHasCaughtUp() {
        #expect(step(.promote(learner, removing: c), alive: [b, c]) == .wait)
        #expect(
            step(.promote(learner, removing: c), alive: [b, learner])
                == .change([.addVoter(learner), .remove(c)]))
    }

    @Test func noChangeLeavesTheGroupWithoutAResponsiveMajority() {
        #expect(step(.remove(b), alive: [b]) == .wait)
        #expect(step(.remove(c), alive: [b]) == .change([.remove(c)]))
        #expect(step(.promote(learner, removing: c), alive: [learner]) == .wait)
    }

    @Test func aLeaderThatLeavesHandsOverUnlessItIsTheOnlyVoter() {
        #expect(step(.promote(learner, removing: own), alive: [b, learner]) == .handOver)
        #expect(step(.remove(own), alive: [b]) == .handOver)
        #expect(
            step(.promote(learner, removing: own), voters: [own], alive: [learner])
                == .change([.addVoter(learner)]))
    }
}
