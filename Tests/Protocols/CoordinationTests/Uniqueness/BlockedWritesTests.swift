// The writes of a batch that need two phases commit together, with the results of their order.
import Base
import Commands
import Coordination
import Replication
import Testing
import Transactions

@Suite struct BlockedWritesTests {
    private typealias Row = (key: String, mail: String?)

    private let regions: UniqueRegions

    init() throws { regions = try UniqueRegions() }

    private func parts(of run: inout CrossRegionCoordinator) -> [CrossRegionCoordinator.Part] {
        (0..<100).compactMap { _ in run.nextPart(by: RegionMap()) }
    }

    /// Carries out a run whose leaders return every write.
    /// - Parameter interfere: may answer in the place of a coordinator.
    /// - Returns: the outcomes, and the number of writes in each transaction.
    private func carryOut(
        _ writes: [Transaction], interfere: (Transaction) throws -> Outcome? = { _ in nil }
    ) throws -> (outcomes: [Outcome], sizes: [Int]) {
        var (run, sizes) = (CrossRegionCoordinator(writes.map { .transaction($0) }), [Int]())
        for _ in 0..<1_000 where run.outcomes == nil {
            let next = parts(of: &run)
            try #require(next.count == 1)
            var outcomes = try next[0].commands.map(screened)
            if next[0].needsLocks, case .transaction(let joint) = next[0].commands[0] {
                sizes.append(joint.then.count)
                outcomes = [try interfere(joint) ?? commit(joint)]
            }
            run.receive(outcomes, of: next[0], isReturned: false)
        }
        return (try #require(run.outcomes), sizes)
    }

    private func carryOut(_ rows: [Row]) throws -> (refused: [Int], sizes: [Int]) {
        let writes = rows.map { key, mail in
            Transaction(then: [mail.map { .row(key, $0) } ?? .noRow(key)])
        }
        let (outcomes, sizes) = try carryOut(writes)
        for (row, outcome) in zip(rows, outcomes) where outcome.ended?.isCommitted != true {
            #expect(outcome.ended?.failure == .notUnique(index: "mail", key: Key(utf8: row.key)))
        }
        return (rows.indices.filter { outcomes[$0].ended?.isCommitted != true }, sizes)
    }

    /// A leader answers a failed condition by itself.
    private func screened(_ command: Command) throws -> Outcome {
        guard case .transaction(let write) = command else { return .refused(.noLeader) }
        let found = try regions.answer(
            .transaction(Transaction(comparisons: write.comparisons, then: [])))
        return found.ended?.mismatch == nil ? .retry(.inTwoPhases) : found
    }

    private func commit(_ joint: Transaction) throws -> Outcome {
        let commit = try ScheduledCommit(joint, in: regions)
        try commit.run()
        return try #require(commit.answer)
    }

    private func key(_ number: Int) -> String { "\(number % 2 == 0 ? "a" : "z")\(number)" }

    @Test func aShiftInAValidOrderIsOneCommit() throws {
        #expect(try carryOut((0..<100).map { (key($0), "\($0)") }) == ([], [100]))
        #expect(try carryOut((0..<100).reversed().map { (key($0), "\($0 + 1)") }) == ([], [100]))
        // In this order only the last row finds its new value free.
        let wrong = try carryOut((0..<100).map { (key($0), "\($0 + 2)") })
        #expect(wrong == (Array(0..<99), [100, 1]))
    }

    @Test(arguments: UInt64(0)..<30) func theResultsAreThoseOfTheOrder(seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        let count = [4, 12, 400][Int(seed % 3)]
        var mails: [String: String] = [:]
        for _ in 0..<3 {
            var numbers = (0..<min(2 * count, 100)).map { _ in
                Int.random(in: 0..<count, using: &generator)
            }
            if seed % 2 == 0 {
                numbers = Array((0..<count).shuffled(using: &generator).prefix(100))
            }
            let rows: [Row] = numbers.map {
                let mail = Int.random(in: 0...min(count, 150), using: &generator)
                return (key($0), mail == 0 ? nil : "\(mail)")
            }
            let wanted = rows.indices.filter { place in
                let (key, mail) = rows[place]
                if mails.contains(where: { $0.key != key && $0.value == mail }) { return true }
                mails[key] = mail
                return false
            }
            #expect(try carryOut(rows).refused == wanted)
        }
        #expect(try regions.locks().isEmpty)
    }

    @Test func manyDuplicatesCostOneAttempt() throws {
        _ = try carryOut((0..<80).map { (key($0), "\($0)") })
        let again = try carryOut((0..<100).map { (key($0 + 101), "\($0)") })
        #expect(again == (Array(0..<80), [100, 20]))
    }

    /// A write may be refused because of an earlier one of its batch, which then fails. So such a
    /// refusal counts only after the earlier write has committed.
    @Test func aRefusalThatRestsOnAnEarlierWriteWaitsForItsCommit() throws {
        let writes = ["a", "z"].map { Transaction(then: [.row($0, "x")]) }
        let (outcomes, sizes) = try carryOut(writes) {
            $0.then == writes[0].then ? .refused(.answerTooLarge) : nil
        }
        #expect(outcomes[0] == .refused(.answerTooLarge) && outcomes[1].ended?.isCommitted == true)
        #expect(sizes == [2, 1, 1])
    }

    @Test func conditionsThatFailMeanwhileAreFoundTogether() throws {
        let writes = (0..<40).map {
            Transaction(
                comparisons: [.init(Key(utf8: key($0)), .absent)], then: [.row(key($0), "\($0)")])
        }
        let (outcomes, sizes) = try carryOut(writes) { joint in
            for number in 0..<30 where joint.then.count == 40 {
                try regions.store(.row(key(number), "other\(number)"))
            }
            return nil
        }
        #expect(outcomes.prefix(30).allSatisfy { $0.ended?.mismatch?.index == 0 })
        #expect(outcomes.dropFirst(30).allSatisfy { $0.ended?.results.count == 1 })
        #expect(sizes == [40, 10])
    }

    @Test func anEarlierLeaderCausesNoFalseDuplicate() throws {
        regions.knowsHolders = false
        try regions.store(.row("z", "taken"))
        let rows: [Row] = [("a", "x"), ("b", "taken"), ("y", "x"), ("c", "w"), ("d", "v")]
        #expect(try carryOut(rows).refused == [1, 2])
    }

    @Test func aTransactionHasBoundedWrites() throws {
        let value = String(repeating: "x", count: Limits.jointBytes / 3)
        for (count, text, size) in [
            (Limits.jointWrites + 1, "", Limits.jointWrites), (4, value, 2),
        ] {
            let writes = (0..<count).map { Transaction(then: [.row(key($0), json: text)]) }
            #expect(try carryOut(writes) { _ in .refused(.noLeader) }.sizes == [size])
        }
    }

    @Test func noWriteOvertakesOneThatIsInDoubt() throws {
        let writes = ["a", "z", "a"].map { Transaction(then: [.row($0, $0)]) }
        let unknown = Outcome.refused(.outcomeUnknown(""))
        let (outcomes, sizes) = try carryOut(writes) { _ in unknown }
        #expect(outcomes == [unknown, unknown, .refused(.noLeader)] && sizes == [2])
    }
}

extension Outcome {
    fileprivate var ended: TransactionOutcome? {
        if case .transaction(let outcome) = self { outcome } else { nil }
    }
}
