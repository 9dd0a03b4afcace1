// Voters and verdicts in every layout of up to seven stores, against a search of all subsets.
import Base
import Placement
import Raft
import RegionPlanning
import Replication
import Testing
import Transactions

struct LayoutTests {
    /// Every sequence of zone sizes with that sum, such as "aabccc".
    private func layouts(of count: Int) -> [String] {
        let names = Array("abcdefg")
        return (0..<1 << (count - 1)).map { (borders: Int) in
            String(
                (0..<count).map { (store: Int) in names[(borders % (1 << store)).nonzeroBitCount] })
        }
    }

    private func zones(_ layout: String) -> [StoreID: String] {
        let pairs = zip(UInt32(1)..., layout).filter { $1 != "-" }
        return Dictionary(uniqueKeysWithValues: pairs.map { (StoreID($0), String($1)) })
    }

    private func subsets(of count: Int) -> [[UInt32]] {
        (1...UInt32(count)).reduce([[UInt32]()]) { sets, next in sets + sets.map { $0 + [next] } }
    }

    private func survives(_ voters: [UInt32], in zones: [StoreID: String]) -> Bool {
        zones.values.allSatisfy { lost in
            2 * voters.count { zones[StoreID($0)] != lost } > voters.count
        }
    }

    private func label(_ cluster: FakeCluster, _ layout: String) {
        for (store, zone) in zones(layout) { cluster.stores[store.number]?.labels = ["zone": zone] }
    }

    private func active(_ layout: String, replicas: Int = 5) -> FakeCluster {
        FakeCluster.active(stores: UInt32(layout.count), replicas: replicas, regions: 2) {
            cluster, _ in label(cluster, layout)
        }
    }

    /// One region with a voter on each store.
    private func survival(
        _ layout: String, good: [UInt32]? = nil, broken: Set<StoreLink> = [],
        label: String = "zone", change: (inout Protection) -> Void = { _ in }
    ) -> Survival {
        let all = Array(1...UInt32(layout.count))
        let members = FakeCluster.membership(all)
        var copies = CopyCount()
        let labels = zones(layout).mapValues { [label: $0] }
        let levels = FailureLevel.all(of: labels, spreadBy: PlacementSettings().spreadBy)
        copies.add(.all, members, ledBy: StoreID(1), without: broken, levels: levels) {
            (good ?? all).contains($0.store.number)
        }
        copies.protection.levels = levels
        for store in all { copies.protection.isEncrypted[StoreID(store)] = false }
        change(&copies.protection)
        return Survival(ClusterHealth(copies, system: members.voters, planned: nil))
    }

    @Test(arguments: 1...7, 1...7)
    func votersSurviveEachZoneWhereverTheStoresAllowIt(count: Int, replicas: Int) {
        for layout in layouts(of: count) {
            let (cluster, zones) = (active(layout, replicas: replicas), zones(layout))
            cluster.run(seconds: 4)
            let possible = subsets(of: count).filter { survives($0, in: zones) }.map(\.count)
            for id in cluster.regions.keys {
                let limit = min(count, id == 1 && count >= 5 ? max(replicas, 5) : replicas)
                let best = possible.filter { $0 <= limit }.max()
                #expect(cluster.voters(id).count == best ?? limit, "\(layout), region \(id)")
                #expect(survives(cluster.voters(id), in: zones) == (best != nil), "\(layout)")
            }
            #expect(cluster.overview.moves.isEmpty && cluster.overview.regionsLackingReplicas == 0)
        }
    }

    @Test(arguments: 1...7, ["zone", "host"])
    func theVerdictIsExactWithAnyStoresBehind(count: Int, label: String) {
        for layout in layouts(of: count) {
            for good in subsets(of: count) {
                let whole = survival(layout, good: good, label: label)
                let found = label == "zone" ? whole.zones : whole.otherDomains
                let rests = found.map { zone in good.count { !zone.stores.contains(StoreID($0)) } }
                let expected: [Bool?] = rests.map { 2 * $0 > count }
                #expect(found.count == Set(layout).count)
                #expect(found.map(\.mayFail) == expected, "\(layout), \(good)")
            }
        }
    }

    @Test(arguments: [
        ("abca", true), ("aaabc", true), ("abc", false), ("aabb", false), ("abcab", false),
        ("abca-", false),
    ])
    func placementBeginsForZones(layout: String, isNeeded: Bool) {
        let cluster = FakeCluster(members: UInt32(layout.count), founding: 5)
        label(cluster, layout)
        cluster.elect()
        #expect(cluster.director.isActive == isNeeded)
    }

    /// cockroach#152604 dropped voters while others were down.
    @Test func noVoterIsDroppedWithoutAGain() {
        let full = active("aaaabc")
        full.stores[6]?.foreignBytes = 1 << 40
        let down = active("aaabc")
        down.configure { ($0.balances, $0.replaceAfterSeconds) = (false, 600) }
        down.run(seconds: 1)
        down.stores[5]?.isUp = false
        down.run(seconds: 8)
        down.configure { $0.balances = true }
        let (unbalanced, byHost) = (active("aaabc"), active("aaabc"))
        unbalanced.configure { $0.balances = false }
        byHost.configure { $0.spreadBy = ["host"] }
        for cluster in [full, down, unbalanced, byHost, active("ab---")] {
            cluster.run(seconds: 8)
            #expect(cluster.regions.keys.allSatisfy { cluster.voters($0).count == 5 })
        }
    }

    @Test func nothingUnknownIsPromised() {
        let mixed = survival("abca") { $0.isEncrypted[StoreID(2)] = nil }
        #expect(mixed.zones.map(\.mayFail) == [false, nil, nil] && mixed.copies == nil)
        #expect(survival("ab-").zones.map(\.mayFail) == [false, false])
        let cut = survival("abc", broken: [StoreLink(StoreID(2), StoreID(3))])
        #expect(cut.zones.map(\.mayFail) == [false, true, true])
    }

    @Test func onlyAProtectionThatWasAskedForIsMissed() {
        for layout in ["---", "aaa", "abc"] { #expect(survival(layout).warnings.isEmpty) }
        let exposed = survival("abca") {
            ($0.isEncrypted[StoreID(1)], $0.exceededQuotas) = (true, 1)
            $0.archive = ArchiveReport(contact: .init(.zero))
            $0.archive?.writer.isEncrypted = false
        }
        let codes = [
            "quota_exceeded", "archive_not_restorable", "zone_needed", "store_unencrypted",
            "archive_unencrypted",
        ]
        #expect(exposed.warnings.map(\.code) == codes)
    }

    @Test(arguments: [
        ("host", "aab", true), ("host", "aaa", true), ("host", "ab-", true), ("host", "abc", false),
        ("host", "a", false), ("rack", "aab", true), ("rack", "aaa", false), ("room", "aab", false),
    ])
    func eachLabelOfSpreadByIsJudged(label: String, layout: String, warns: Bool) {
        let codes = survival(layout, label: label).warnings.map(\.code)
        #expect(codes == (warns ? ["domain_needed"] : []))
    }

    @Test func aRackLiesWithinItsZone() {
        let labels = zones("abb").mapValues { ["zone": $0, "rack": "1"] }
        func names(_ spreadBy: [String]) -> [Set<String>] {
            FailureLevel.all(of: labels, spreadBy: spreadBy).map { Set($0.names.values) }
        }
        #expect(names(["zone", "rack", "host"]) == [["a", "b"], ["a/1", "b/1"]])
        #expect(names(["rack", "zone"]) == [["a", "b"], ["1"]])
        #expect(names([]) == [["a", "b"]])
    }

    @Test(
        arguments: [
            ("aaabc", 5, "half of the votes", true), ("aaaaabc", 7, "half of the votes", true),
            ("aabc", 5, "half of the votes", false), ("abc", 5, "no further store", false),
            ("aaabc", 3, nil, false), ("aabbc", 5, nil, false),
        ] as [(String, Int, String?, Bool)])
    func fewerCopiesHaveAReason(layout: String, replicas: Int, reason: String?, warns: Bool) throws
    {
        let cluster = active(layout, replicas: replicas)
        cluster.run(seconds: 4)
        let goal = cluster.director.copyGoal(members: layout.count)
        let count = try #require(cluster.regions.keys.map { cluster.voters($0).count }.min())
        let found = survival(String("abcdefg".prefix(count))) { $0.goal = goal }
        #expect(
            found.fewerCopies.map { $0.contains(reason ?? "nothing") } == reason.map { _ in true })
        #expect(found.warnings.map(\.code) == (warns ? ["fewer_copies"] : []))
    }

    @Test func copiesThatAreBehindOrSurplusAreNotBlamedOnZones() {
        let goal = CopyGoal(replicas: 5, possible: 5, voters: 3)
        let behind = survival("abc", good: [1, 2]) { $0.goal = goal }
        #expect(behind.fewerCopies?.contains("not caught up") == true && behind.warnings.isEmpty)
        let surplus = survival("aaabc") { $0.goal = goal }
        #expect(surplus.fewerCopies == nil && surplus.warnings.map(\.code) == ["zone_needed"])
    }
}
