// A round merges the pages of its regions into whole commits in the order of their versions.
import Base
import Coordination
import Replication
import Testing
import Transactions

private func at(_ number: UInt64) -> Timestamp { Timestamp(rawValue: number) }
private func change(_ version: UInt64, _ key: String) -> Change {
    Change(.put, at: ChangePosition(at(version), Key(utf8: key)))
}

@Suite struct FeedRoundTests {
    private static let halves = [KeyRange(end: Key(utf8: "m")), KeyRange(start: Key(utf8: "m"))]
    private static let news = FeedNews(version: at(50), quietThrough: at(10), ranges: [.all])

    private func queries(_ round: inout FeedRound, by map: RegionMap = RegionMap()) -> [ChangeQuery]
    {
        var queries: [ChangeQuery] = []
        while let query = round.nextQuery(by: map, pageBytes: 1_000, at: .origin) {
            queries.append(query)
        }
        return queries
    }

    @Test func aCommitWaitsForThePagesOfAllRegions() throws {
        var round = FeedRound(Self.halves, of: Self.news, detail: ChangeDetail())
        let first = queries(&round)
        #expect(first.map(\.range) == Self.halves && first[0].from == ChangePosition(at(11)))
        let cut = change(20, "b").position
        round.receive(
            ChangePage(changes: [change(15, "a"), change(20, "a")], next: cut), for: first[0])
        #expect(round.takeCommits() == nil)
        round.receive(ChangePage(changes: [change(12, "z"), change(20, "z")]), for: first[1])
        var taken = round.takeCommits()
        #expect(taken?.changes == [change(12, "z"), change(15, "a")] && taken?.through == at(19))

        let second = queries(&round)
        #expect(second.map(\.from) == [cut] && second[0].needsProgress && !round.isDone)
        // The reply to an earlier query changes nothing.
        round.receive(ChangePage(changes: [change(15, "a")]), for: first[0])
        round.receive(ChangePage(changes: [change(20, "b")]), for: second[0])
        taken = round.takeCommits()
        #expect(taken?.changes == [change(20, "a"), change(20, "b"), change(20, "z")])
        #expect(taken?.through == at(50) && round.isDone)
    }

    /// Eight regions have 100 changes each, which were written in turn or alternately.
    @Test(arguments: [true, false], [1, 300])
    func theFirstCommitsOfAClientThatCatchesUpOutweighTheRest(isInTurn: Bool, size: Int) {
        let ranges = (0..<8).map { KeyRange(prefix: Key([$0])) }
        let all = (0..<800).map { number in
            let key = Key([UInt8(isInTurn ? number / 100 : number % 8)])
            var change = Change(.put, at: ChangePosition(at(UInt64(11 + number)), key))
            change.value = Bytes(repeating: 1, count: size)
            return change
        }
        let news = FeedNews(version: at(900), quietThrough: at(10), ranges: [.all])
        var round = FeedRound(ranges, of: news, detail: ChangeDetail(), isCatchingUp: true)
        var (readCount, taken) = (0, [Change]())
        for _ in 0..<1_000 where !round.isDone {
            for query in queries(&round) {
                let own = all.filter {
                    query.range.contains($0.position.key) && $0.position >= query.from
                }
                let count = max(query.byteLimit / own[0].byteCount, query.needsProgress ? 1 : 0)
                readCount += max(1, count)
                let next = own.dropFirst(count).first?.position
                round.receive(ChangePage(changes: Array(own.prefix(count)), next: next), for: query)
            }
            let new = round.takeCommits()?.changes ?? []
            if taken.isEmpty, !new.isEmpty { #expect(readCount <= 2 * new.count) }
            taken += new
        }
        #expect(taken == all)
    }

    @Test func aRefusedQueryIsCutByTheNewMap() {
        var round = FeedRound([.all], of: Self.news, detail: ChangeDetail())
        let whole = queries(&round)
        let split = RegionSplit(
            of: .whole, border: KeySpace.versioned.border(at: Key(utf8: "m")), child: GroupID(2))
        var map = RegionMap()
        map.learn([split.parent, split.child])
        round.retry(whole[0], hasLeader: true)
        #expect(queries(&round, by: map).map(\.range) == Self.halves)
    }

    @Test func theRegionsShareTheBudgetAndACommitHasALimit() {
        var limits = FeedLimits()
        (limits.roundBytes, limits.commitBytes) = (100, 100)
        var round = FeedRound(Self.halves, of: Self.news, detail: ChangeDetail(), limits: limits)
        let first = queries(&round)
        #expect(first.allSatisfy { $0.byteLimit == 50 && !$0.needsProgress })
        let part = ["a", "b", "c", "d", "e"].map { change(20, $0) }
        round.receive(ChangePage(changes: part, next: change(20, "f").position), for: first[0])
        #expect(round.ranges(lateBy: .seconds(1), at: .origin + .seconds(1)) == [Self.halves[1]])
        round.drop([Self.halves[1]])
        #expect(round.takeCommits()?.changes == [])
        #expect(round.isOversize)
    }
}
