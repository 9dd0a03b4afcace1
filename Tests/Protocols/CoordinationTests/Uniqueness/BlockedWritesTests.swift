// The order in which a batch commits the writes that need two phases.
import Base
import Commands
import Coordination
import Replication
import Testing
import Transactions

@Suite struct BlockedWritesTests {
    private func blockedRun(of keys: [String]) throws -> CrossRegionRun {
        var run = CrossRegionRun(keys.map { .transaction(Transaction(then: [.row($0, "x")])) })
        let first = parts(of: &run)
        try #require(first.count == 1)
        run.receive(keys.map { _ in .commitStep(.blocked) }, of: first[0], isReturned: false)
        return run
    }

    private func parts(of run: inout CrossRegionRun) -> [CrossRegionRun.Part] {
        (0..<100).compactMap { _ in run.nextPart(by: RegionMap()) }
    }

    @Test func aFewCommitInOrderUntilOneIsInDoubt() throws {
        var run = try blockedRun(of: ["c", "a", "b"])
        let ends: [Outcome] = [
            .transaction(.init(version: .zero, results: [])), .refused(.outcomeUnknown("")),
        ]
        for (key, end) in zip(["c", "a"], ends) {
            let next = parts(of: &run)
            try #require(next.map { $0.commands[0].versionedExtent?.start } == [Key(utf8: key)])
            #expect(next[0].needsLocks && run.outcomes == nil)
            run.receive([end], of: next[0], isReturned: false)
        }
        #expect(run.outcomes == ends + [.refused(.noLeader)])
    }

    @Test(arguments: [3, 2_000]) func manyCommitSideBySideUnlessTheyShareAKey(keyCount: Int) throws
    {
        var run = try blockedRun(of: (0..<2_000).map { "\($0 % keyCount)" })
        let running = parts(of: &run)
        #expect(running.count == min(keyCount, Limits.claimsInOrder))
    }
}
