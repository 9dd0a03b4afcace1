// The numbers of memberships, by which a store decides that one of its replicas is gone.

import Raft
import Replication
import Testing

@Suite struct MembershipNumberTests {
    let a = ReplicaID(on: StoreID(1))
    let b = ReplicaID(on: StoreID(2))

    @Test func numbersRiseOnlyOnceTheyHaveBegun() throws {
        let plain = try Membership(voters: [a]).applying([.addLearner(b)])
        #expect(plain.number == 0)
        let first = try plain.applying([.beginNumbers])
        #expect(first == Membership(voters: [a], learners: [b], number: 1))
        let joint = try first.applying([.addVoter(b), .remove(a)])
        #expect(joint.isJoint && joint.number == 2)
        #expect(joint.afterJoint == Membership(voters: [b], number: 3))
    }

    @Test func onlyALaterMembershipProvesARemoval() {
        let second = ReplicaID(on: b.store, generation: 5)
        #expect(!Membership(voters: [a]).provesRemoval(of: b))
        #expect(!Membership(voters: [a], number: 4).provesRemoval(of: second))
        #expect(!Membership(voters: [a], learners: [second], number: 6).provesRemoval(of: second))
        #expect(Membership(voters: [a], number: 5).provesRemoval(of: second))
        #expect(Membership(voters: [a, second], number: 6).provesRemoval(of: b))
    }
}
