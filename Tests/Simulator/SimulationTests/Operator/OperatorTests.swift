// The operator and the schedule of splits, without a world.
import Base
import Node
import Raft
import Replication
import Simulation
import Testing

private func at(_ milliseconds: Int64) -> Instant { .origin + .milliseconds(milliseconds) }

/// A cluster whose first node leads.
private func view(stores: [UInt32], voters: [UInt32]) -> SimOperator.View {
    let membership = Membership(voters: voters.map { ReplicaID(on: StoreID($0)) })
    return SimOperator.View(
        nodes: stores.map { (StoreID($0), true, membership) }, leader: 0, stableLeader: 0)
}

@Suite struct OperatorTests {
    private var operation = SimOperator(shape: Shape(), generator: SeededGenerator(seed: 1))
    /// The faults of the default shape have ended.
    private let healed = at(2_000)

    @Test mutating func aLostStoreIsRemovedBeforeItsSuccessorJoins() {
        let first = operation.drawRepairs(
            in: view(stores: [1, 2, 4], voters: [1, 2, 3]), at: healed)
        #expect(first == [.ask(.remove(StoreID(3)), node: 0)])
        let second = operation.drawRepairs(
            in: view(stores: [1, 2, 4], voters: [1, 2]), at: healed)
        #expect(second == [.ask(.add(StoreID(4)), node: 0)])
    }

    @Test mutating func aRemovedStoreIsWipedAndNeverAddedAgain() {
        let id = operation.begin(.remove(StoreID(3)), of: 0, at: healed)
        let finished = operation.finish(id)
        #expect(finished == .remove(StoreID(3)))
        let cluster = view(stores: [1, 2, 3], voters: [1, 2])
        let repairs = (0..<50).flatMap { _ in operation.drawRepairs(in: cluster, at: healed) }
        #expect(Set(repairs) == [.wipe(node: 2)])
    }

    @Test mutating func aRequestEndsWithACrashOfItsNodeOrATimeout() {
        let cluster = view(stores: [1, 2], voters: [1])
        var repairs: [Int] = []
        _ = operation.begin(.yield, of: 0, at: healed)
        operation.noteCrash(of: 1)
        for instant in [at(7_000), at(7_001)] {
            repairs.append(operation.drawRepairs(in: cluster, at: instant).count)
        }
        _ = operation.begin(.yield, of: 0, at: at(8_000))
        operation.noteCrash(of: 0)
        repairs.append(operation.drawRepairs(in: cluster, at: at(8_000)).count)
        #expect(repairs == [0, 1, 1])
    }

    @Test mutating func theLastVoterIsNeverRemoved() {
        let (one, two) = (view(stores: [1], voters: [1]), view(stores: [1, 2], voters: [1, 2]))
        let ofOne = (0..<50).compactMap { _ in operation.drawChange(in: one) }
        let ofTwo = (0..<50).compactMap { _ in operation.drawChange(in: two) }
        #expect(ofOne.isEmpty && !ofTwo.isEmpty)
    }

    @Test func anOldProgramIsUpgradedOnlyAfterTheFirstSplitWasRequested() {
        var splits = SplitSchedule(shape: Shape(), generator: SeededGenerator(seed: 1))
        let borders = ["a", "b", "c"].map { Key(utf8: $0) }
        func rounds() -> Set<WorldAction> {
            Set(
                (0..<50).flatMap { _ in
                    splits.drawRound(missing: borders, outdated: 2, groups: [.first])
                })
        }
        let before = rounds()
        #expect(before == [.split(border: borders[0]), .split(border: borders[1])])
        splits.begin()
        #expect(rounds().subtracting(before) == [.upgrade(node: 2)])
    }

    @Test func faultsOfSingleRegionsNeedTwoRegions() {
        var shape = Shape()
        shape.splits.hasRegionFaults = true
        shape.electionMilliseconds = 5
        var splits = SplitSchedule(shape: shape, generator: SeededGenerator(seed: 1))
        #expect(splits.drawRound(missing: [], outdated: nil, groups: [.first]) == [])
        #expect(
            splits.drawRound(missing: [], outdated: nil, groups: [.first, GroupID(2)]).count == 1)
    }
}
