// Which member keeps a leader from using what only a later program can read.
import Base
import Raft
import Replication
import Testing

@Suite struct ClusterLevelTests {
    private let own = ReplicaID(1)
    private let members = Membership(
        voters: [1, 2].map { ReplicaID($0) }, learners: [ReplicaID(3)])

    private func obstacle(_ levels: ClusterLevel) -> ClusterLevel.Obstacle? {
        levels.obstacle(to: .release2, among: members, from: own)
    }

    @Test func everyMemberHasToAnnounceTheLevel() {
        var levels = ClusterLevel()
        #expect(obstacle(levels) == .unreachable(StoreID(2)))
        levels[StoreID(2)] = .release1
        #expect(obstacle(levels) == .outdated(StoreID(2)))
        levels[StoreID(2)] = .release2
        #expect(obstacle(levels) == .unreachable(StoreID(3)))
        levels[StoreID(3)] = ProgramLevel(ProgramLevel.release2.number + 1)
        #expect(obstacle(levels) == nil)
    }

    @Test func aLevelEndsWithItsConnection() {
        var levels = ClusterLevel()
        for store in [StoreID(2), StoreID(3)] { levels[store] = .release2 }
        #expect(obstacle(levels) == nil)
        levels[StoreID(2)] = nil
        #expect(obstacle(levels) == .unreachable(StoreID(2)))
    }

    @Test func aLoneMemberNeedsNoPeer() {
        let alone = Membership(voters: [own])
        #expect(ClusterLevel().obstacle(to: .current, among: alone, from: own) == nil)
    }
}
