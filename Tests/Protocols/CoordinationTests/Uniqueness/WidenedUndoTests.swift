// An undo takes the holders of its values with it, if they lie in the rest of its range.
import Base
import Coordination
import Replication
import Testing
import Transactions

@Suite struct WidenedUndoTests {
    private let regions: UniqueRegions

    init() throws {
        regions = try UniqueRegions()
        let border = KeySpace.versioned.border(at: UniqueRegions.border)
        regions.map.learn([
            RegionDescriptor(
                route: RegionRoute(region: GroupID(3), epoch: 3), range: KeyRange(start: border))
        ])
    }

    private func undo(
        _ range: KeyRange = .all, to version: Timestamp, until: Timestamp? = nil
    ) throws -> (result: UndoResult?, failure: TransactionOutcome.Failure?, restartCount: Int) {
        let work = Transaction(
            then: [.undo(.init(range: range, until: until))], asOf: .version(version))
        let first = regions.map.firstPiece(of: range, in: .versioned)
        let commit = try ScheduledCommit(work, in: regions, piece: first)
        let outcome = try #require(try commit.run())
        #expect(try regions.locks().isEmpty)
        return (outcome.results.first?.undone, outcome.failure, commit.coordinator.restartCount)
    }

    private func swapRows() throws -> Timestamp {
        try regions.store(.row("a", "x"), .row("z", "y"), .row("n", "v"))
        let version = regions.clock
        try regions.store(.row("a", "y"), .row("z", "x"), .row("n", "w"))
        return version
    }

    private let violation = TransactionOutcome.Failure.notUnique(index: "mail", key: Key(utf8: "a"))

    @Test func aSwapIsTakenBackAtOnceAndOtherRowsWait() throws {
        let version = try swapRows()
        let first = try #require(try undo(to: version).result)
        #expect(first.restored == 2 && first.rest == KeyRange(start: UniqueRegions.border))
        let second = try undo(try #require(first.rest), to: version, until: regions.clock).result
        #expect(second?.restored == 1 && second?.kept == 0 && second?.rest == nil)
    }

    @Test func aChainNeedsFewExtensions() throws {
        let keys = ["a"] + (10..<50).map { "z\($0 * 7 % 40)" }
        for (place, key) in keys.enumerated() { try regions.store(.row(key, "\(place)")) }
        let version = regions.clock
        for (place, key) in keys.enumerated() { try regions.store(.row(key, "\(place - 1)")) }
        let end = try undo(to: version)
        #expect(end.result?.restored == keys.count && end.restartCount <= 3)
    }

    @Test func aHolderBehindAFullPieceIsReached() throws {
        regions.limits.keysPerUndo = 1
        try regions.store(.row("a", "x"), .row("b", "v"), .row("c", "y"))
        let version = regions.clock
        try regions.store(.row("a", "y"), .row("b", "w"), .row("c", "x"))
        let result = try undo(to: version).result
        #expect(result?.restored == 2 && result?.rest == KeyRange(start: Key(utf8: "b")))
    }

    @Test func aHolderOutsideTheRangeIsADuplicate() throws {
        let end = try undo(KeyRange(end: Key(utf8: "y")), to: swapRows())
        #expect(end.failure == violation && end.restartCount == 0)
    }

    @Test func aHolderThatIsKeptIsADuplicate() throws {
        let version = try swapRows()
        let until = regions.clock
        try regions.store(.row("z", "x"))
        #expect(try undo(to: version, until: until).failure == violation)
    }

    @Test func theTransactionStaysWithinItsBytes() throws {
        regions.extraUndoneBytes = Limits.widenedUndoBytes / 2
        #expect(try undo(to: swapRows()).failure == violation)
    }
}
