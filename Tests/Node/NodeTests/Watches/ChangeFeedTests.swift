// The groups of a feed: when they merge and separate, and what each watch gets.
import API
import Base
import Commands
import Node
import Replication
import Testing
import Transactions

private func at(_ number: UInt64) -> Timestamp { Timestamp(rawValue: number) }
private func keys(_ prefix: String) -> KeyRange { KeyRange(prefix: Key(utf8: prefix)) }
private func watch(_ number: Int32) -> Follower {
    Follower(.init(slot: 0, generation: 0, stream: number), core: 0, number: UInt64(number))
}
private func change(_ version: UInt64, _ key: String) -> Change {
    Change(.put, at: ChangePosition(at(version), Key(utf8: key)))
}

/// A feed over two regions, which are divided at `m`.
private struct Feeding {
    private(set) var feed: ChangeFeed
    var now = Instant.origin
    private var map = RegionMap()
    private(set) var steps: [(step: FeedStep, group: ChangeFeed.GroupNumber)] = []
    private(set) var versions: [Int32: [UInt64]] = [:]
    private(set) var failures: [Int32: ChangeFeed.Failure] = [:]

    init(_ limits: FeedLimits = FeedLimits()) {
        feed = ChangeFeed(limits: limits)
        let split = RegionSplit(
            of: .whole, border: KeySpace.versioned.border(at: Key(utf8: "m")), child: GroupID(2))
        map.learn([split.parent, split.child])
    }

    mutating func step(_ body: (inout ChangeFeed, inout ChangeFeed.Turn) -> Void) {
        var turn = ChangeFeed.Turn(map: map, pageBytes: 1_000, at: now)
        body(&feed, &turn)
        for output in turn.outputs {
            switch output {
            case .send(let step, let group): steps.append((step, group))
            case .withdraw(let group): steps.removeAll { $0.group == group }
            }
        }
        for report in turn.reports {
            switch report {
            case .delivery(let delivery, _, _):
                for watch in delivery.watches {
                    versions[watch.exchange.stream, default: []] += delivery.selection.changes()
                        .map(
                            \.position.version.rawValue)
                }
            case .status(let watch, .failed(let failure), _):
                failures[watch.exchange.stream] = failure
            case .status: break
            }
        }
    }

    mutating func follow(_ number: Int32, _ prefixes: String..., after version: UInt64) {
        let member = Follower.Member(watch(number), of: prefixes.map(keys), after: at(version))
        step { $0.follow([(member, ChangeDetail())], in: &$1) }
    }

    /// Answers the newest step.
    mutating func answer(_ outcome: Outcome) {
        guard let (sent, group) = steps.popLast() else { return }
        step { $0.receive(outcome, of: sent, for: group, in: &$1) }
    }

    mutating func news(_ version: UInt64, quiet: UInt64? = nil, _ ranges: KeyRange...) {
        let news = FeedNews(
            version: at(version), quietThrough: at(quiet ?? version), ranges: ranges)
        answer(.feed(.news(news)))
    }

    mutating func page(_ changes: Change..., next: ChangePosition? = nil) {
        answer(.feed(.page(ChangePage(changes: changes, next: next))))
    }

    /// Watch 1 of `a` and watch 2 of `z` share a poll at version 10.
    static func merged(_ limits: FeedLimits = FeedLimits()) -> Feeding {
        var feeding = Feeding(limits)
        for (number, prefix) in [(1 as Int32, "a"), (2, "z")] {
            feeding.follow(number, prefix, after: 10)
            feeding.news(10)
        }
        feeding.news(10)
        return feeding
    }

    var ranges: [KeyRange?] { steps.map(\.step.extent) }
}

@Suite struct ChangeFeedTests {
    @Test func watchesShareOnePollAndReadOnlyTheRegionsThatChanged() {
        var feeding = Feeding.merged()
        let hull = keys("a").hull(with: keys("z"))
        #expect(
            feeding.steps.map(\.step) == [.poll(FeedPoll(range: hull, after: at(10), waits: true))])
        feeding.news(20, quiet: 14, keys("b"), keys("z/1"))
        #expect(feeding.ranges == [keys("z/1")])
        feeding.page(change(15, "z/1"))
        #expect(feeding.versions == [2: [15]] && feeding.feed.version(of: watch(1)) == at(20))
        for number in [1, 2] as [Int32] { feeding.step { $0.leave([watch(number)], in: &$1) } }
        #expect(feeding.steps.isEmpty && feeding.feed.groupCount == 0)
    }

    @Test func aWatchThatJoinsAnEarlierRoundGetsNothingTwice() {
        var feeding = Feeding()
        feeding.follow(1, "a", after: 40)
        feeding.news(40)
        feeding.follow(2, "a", after: 50)
        feeding.news(50)
        #expect(feeding.feed.groupCount == 1)
        feeding.news(60, quiet: 40, keys("a"))
        feeding.page(change(45, "a"), change(55, "a"))
        #expect(feeding.versions == [1: [45, 55], 2: [55]])
    }

    @Test func aWatchOfSeveralRangesGetsItsCommitsInOrder() {
        var feeding = Feeding.merged()
        feeding.follow(3, "a", "z", after: 10)
        feeding.news(10)
        feeding.news(20, quiet: 10, .all)
        feeding.page(change(12, "z"))
        feeding.page(change(11, "a"), change(13, "a"))
        #expect(feeding.versions == [1: [11, 13], 2: [12], 3: [11, 12, 13]])
    }

    @Test func aRoundWithManyChangesTakesSeveralStepsOfWholeCommits() {
        var limits = FeedLimits()
        limits.changesPerStep = 2
        var feeding = Feeding.merged(limits)
        feeding.news(20, quiet: 10, keys("a"))
        feeding.page(change(11, "a"), change(12, "a"), change(12, "a1"), change(13, "a"))
        #expect(feeding.versions == [1: [11, 12, 12]] && feeding.feed.nextDeadline <= feeding.now)
        #expect(feeding.feed.version(of: watch(1)) == at(12))
        feeding.step { $0.continueDueRounds(in: &$1) }
        #expect(feeding.versions == [1: [11, 12, 12, 13]])
        #expect(feeding.feed.version(of: watch(1)) == at(20))
    }

    @Test func aRefusalOfTheKeysBetweenItsRangesEndsNoWatch() {
        var feeding = Feeding()
        feeding.follow(1, "a", "c", after: 10)
        feeding.news(10)
        feeding.follow(2, "b", after: 10)
        feeding.news(10)
        feeding.news(20, quiet: 10, .all)
        feeding.step { $0.leave([watch(2)], in: &$1) }
        feeding.answer(.refused(.versionExpired(oldest: 15)))
        feeding.news(20, quiet: 10, .all)
        #expect(feeding.failures.isEmpty && feeding.ranges == [keys("a"), keys("c")])
        feeding.answer(.refused(.versionExpired(oldest: 15)))
        #expect(feeding.failures == [1: .refused(.versionExpired(oldest: 15))])
    }

    @Test func aSlowRegionDelaysOnlyItsOwnWatches() {
        var feeding = Feeding.merged()
        feeding.news(20, quiet: 10, .all)
        feeding.page(change(15, "z"))
        #expect(feeding.versions.isEmpty)
        feeding.now = feeding.feed.nextDeadline
        feeding.step { $0.continueDueRounds(in: &$1) }
        #expect(feeding.versions == [2: [15]] && feeding.feed.groupCount == 2)
        feeding.news(20, quiet: 10, .all)
        feeding.page(change(12, "a"))
        #expect(feeding.versions == [1: [12], 2: [15]] && feeding.feed.groupCount == 1)
    }

    @Test func aRegionWithoutALeaderEndsItsWatchesAfterTheWait() {
        var feeding = Feeding.merged()
        feeding.news(20, quiet: 10, keys("z"))
        feeding.answer(.refused(.noLeader))
        #expect(feeding.failures.isEmpty && feeding.ranges == [keys("z")])
        feeding.now = feeding.now + FeedLimits().leaderWait
        feeding.answer(.refused(.noLeader))
        #expect(feeding.failures == [2: .refused(.noLeader)])
        #expect(feeding.feed.version(of: watch(1)) == at(20))
    }

    @Test func onlyTheWatchesWithAnImpossibleVersionAreRefused() {
        var feeding = Feeding()
        for number in 0..<Int32(Limits.roundsPerCore) {
            feeding.follow(100 + number, "q", after: 10)
        }
        for (number, version) in [(1 as Int32, 3 as UInt64), (2, 8), (3, 99)] {
            feeding.follow(number, "a", after: version)
        }
        #expect(feeding.steps.count == Limits.roundsPerCore)
        feeding.step { $0.leave([watch(100)], in: &$1) }
        feeding.answer(.refused(.versionExpired(oldest: 5)))
        feeding.news(10)
        #expect(
            feeding.failures == [
                1: .refused(.versionExpired(oldest: 5)), 3: .unissued(last: at(10)),
            ])
        #expect(feeding.feed.version(of: watch(2)) == at(10))
    }

    @Test func aWatchThatCatchesUpLetsANewOneBegin() {
        var feeding = Feeding()
        for number in 1..<Int32(Limits.roundsPerCore) {
            feeding.follow(100 + number, "q", after: 10)
        }
        feeding.follow(1, "a", after: 10)
        feeding.follow(2, "z", after: 90)
        feeding.news(90, quiet: 10, .all)
        feeding.page(change(15, "a"), next: change(16, "a").position)
        #expect(
            feeding.steps.last?.step == .poll(.init(range: keys("z"), after: at(90), waits: false)))
        feeding.step { $0.leave([watch(2)], in: &$1) }
        #expect(
            feeding.steps.last?.step == .poll(.init(range: keys("a"), after: at(15), waits: false)))
        #expect(feeding.versions == [1: [15]])
    }

    @Test(arguments: [Refusal.restoring, .versionExpired(oldest: 15)])
    func aRestoreEndsOnlyTheWatchesOfItsKeys(refusal: Refusal) {
        var feeding = Feeding.merged()
        for _ in 0..<2 {
            feeding.news(20, quiet: 10, .all)
            feeding.answer(.refused(refusal))
        }
        #expect(feeding.failures == [2: .refused(refusal)])
        feeding.news(20, quiet: 10, .all)
        feeding.page(change(12, "a"))
        #expect(feeding.versions == [1: [12]] && feeding.feed.groupCount == 1)
    }

    @Test func aCommitThatIsTooLargeEndsOnlyTheWatchesOfItsKeys() {
        var limits = FeedLimits()
        (limits.roundBytes, limits.commitBytes) = (10, 10)
        var feeding = Feeding.merged(limits)
        for _ in 0..<2 {
            feeding.news(20, quiet: 10, keys("z"))
            feeding.page(change(15, "z1"), next: change(15, "z2").position)
        }
        #expect(feeding.failures == [2: .commitTooLarge(at(15))] && feeding.feed.groupCount == 1)
    }
}
