// The histories of docs/dev/unique-indexes.md, with the real rules and the real coordinator.
import Base
import Commands
import Coordination
import Testing
import Transactions

@Suite struct ClaimTests {
    private let regions: UniqueRegions

    init() throws { regions = try UniqueRegions() }

    private func violation(_ key: String) -> TransactionOutcome.Failure {
        .notUnique(index: "mail", key: Key(utf8: key))
    }

    @Test func onlyNewCellsWithoutNullAreClaimed() throws {
        try regions.store(.row("a", "x", seconds: 5))
        let kept = try regions.decide(.row("a", json: #"{"n":1,"mail":"x"}"#))
        #expect(kept.writes.claims.isEmpty && kept.validUntil == WallTime(milliseconds: 6_000))
        #expect(try regions.decide(.row("b", json: "{}")).writes.claims.isEmpty)
        #expect(try regions.decide(.row("a", "y")).writes.claims.count == 1)
        let odd = try regions.ruling(of: .row("b", json: "[]"))
        #expect(odd == .failed(.notIndexable(index: "mail", key: Key(utf8: "b"))))
    }

    /// A resolver could commit a claim that was never probed. So a part with claims has no
    /// `minCommit`.
    @Test func noResolverCanCommitAClaim() throws {
        let commit = try regions.lock(.noRow("a"), .row("z", "x"))
        #expect(try regions.locks().map { $0.minCommit != nil } == [true, false])
        #expect(try commit.run()?.isCommitted == true)
        #expect(!commit.coordinator.hasCommittedAsync)
    }

    @Test func theOlderOfTwoClaimsWins() throws {
        let (older, younger) = try (regions.lock(.row("a", "x")), regions.lock(.row("z", "x")))
        try older.runToPause()
        try younger.runToPause()
        #expect(try regions.locks().map(\.id.anchor) == [Key(utf8: "a")])
        // A claim that arrives after the first search does not hold it up.
        let late = try regions.lock(.row("y", "x"))
        #expect(try older.run()?.isCommitted == true)
        #expect(older.coordinator.restartCount == 0)
        #expect(try younger.run()?.failure == violation("z"))
        #expect(try late.run()?.failure == violation("y"))
    }

    @Test(arguments: UInt64(0)..<20) func oneOfTwelveWinsInEveryOrder(seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        let commits = try "abcdefuvwxyz".map {
            try ScheduledCommit(Transaction(then: [.row(String($0), "x")]), in: regions)
        }
        for _ in 0..<5_000 { try commits.randomElement(using: &generator)?.advance() }
        #expect(commits.count(where: { $0.outcome?.isCommitted == true }) == 1)
        #expect(commits.count(where: { $0.outcome?.failure != nil }) == 11)
        #expect(try regions.locks().isEmpty)
    }

    @Test(arguments: [false, true]) func aPendingDeletionDecides(commits: Bool) throws {
        try regions.store(.row("z", "x"))
        let (claim, deletion) = try (regions.lock(.row("a", "x")), regions.lock(.noRow("z")))
        try claim.runToPause()
        if !commits { deletion.step(.abandoned) }
        let deleted = try deletion.run()
        let outcome = try #require(try claim.run())
        #expect(outcome.failure == (commits ? nil : violation("a")))
        #expect(outcome.version > deleted?.version ?? .zero)
    }

    @Test func aClaimFreesItsLocksIfAYoungerRivalNeverEnds() throws {
        let older = try regions.lock(.row("a", "x"))
        _ = try regions.lock(.row("z", "x"))
        try older.run { _ in older.coordinator.restartCount == 1 }
        #expect(try regions.locks().count == 1)
        older.step(.abandoned)
        #expect(older.answer == .refused(.deadlineExceeded) && older.coordinator.isDone)
    }

    @Test func rivalsCostLinearWork() throws {
        let commits = try (0..<60).map {
            try regions.lock(.row("\($0 % 2 == 0 ? "a" : "z")\($0)", "x"))
        }
        for _ in 0..<60 { for commit in commits { try commit.advance() } }
        #expect(commits[0].outcome?.isCommitted == true)
        #expect(commits.dropFirst().allSatisfy { $0.outcome?.failure != nil })
        #expect(commits.allSatisfy { $0.coordinator.restartCount <= 2 })
        #expect(regions.rivalCount <= 8 * commits.count)
    }

    /// History: (1) the older claim rolls back, (2) a third one misses the hidden claim. So a
    /// hidden claim begins again even if its probes find nothing.
    @Test func aHiddenClaimHoldsNobodyUpAndNeverCommits() throws {
        let (older, hidden) = try (regions.lock(.row("a", "x")), regions.lock(.row("b", "x")))
        older.step(.abandoned)
        try older.run()
        let late = try regions.lock(.row("z", "x"))
        #expect(try late.run()?.isCommitted == true)
        try regions.store(.noRow("z"))
        #expect(try hidden.run()?.isCommitted == true)
        #expect(hidden.coordinator.restartCount == 1)
    }

    @Test func aHolderCountsBeforeAnOlderRival() throws {
        try regions.store(.row("z", "x"))
        _ = try regions.lock(.row("a", "x"))
        let younger = try regions.lock(.row("y", "x"))
        #expect(try younger.run()?.failure == violation("y"))
        #expect(younger.coordinator.restartCount == 0)
    }

    /// The oldest claim must not give up while its rivals roll back slowly. So its limit of time
    /// does not apply to a rival whose probe or verdict has reached the leader.
    @Test func theOldestOutwaitsASlowRollback() throws {
        let (older, slow) = try (regions.lock(.row("a", "x")), regions.lock(.row("z", "x")))
        try slow.run { if case .commitStep(.finish)? = $0 { true } else { false } }
        for _ in 0..<200 { try older.advance() }
        try slow.advance()
        #expect(try older.run()?.isCommitted == true)
        #expect(older.coordinator.restartCount == 0)
    }

    @Test func aProbeWithoutRoomIsRepeated() throws {
        try regions.store(.row("z", "x"))
        let claim = try regions.lock(.row("a", "x"))
        regions.hasFullReaderQueue = true
        try claim.runToPause()
        regions.hasFullReaderQueue = false
        #expect(try claim.run()?.failure == violation("a"))
    }

    @Test func ownIntentsCountAsCommitted() throws {
        try regions.store(.row("a", "x"), .row("z", "y"))
        #expect(try regions.lock(.row("a", "y"), .row("z", "x")).run()?.isCommitted == true)
        #expect(try regions.lock(.row("b", "w"), .row("y", "w")).run()?.failure == violation("y"))
        #expect(try regions.lock(.row("b", "x"), .row("z", "x")).run()?.failure == violation("b"))
    }

    /// History: (1) a touch extends a row just before it expires, and is not applied yet, (2) a
    /// probe takes the address for free. So an expired holder is a doubt, and the probe is repeated
    /// until no write of that row is in progress. Any later touch finds the row expired.
    @Test(arguments: [false, true]) func anExpiryWaitsForATouch(arrives: Bool) throws {
        try regions.store(.row("z", "x", seconds: 5))
        let touch = try regions.decide(.touch(Key(utf8: "z"), timeToLive: nil))
        regions.wait(seconds: 6)
        let claim = try regions.lock(.row("a", "x"))
        try claim.runToPause()
        if arrives { try regions.apply(touch) }
        #expect(try claim.run()?.failure == (arrives ? violation("a") : nil))
    }

    /// A PUT may keep an address that expires before its commit. So the previous value sets
    /// `validUntil`, and a revised prewrite with a new claim restarts the attempt.
    @Test func aRevisionWithANewClaimBeginsAgain() throws {
        try regions.store(.row("z", "x", seconds: 5))
        let keeper = try regions.lock(.row("z", "x"))
        regions.wait(seconds: 6)
        #expect(try keeper.run()?.isCommitted == true)
        #expect(keeper.coordinator.restartCount == 1)
    }

    @Test func aClaimWaitsUntilAllRegionsEnforce() throws {
        try regions.set(.maintained, in: [KeyRange(start: UniqueRegions.border)])
        let claim = try regions.lock(.row("a", "x"))
        try claim.runToPause()
        try regions.store(.row("z", "x"))
        try regions.set(.enforced)
        #expect(try claim.run()?.failure == violation("a"))
    }

    @Test(arguments: [false, true]) func anUndoClaimsWhatItRestores(isTaken: Bool) throws {
        try regions.store(.row("a", "x"))
        let range = KeyRange(end: Key(utf8: "y"))
        let undo = Transaction(then: [.undo(.init(range: range))], asOf: .version(regions.clock))
        try regions.store(.noRow("a"), .row("z", isTaken ? "x" : "y"))
        let first = KeyRange(end: UniqueRegions.border)
        let outcome = try #require(try ScheduledCommit(undo, in: regions, piece: first).run())
        guard case .undone(let result)? = outcome.results.first else {
            return #expect(isTaken && outcome.failure == violation("a"))
        }
        #expect(!isTaken && result.restored == 1)
        #expect(result.rest == KeyRange(start: UniqueRegions.border, end: range.end))
    }

    /// The probe of so many claims walks through the entries.
    @Test(arguments: 0..<4) func aWalkFindsTheOnlyRival(variant: Int) throws {
        var rows: [Transaction.Operation] = (100..<200).map { .row("b\($0)", "\($0)") }
        // The own row has many entries before that of the rival, and so have unclaimed cells.
        for _ in 0..<6 { try regions.store(.row("b150", "150"), .row("c", "149x")) }
        try regions.store(.noRow("b150"))
        if variant == 1 { try regions.store(.row("d", "150")) }
        if variant == 2 { try regions.store(.row("z", "199")) }
        if variant == 3 { rows.append(.row("z", "100")) }
        let commit = try ScheduledCommit(Transaction(then: rows), in: regions)
        let wanted = [nil, violation("b150"), violation("b199"), violation("z")]
        #expect(try #require(try commit.run()).failure == wanted[variant])
    }
}
