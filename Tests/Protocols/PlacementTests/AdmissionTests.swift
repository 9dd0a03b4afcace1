// Activation, joins and removals.

import Base
import Placement
import Raft
import RegionPlanning
import Replication
import Testing

@Suite struct AdmissionTests {
    let join = AdminRequest.join(address: "new", nonce: "n")

    @Test func anUpgradedClusterStaysAsItIs() {
        let cluster = FakeCluster(members: 4)
        cluster.elect()
        for request in [join, .remove(StoreID(2)), .overview, .setEmptying(StoreID(2), false)] {
            #expect(cluster.ask(request) == .notActive)
        }
        #expect(cluster.ask(.setEmptying(StoreID(2), true)).refusal == .conflict)
        #expect(cluster.ask(.move(.first, from: StoreID(1), to: StoreID(2))).refusal == .conflict)
        #expect(cluster.configure { _ in } == .settings(PlacementSettings()))
        #expect(cluster.writeCount == 0 && cluster.director.nextDeadline == .distantFuture)
        #expect(cluster.director.allowsSplit(of: .first))
    }

    // The first join does not ask the director.
    @Test func theFoundersSettingsAreStoredWhenThereIsASecondStore() {
        let cluster = FakeCluster(members: 2, founding: 7)
        cluster.elect()
        #expect(cluster.state?.settings.replicas == 7)
        #expect(cluster.state?.upgrade == Upgrade(finished: .current))
        #expect(cluster.ask(join) == .notActive && cluster.writeCount == 1)
        #expect(!cluster.director.isActive && cluster.director.nextDeadline == .distantFuture)
    }

    @Test func aJoinBeyondReplicasActivatesAlthoughAMemberIsUnreachable() throws {
        let cluster = FakeCluster(members: 3, founding: 3)
        cluster.levels[StoreID(3)] = nil
        cluster.elect()
        #expect(cluster.ask(.join(address: "host3", nonce: "r")) == .notActive)
        cluster.holdsWrites = true
        #expect(cluster.ask(join, number: 70) == nil)
        #expect(cluster.director.isActive && !cluster.director.allowsSplit(of: .first))
        cluster.finishWrite()
        #expect(cluster.answers(to: 70) == [.joined(StoreID(4))])
        let state = try #require(cluster.state)
        #expect(state.isActive && state.table[StoreID(2)] == "host2" && state.table.next == 5)
        #expect(state.stores.filter(\.value.hasReported).keys.map(\.number).sorted() == [1, 2, 3])
    }

    @Test func theActivationWaitsForAChangeButNotForAnAbsentStore() {
        let cluster = FakeCluster(members: 4)
        (cluster.levels[StoreID(4)], cluster.isChanging) = (nil, true)
        cluster.elect()
        #expect(cluster.configure { $0.replicas = 3 } == .settings(PlacementSettings(replicas: 3)))
        #expect(cluster.ask(join).refusal == .busy)
        cluster.isChanging = false
        cluster.step(.surroundingsChanged)
        #expect(cluster.state?.isActive == true)
    }

    @Test func aFailedActivationIsRepeatedAfterAPause() {
        let cluster = FakeCluster(members: 4, founding: 3)
        cluster.holdsWrites = true
        cluster.elect()
        cluster.finishWrite(isApplied: false)
        #expect(!cluster.director.isActive && cluster.writeCount == 1)
        cluster.holdsWrites = false
        cluster.wait(.seconds(1))
        #expect(cluster.state?.isActive == true)
    }

    @Test(arguments: ["n", nil]) func aRepeatedJoinGetsOneNumber(nonce: String?) {
        let cluster = FakeCluster.active(stores: 3)
        let join = AdminRequest.join(address: "new", nonce: nonce)
        cluster.holdsWrites = true
        for _ in 1...2 { cluster.ask(join, number: 70) }
        cluster.finishWrite()
        cluster.elect()
        cluster.ask(join, number: 70)
        #expect(cluster.answers(to: 70) == [.joined(StoreID(4)), .joined(StoreID(4))])
    }

    @Test func onlySoManyStoresMayBeJoining() {
        let cluster = FakeCluster.active(stores: 3)
        for number in 1...Limits.storesJoiningActive {
            #expect(cluster.ask(.join(address: "new\(number)", nonce: nil)).refusal == nil)
        }
        #expect(cluster.ask(join).refusal == .tooManyJoining)
        cluster.send([], from: 4)
        #expect(cluster.ask(join) == .joined(StoreID(68)))
    }

    @Test func aStoreAtTheAddressOfALostOneReplacesIt() {
        let cluster = FakeCluster.active(stores: 3) { $1.replaceAfterSeconds = 600 }
        let join = AdminRequest.join(address: "host3", nonce: "n")
        cluster.run(seconds: 1)
        cluster.stores[3]?.isUp = false
        for _ in 1...3 {
            #expect(cluster.ask(join).refusal == .busy)
            cluster.run(seconds: 5)
        }
        #expect(cluster.ask(join) == .joined(StoreID(4)))
        cluster.stores[4] = .init()
        cluster.run(seconds: 2)
        #expect(cluster.counts == [12, 12, 0, 12])
        #expect(cluster.state?.table.hasRemoved(StoreID(3)) == true)
    }

    @Test func removalsMayLeaveFewerStoresThanReplicasButNotNone() {
        let cluster = FakeCluster.active(stores: 3)
        cluster.run(seconds: 1)
        for store in [StoreID(3), StoreID(2)] {
            #expect(cluster.ask(.remove(store)).isInProgress)
            cluster.run(seconds: 1)
            #expect(cluster.ask(.remove(store)) == .done)
            let isTold = cluster.sent.contains {
                guard case .state(let state) = $0.message else { return false }
                return $0.to == store && state.table.hasRemoved(store)
            }
            #expect(isTold)
        }
        #expect(cluster.counts == [12, 0, 0])
        #expect(cluster.ask(.remove(StoreID(1))).refusal == .conflict)
        #expect(cluster.ask(.remove(StoreID(9))).refusal == .storeNotFound)
    }

    @Test func aRemovalMustLeaveAMajority() {
        let cluster = FakeCluster.active(stores: 4) { $1.balances = false }
        for store: UInt32 in [3, 4] { cluster.stores[store]?.isUp = false }
        cluster.run(seconds: 6)
        cluster.ask(.remove(StoreID(4)))
        #expect(cluster.ask(.remove(StoreID(2))).refusal == .conflict)
        #expect(cluster.ask(.remove(StoreID(3))).isInProgress)
    }

    @Test func aLostStoreIsRemovedAlthoughNoOtherCanReplaceIt() {
        let cluster = FakeCluster.active(stores: 4) { $1.balances = false }
        for store: UInt32 in [3, 4] { cluster.stores[store]?.isUp = false }
        cluster.run(seconds: 6)
        cluster.ask(.remove(StoreID(3)))
        cluster.run(seconds: 1)
        #expect(cluster.ask(.remove(StoreID(3))) == .done && cluster.counts == [12, 12, 0, 0])
    }

    @Test func reportsCorrectTheAddressAndTheLabels() {
        let cluster = FakeCluster.active(stores: 3)
        var report = PlacementReport(number: 1)
        (report.address, report.labels) = ("moved", ["zone": "b"])
        cluster.step(.received(.report(report), from: StoreID(2)))
        #expect(cluster.state?.table[StoreID(2)] == "moved")
        #expect(cluster.state?.stores[StoreID(2)]?.labels == ["zone": "b"])
    }

    @Test func invalidSettingsAreRefused() {
        let cluster = FakeCluster.active(stores: 3)
        let changes: [(inout PlacementSettings.Change) -> Void] = [
            { $0.replicas = 0 }, { $0.replicas = 8 }, { $0.spreadBy = ["zone", "zone"] },
            { $0.spreadBy = ["a b"] }, { $0.replaceAfterSeconds = .max },
            { $0.moveBytesPerSecond = 0 },
        ]
        for change in changes { #expect(cluster.configure(change).refusal == .conflict) }
        #expect(cluster.writeCount == 0)
    }
}
