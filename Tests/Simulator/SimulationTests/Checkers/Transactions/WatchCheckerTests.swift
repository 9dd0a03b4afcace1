// The checker of watches accepts the committed history of a range, and nothing else.
import Base
import Simulation
import Testing

@Suite struct WatchCheckerTests {
    typealias Write = VersionedChange.Write

    static let (a, b, z) = (Key(utf8: "a"), Key(utf8: "b"), Key(utf8: "z"))
    static let (one, two) = (Bytes("1".utf8), Bytes("2".utf8))
    static let expiry = WallTime(milliseconds: 1)
    /// The first version at which the value of b has expired.
    static let late: UInt64 = 1 << 18
    static let query = WatchQuery(KeyRange(start: a, end: z))

    /// The parts of the commit at 10 are in two logs, and the commit at 20 lies between them.
    static let log = [
        VersionedChange(writes: [Write(b, version: 10, one, expiresAt: expiry)]),
        VersionedChange(writes: [Write(z, version: 20, one)]),
        VersionedChange(writes: [Write(a, version: 10, one)]),
        VersionedChange(writes: [Write(a, version: 30, nil)], safePoint: 5),
        VersionedChange(writes: [Write(b, version: late + 1, nil, isExpiry: true)]),
    ]
    static let puts = [WatchedChange(.put, a, one), WatchedChange(.put, b, one, expiresAt: expiry)]
    static let first = WatchedEvent.commit(version: 10, puts)
    static let deletion = WatchedEvent.commit(version: 30, [WatchedChange(.delete, a)])
    static let state = [
        WatchedValue(a, one, version: 10), WatchedValue(b, one, version: 10, expiresAt: expiry),
    ]

    func faults(_ call: WatchCall, log: [VersionedChange] = log) -> [String] {
        let found = WatchEvents(calls: [call], changes: log).violations()
        #expect(found.allSatisfy { $0.checker == .watches })
        return found.map(\.message)
    }

    func faults(from start: WatchStart = .since(5), _ events: WatchedEvent...) -> [String] {
        faults(WatchCall(Self.query, from: start, events))
    }

    @Test func theHistoryOfARangeIsAccepted() {
        let expired = WatchedEvent.commit(version: Self.late + 1, [WatchedChange(.expire, Self.b)])
        let found = faults(
            .progress(version: 5), Self.first, .progress(version: 29), Self.deletion, expired,
            .progress(version: Self.late + 1), .refused("not_ready"))
        #expect(found == [])
        #expect(faults(from: .now, Self.deletion, .progress(version: 31)) == [])
    }

    @Test func aGapIsFound() {
        #expect(
            faults(Self.deletion) == [
                "watch A of [a, z) went from 5 to a deleted at 30, without a=1, b=1 at 10"
            ])
        #expect(faults(Self.first, .progress(version: 30)).count == 1)
        #expect(faults(from: .since(30), .progress(version: Self.late + 1)).count == 1)
    }

    @Test func aStepBackIsFound() {
        #expect(faults(Self.first, Self.first).count == 1)
        #expect(faults(from: .since(10), Self.first).count == 1)
        #expect(faults(Self.first, .progress(version: 9)).count == 1)
    }

    @Test(arguments: [
        [puts[0]], [puts[1], puts[0]], [], [WatchedChange(.put, a, two), puts[1]],
        [puts[0], WatchedChange(.put, b, one)], puts + [WatchedChange(.put, z, one)],
    ])
    func aCommitThatDiffersIsFound(_ changes: [WatchedChange]) {
        #expect(faults(.commit(version: 10, changes)).count == 1)
    }

    @Test func aCommitOfNothingInTheRangeIsFound() {
        #expect(faults(Self.first, .commit(version: 20, [])).count == 1)
        #expect(faults(Self.first, .commit(version: 21, Self.puts)).count == 1)
    }

    @Test func aDeletionIsNoExpiry() {
        let event = WatchedEvent.commit(version: 30, [WatchedChange(.expire, Self.a)])
        #expect(faults(Self.first, event).count == 1)
    }

    @Test(arguments: [false, true]) func previousValuesAreCompared(isKeysOnly: Bool) {
        let query = WatchQuery(Self.query.range, wantsPrevious: true, isKeysOnly: isKeysOnly)
        func count(_ previous: WatchedValue?) -> Int {
            let change = WatchedChange(.delete, Self.a, previous: previous)
            return faults(WatchCall(query, from: .since(10), [.commit(version: 30, [change])]))
                .count
        }
        #expect(count(WatchedValue(Self.a, Self.one, version: 10)) == (isKeysOnly ? 1 : 0))
        #expect(count(WatchedValue(Self.a, nil, version: 10)) == (isKeysOnly ? 0 : 1))
        #expect(count(nil) == 1)
    }

    @Test func aSnapshotIsTheStateAtTheStart() {
        let pages = Self.state.map { WatchedEvent.snapshot(version: 15, [$0]) }
        let begins = WatchedEvent.progress(version: 15)
        #expect(faults(from: .snapshot, pages[0], pages[1], begins, Self.deletion) == [])
        #expect(faults(from: .snapshot, pages[0], begins).count == 1)
        #expect(faults(from: .snapshot, pages[0], pages[1], .progress(version: 16)).count == 1)
        #expect(faults(from: .now, pages[0], pages[1], begins).count == 1)
        // A value that has expired is absent before its expiry is recorded.
        #expect(faults(from: .snapshot, .progress(version: Self.late)) == [])
    }

    @Test func aWatchFromNowBeginsAfterEveryEarlierCommit() {
        let call = WatchCall(Self.query, from: .now, newestBefore: 20, [.progress(version: 19)])
        #expect(faults(call).count == 1)
    }

    @Test func onlyAWatchBelowTheSafePointLosesItsHistory() {
        #expect(faults(from: .since(4), .historyLost(oldest: 5)) == [])
        #expect(faults(from: .since(5), .historyLost(oldest: 5)).count == 1)
        #expect(faults(from: .since(5), .historyLost(oldest: 6)).count == 1)
    }

    @Test func aClientWithALostStateMustNotContinue() {
        var call = WatchCall(Self.query, from: .since(4), hasLostState: true, [Self.first])
        #expect(faults(call).count == 1)
        call.events = [.historyLost(oldest: 5)]
        #expect(faults(call) == [])
    }

    @Test(arguments: [(UInt64(8), 0), (9, 1)])
    func aClientOfAnotherClusterStopsBeforeTheEndOfTheRestore(reached: UInt64, count: Int) {
        var restore = RestoreCall(.all, fileVersion: 1, state: [])
        (restore.isOfOtherCluster, restore.version) = (true, 9)
        let call = WatchCall(
            Self.query, from: .since(4), hasLostState: true, [.progress(version: reached)])
        let checker = WatchEvents(calls: [call], changes: [], restores: [restore])
        #expect(checker.violations().count == count)
    }

    @Test func aValueIsRemovedOnlyAfterItsExpiryRecord() {
        let call = WatchCall(Self.query, from: .now)
        let removal = VersionedChange(removals: [VersionedChange.Removal(Self.b, version: 10)])
        #expect(faults(call, log: Self.log + [removal]) == [])
        #expect(faults(call, log: Self.log.dropLast() + [removal]).count == 1)
    }

    @Test func aWatchCatchesUpWithCommitsAndExpiries() {
        let range = Self.query.range
        #expect(WatchEvents.backlog(of: range, at: Self.late + 1, in: Self.log) == nil)
        #expect(WatchEvents.backlog(of: range, at: 29, in: Self.log) == "a at 30")
        let other = VersionedChange(writes: [Write(Self.z, version: Self.late, Self.two)])
        let log = Array(Self.log.dropLast())
        #expect(WatchEvents.backlog(of: range, at: 30, in: log) == nil)
        #expect(WatchEvents.backlog(of: range, at: 30, in: log + [other]) == "the expiry of b")
    }
}
