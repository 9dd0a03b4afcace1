// What broken links and problems of a restart mean for the cluster, and for the clients of a node.
import Base
import Placement
import Raft
import Replication
import Testing

struct HealthTests {
    private let one = StoreID(1)
    private let two = StoreID(2)
    private let three = StoreID(3)

    /// One region that store 1 leads.
    private func health(
        of count: UInt32, without broken: Set<StoreLink> = [], tries: Int = 2,
        problems: [StoreID: RestartProblem] = [:], stopping: Set<StoreID> = []
    ) -> ClusterHealth {
        let members = FakeCluster.membership(Array(1...count))
        var (question, copies) = (CopyQuestion(absent: []), CopyCount())
        for _ in 0..<tries {
            copies = CopyCount()
            (copies.brokenLinks, copies.restartProblems) = (broken, problems)
            copies.stopping = stopping
            copies.add(.all, members, ledBy: one, without: question.brokenLinks) { _ in true }
            question = copies.close(question, silent: [])
        }
        return ClusterHealth(copies, system: members.voters, planned: nil)
    }

    private func subsets<Element>(of all: [Element]) -> [Set<Element>] {
        all.reduce([Set<Element>()]) { sets, next in sets + sets.map { $0.union([next]) } }
    }

    @Test func aLeaderIsNeededWhileItsFollowersAreApart() {
        let broken: Set = [StoreLink(three, two)]
        let found = health(of: 3, without: broken)
        #expect(found.state == .degraded && found.toleratedFailures == 0)
        #expect(found.objection(toStopping: one)?.contains("Stores 2 and 3 cannot") == true)
        #expect(found.objection(toStopping: two) == nil)
        #expect(health(of: 3, without: broken, tries: 1).state == .unknown)
        #expect(health(of: 5, without: broken).toleratedFailures == 1)
    }

    @Test func noNetworkOfFiveStoresGetsAFalsePromise() {
        func links(_ stores: some Collection<StoreID>) -> [StoreLink] {
            stores.flatMap { a in stores.filter { a < $0 }.map { StoreLink(a, $0) } }
        }
        let stores = (1...5).map { StoreID($0) }
        let groups = subsets(of: stores)
        for broken in subsets(of: links(stores)) {
            let found = health(of: 5, without: broken)
            let working = groups.filter { group in
                let needed = group.contains(one) ? group.map { StoreLink(one, $0) } : links(group)
                return group.count == 3 && broken.isDisjoint(with: needed)
            }
            let stoppable = stores.filter { found.objection(toStopping: $0) == nil }
            let promised =
                groups.filter { $0.count <= found.toleratedFailures } + stoppable.map { Set([$0]) }
            let isKept = promised.allSatisfy { lost in
                working.contains { $0.isDisjoint(with: lost) }
            }
            #expect(isKept, "\(broken)")
        }
    }

    @Test(arguments: UInt32(3)...7) func stopsThatOverlapLeaveAMajority(count: UInt32) {
        let stores = (1...count).map { StoreID($0) }
        for stopping in subsets(of: stores) where 2 * stopping.count < count {
            let found = health(of: count, stopping: stopping)
            for store in stores {
                let isSafe = 2 * stopping.union([store]).count < count
                #expect((found.objection(toStopping: store) == nil) == isSafe, "\(stopping)")
            }
        }
    }

    @Test func noStopsOverlapBesideABrokenLink() {
        let found = health(of: 7, without: [StoreLink(three, two)], stopping: [one])
        #expect(found.objection(toStopping: two)?.contains("martlet undrain 1") == true)
        #expect(found.objection(toStopping: one) == nil)
    }

    @Test(arguments: [false, true]) func aStoreThatWouldNotReturnIsKept(isInUse: Bool) {
        let found = health(of: 3, problems: [two: .init("expired", blocksConnections: isInUse)])
        #expect(found.state == .degraded && found.objection(toStopping: two) != nil)
        #expect((found.objection(toStopping: three) != nil) == isInUse)
    }

    @Test func anElectionOrADeadLeaderTurnsNoClientAway() {
        var reach = LeaderReach()
        let (soon, late) = (Instant.origin + Limits.peerSilence, Instant.origin + .seconds(60))
        reach.note(reachesFirstLeader: false, at: .origin)
        reach.note(followers: [one: two], at: .origin)
        #expect(reach.problem(at: soon) == nil)
        reach.note(followers: [:], at: soon)
        #expect(reach.problem(at: late)?.contains("no leader of region 1") == true)
        reach.note(reachesFirstLeader: true, at: soon)
        #expect(reach.problem(at: late) == nil)
    }

    @Test func theOnlyFollowerOfAHiddenLeaderIsFoundAndAskedAgain() {
        var (reach, now) = (LeaderReach(), Instant.origin)
        for _ in 0..<20 {
            now = now + Limits.reachCheckPause
            let asked = reach.witnesses(among: (2...100).map { StoreID($0) })
            #expect(asked.count == Limits.reachWitnesses)
            reach.note(followers: asked.contains(StoreID(70)) ? [one: StoreID(70)] : [:], at: now)
        }
        #expect(reach.problem(at: now)?.hasPrefix("store 1 leads") == true)
    }
}
