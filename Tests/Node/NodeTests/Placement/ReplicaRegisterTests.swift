// Which messages reach a replica, through its destruction and its next generation.

import Node
import Raft
import Replication
import Testing

@Suite struct ReplicaRegisterTests {
    let group = GroupID(7)
    let old = ReplicaID(on: StoreID(2))
    let new = ReplicaID(on: StoreID(2), generation: 4)

    func register() -> ReplicaRegister { ReplicaRegister(live: [(group, old)], tombstones: [:]) }

    @Test func aDestroyedReplicaNeverReturnsAndTheNextWaitsForItsEnd() {
        var register = register()
        #expect(register.admit(messageFor: old, of: group) == .deliver)
        #expect(register.admit(messageFor: new, of: group) == .supersedes)
        register.beginStopping(group)
        #expect(register.admit(messageFor: new, of: group) == .drop)
        #expect(register.beginDestroying(group) == old)
        #expect(register.admit(messageFor: new, of: group) == .drop)
        #expect(register.endDestroying(group) == true)
        #expect(register.admit(messageFor: old, of: group) == .drop)
        #expect(register.admit(messageFor: new, of: group) == .deliver)
        #expect(register.admit(messageFor: old, of: group) == .drop)
        #expect(register.live(in: group) == new)
    }

    @Test func aDestructionThatACrashHasInterruptedHoldsTheNextGenerationBack() {
        var register = ReplicaRegister(live: [], tombstones: [group: old], unfinished: [group])
        #expect(register.admit(messageFor: new, of: group) == .drop)
    }

    @Test func aSplitDoesNotReviveAChild() {
        var register = ReplicaRegister(live: [], tombstones: [group: old])
        #expect(register.admit(child: group, as: old) == .destroy(old))
        #expect(register.admit(messageFor: new, of: group) == .drop)
    }

    @Test func aSplitDuringADestructionRepeatsIt() {
        var register = register()
        register.beginStopping(group)
        _ = register.beginDestroying(group)
        #expect(register.admit(child: group, as: old) == .wait)
        #expect(register.endDestroying(group) == false)
        _ = register.beginDestroying(group)
        #expect(register.endDestroying(group) == true)
    }

    @Test func anEmptyReplicaOfALaterGenerationTakesTheSplit() {
        var register = ReplicaRegister(live: [(group, new)], tombstones: [:])
        #expect(register.admit(child: group, as: old) == .start(as: new))
    }

    @Test func reportsNameEveryLiveReplicaInTurn() {
        var register = ReplicaRegister(live: (1...5).map { (GroupID($0), old) }, tombstones: [:])
        register.beginStopping(GroupID(2))
        let rounds = (0..<3).map { _ in register.nextToName(2).keys.map(\.number).sorted() }
        #expect(rounds == [[1, 3], [4, 5], [1, 3]])
    }
}
