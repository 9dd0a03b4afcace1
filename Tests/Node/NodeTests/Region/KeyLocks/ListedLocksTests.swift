// What a region adds to `/v1/locks` while its leader or its borders change.
import Base
import Commands
import Node
import Replication
import Testing
import Transactions

@Suite struct ListedLocksTests {
    private let cluster: RegionCluster

    /// One transaction holds the keys i and n.
    init() throws {
        cluster = try RegionCluster(3)
        let keys = ["i", "n"].map { Key(utf8: $0) }
        var take = Transaction(then: [])
        take.hold = KeyHold(.take, keys.map { LockedKey($0) }, by: OpenID(anchor: keys[0]))
        _ = try cluster.run(.transaction(take), at: "k")
    }

    private func list(_ range: KeyRange? = nil) -> Command {
        .transaction(Transaction(then: [.inspect(Inspection(limit: 10, range: range))]))
    }

    private func keyCounts(in range: KeyRange? = nil) throws -> [Int]? {
        guard case .transaction(let found)? = try cluster.run(list(range), at: "k").outcomes.first,
            case .inspected(let report)? = found.results.first
        else { return nil }
        return report.holders.map(\.keyCount)
    }

    @Test func twoPiecesOfOneRegionCountEachKeyOnce() throws {
        #expect(try keyCounts() == [2])
        #expect(try keyCounts(in: KeyRange(end: Key(utf8: "k"))) == [1])
        #expect(try keyCounts(in: KeyRange(start: Key(utf8: "k"))) == [1])
    }

    @Test func aLeaderThatHandsOverDuringTheReadLeavesTheListToTheNext() throws {
        let (first, route) = try cluster.leader(at: "k")
        first.holdsReads = true
        let number = first.send(list(), by: route)
        try cluster.settle()
        try #require(first.replies[number] == nil)
        try cluster.move("k", to: 2)
        first.holdsReads = false
        try cluster.pass(.milliseconds(500))
        #expect(first.replies[number]?.outcomes == [.refused(.noLeader)])
        #expect(try keyCounts() == [2])
    }
}
