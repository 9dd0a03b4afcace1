// A batch as runs: what goes out together, and that every command gets exactly one outcome, in
// order.
import Base
import Commands
import Coordination
import Raw
import Testing

@Suite struct BatchCoordinatorTests {
    static func command(_ letter: Character, _ index: Int) -> Command {
        let key = Key([UInt8(index)])
        return letter == "w" ? .raw(.delete(RawDelete(key: key))) : .raw(.get(key))
    }

    /// Every sequence of up to six reads and writes.
    @Test func runsAlternateAndLoseNothing() {
        for length in 1...6 {
            for bits in 0..<(1 << length) {
                let letters = (0..<length).map { bits >> $0 & 1 == 1 ? Character("w") : "r" }
                let commands = letters.enumerated().map { Self.command($1, $0) }
                var batch = BatchCoordinator(commands: commands)
                var sent: [Command] = []
                var kinds: [Bool] = []
                while let run = batch.nextRun() {
                    #expect(Set(run.map(\.isWrite)).count == 1)
                    kinds.append(run[0].isWrite)
                    sent += run
                    batch.received(run.map { _ in .raw(.counted(sent.count)) })
                }
                #expect(sent == commands)
                #expect(batch.outcomes.count == length)
                #expect(
                    zip(kinds, kinds.dropFirst()).allSatisfy { $0 != $1 },
                    "shorter than a run of reads, so neighbours of a kind go out together")
            }
        }
    }

    @Test func onlyBlindWritesShareARunOfAnyLength() {
        func runLengths(_ commands: [Command]) -> [Int] {
            var (batch, lengths) = (BatchCoordinator(commands: commands), [Int]())
            while let run = batch.nextRun() {
                lengths.append(run.count)
                batch.received(run.map { _ in .raw(.missing) })
            }
            return lengths
        }
        let blind = Array(repeating: Self.command("w", 0), count: 5_000)
        let touch = Command.raw(.touch(RawTouch(key: Key([0]), timeToLive: nil)))
        #expect(runLengths(blind) == [5_000])
        #expect(runLengths(blind + [touch]) == [2_048, 2_048, 905])
    }

    /// Each write done or refused, in every way, and then the same of the rest: every command has
    /// the outcome that it got last, and no write overtakes one of its key.
    @Test func aRefusedRunIsSentOnceMore() {
        let commands = [1, 2, 1, 3].map { Self.command("w", $0) }
        let refused = Outcome.refused(.noLeader)
        for bits in 0..<16 {
            var batch = BatchCoordinator(commands: commands)
            #expect(batch.nextRun() == commands)
            let first = (0..<4).map { bits >> $0 & 1 == 1 ? refused : .raw(.counted($0)) }
            let rest = batch.rest(after: first)
            let overtakes = first[0] == refused && first[2] != refused
            guard bits != 0, !overtakes else {
                #expect(rest == nil)
                batch.received(first)
                #expect(batch.outcomes == first)
                continue
            }
            let missing = (0..<4).filter { first[$0] == refused }
            #expect(rest == missing.map { commands[$0] })
            var given = batch
            given.abandon(.deadlineExceeded)
            batch.received(missing.map { .raw(.counted($0 + 10)) })
            for index in 0..<4 {
                let isLate = missing.contains(index)
                #expect(batch.outcomes[index] == .raw(.counted(isLate ? index + 10 : index)))
                #expect(
                    given.outcomes[index]
                        == (isLate ? .refused(.deadlineExceeded) : .raw(.counted(index))))
            }
            #expect(batch.nextRun() == nil && given.nextRun() == nil)
        }
    }

    /// It may still be carried out, and then after what follows it.
    @Test func nothingIsSentBehindWhatIsUnknown() {
        var batch = BatchCoordinator(commands: [1, 2].map { Self.command("w", $0) })
        _ = batch.nextRun()
        let rest = batch.rest(after: [.refused(.outcomeUnknown("")), .refused(.noLeader)])
        #expect(rest == nil)
    }

    /// Puts and a range deletion reach the shard strictly in the order of the batch.
    @Test func aRangeDeleteGoesAlone() {
        let range = Command.raw(.deleteRange(.all, dryRun: false))
        let put = Command.raw(.put(RawPut(key: Key(utf8: "k"), value: [])))
        let dry = Command.raw(.deleteRange(.all, dryRun: true))
        var batch = BatchCoordinator(commands: [
            put, put, range, range, put, dry, .raw(.get(Key([1]))),
        ])
        var runs: [[Command]] = []
        while let run = batch.nextRun() {
            runs.append(run)
            batch.received(run.map { _ in .raw(.missing) })
        }
        #expect(runs == [[put, put], [range], [range], [put], [dry, .raw(.get(Key([1])))]])
    }

    /// Neither can see what the other does. Ranges that meet in a key keep their order instead.
    @Test func rangeDeletesWithoutACommonKeyGoTogether() {
        func delete(_ start: UInt8, _ end: UInt8) -> Command {
            .raw(.deleteRange(KeyRange(start: Key([start]), end: Key([end])), dryRun: false))
        }
        func runs(_ commands: [Command]) -> [Int] {
            var batch = BatchCoordinator(commands: commands)
            var counts: [Int] = []
            while let run = batch.nextRun() {
                counts.append(run.count)
                batch.received(run.map { _ in .raw(.missing) })
            }
            return counts
        }
        #expect(runs([delete(1, 3), delete(3, 5), delete(7, 9), delete(4, 6)]) == [3, 1])
        #expect(
            runs([delete(1, 3), delete(5, 7), .raw(.get(Key([1]))), delete(8, 9)]) == [2, 1, 1])
        let many = (0..<200).map { delete(UInt8($0), UInt8($0 + 1)) }
        #expect(runs(many) == [128, 72])
    }

    @Test func anAbandonedBatchHasAnOutcomeForEachCommandAndNoMoreRuns() {
        let commands = ["w", "r", "w"].enumerated().map { Self.command($1, $0) }
        for answered in 0...1 {
            var batch = BatchCoordinator(commands: commands)
            _ = batch.nextRun()
            if answered == 1 { batch.received([.raw(.missing)]) }
            batch.abandon(.deadlineExceeded)
            #expect(batch.outcomes.count == 3)
            #expect(batch.outcomes[2] == .refused(.deadlineExceeded))
            #expect(batch.nextRun() == nil)
        }
    }

    @Test func readsBehindAFullAnswerAreRefusedUnreadAndWritesGoOn() {
        let value = Outcome.raw(.found(RawValue(value: Bytes(repeating: 1, count: 4 << 20))))
        let letters = String(repeating: "r", count: 100) + "w" + String(repeating: "r", count: 9)
        let commands = letters.enumerated().map { Self.command($1, $0) }
        var batch = BatchCoordinator(commands: commands)
        var held = 0
        var wrote = 0
        while let run = batch.nextRun() {
            if run[0].isWrite { wrote += run.count } else { held += run.count }
            batch.received(run.map { $0.isWrite ? .raw(.deleted(previous: nil)) : value })
        }
        #expect(wrote == 1)
        #expect(held < 32, "\(held) values of 4 MiB in hand")
        #expect(batch.outcomes.count == commands.count)
        #expect(batch.outcomes[100] == .raw(.deleted(previous: nil)))
        #expect(batch.outcomes[99] == .refused(.answerTooLarge))
        #expect(batch.outcomes.last == .refused(.answerTooLarge))
    }
}
