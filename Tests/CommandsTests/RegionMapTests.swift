// Which region a gateway takes a key to be in, while regions split and news of them come in any
// order.
import Base
import Commands
import Raw
import Replication
import Testing
import Transactions

@Suite struct RegionMapTests {
    private func region(
        _ number: UInt64, epoch: UInt64, _ start: String = "", to end: String? = nil
    ) -> RegionDescriptor {
        RegionDescriptor(
            route: RegionRoute(region: GroupID(number), epoch: epoch),
            range: KeyRange(start: Key(utf8: start), end: end.map { Key(utf8: $0) }))
    }

    /// The parent keeps what is below `rm`, and the child has the rest.
    private var split: [RegionDescriptor] {
        [region(1, epoch: 2, to: "rm"), region(2, epoch: 2, "rm")]
    }

    @Test func aClusterBeginsWithOneRegion() {
        let map = RegionMap()
        #expect(map.regions == [.whole])
        #expect(map.route(of: .raw(.get(Key(utf8: "a")))) == .first)
    }

    @Test func everyCommandFindsItsRegion() {
        var map = RegionMap()
        map.learn(split)
        let (parent, child) = (split[0].route, split[1].route)
        let (low, high) = (Key(utf8: "a"), Key(utf8: "m"))
        #expect(map.route(of: .raw(.get(low))) == parent)
        #expect(map.route(of: .raw(.get(high))) == child)
        #expect(map.route(of: .raw(.put(RawPut(key: low, value: [])))) == parent)
        #expect(map.route(of: .raw(.put(RawPut(key: high, value: [])))) == child)
        #expect(map.route(of: .raw(.count(KeyRange(start: low, end: high)))) == parent)
        #expect(map.route(of: .raw(.deleteRange(KeyRange(start: high), dryRun: false))) == child)
        // Region 1 has the versioned keys at every epoch.
        let transaction = Transaction(then: [.get(low)])
        #expect(map.route(of: .transaction(transaction)) == .first)
    }

    @Test func tenThousandRegionsAreLearnedInAnyOrder() {
        let all = (10_000..<20_000).map { region($0, epoch: 2, "r\($0)", to: "r\($0 + 1)") }
        var generator = SeededGenerator(seed: 1)
        var map = RegionMap()
        map.learn(all.shuffled(using: &generator))
        #expect(map.regions.count == all.count + 2)
        #expect(all.allSatisfy { map.route(ofStored: $0.range.start) == $0.route })
    }

    /// News of a child may come before news of its parent.
    @Test func whatANewerRegionLeavesKeepsTheOlderRoute() {
        var map = RegionMap()
        map.learn([region(2, epoch: 2, "b", to: "c")])
        #expect(
            map.regions == [
                region(1, epoch: 1, to: "b"), region(2, epoch: 2, "b", to: "c"),
                region(1, epoch: 1, "c"),
            ])
    }

    @Test func olderNewsChangesNothing() {
        let news = [region(1, epoch: 1), split[0], split[1], region(2, epoch: 3, "rm", to: "rx")]
        var expected = RegionMap()
        expected.learn(news)
        #expect(
            expected.regions == [
                split[0], region(2, epoch: 3, "rm", to: "rx"), region(2, epoch: 2, "rx"),
            ])
        var map = RegionMap()
        map.learn(news.reversed())
        #expect(map.route(ofStored: Key(utf8: "rn")) == news[3].route)
        #expect(map.route(ofStored: Key(utf8: "ra")) == split[0].route)
        map.learn([.whole])
        #expect(map.route(ofStored: Key(utf8: "rn")) == news[3].route)
    }
}
