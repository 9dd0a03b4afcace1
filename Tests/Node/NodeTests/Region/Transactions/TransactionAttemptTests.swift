// What becomes of the result of a rule, and when a transaction decides again.
import Base
import Commands
import Node
import Replication
import Testing
import Transactions

@Suite struct TransactionAttemptTests {
    private var attempt = TransactionAttempt()
    private var time = RegionTime(of: .first, settings: ShardSettings())

    private func step(_ ruling: TransactionRuling, isNamed: Bool = false, isOracle: Bool = true)
        -> String
    {
        switch attempt.step(after: ruling, isNamed: isNamed, isOracle: isOracle) {
        case .askForTime: "ask"
        case .commit: "commit"
        case .store: "store"
        case .answer: "answer"
        case .refuse(let refusal): "\(refusal)"
        }
    }

    @Test func onlyTheFailureOfANamedRequestIsRecorded() {
        for ruling: TransactionRuling in [
            .conflicting([]), .failed(.notIncremented(nil, key: .least)),
        ] {
            #expect(step(ruling) == "answer" && step(ruling, isNamed: true) == "commit")
        }
    }

    @Test mutating func aFailureByAnOldTimeIsDecidedOnceMore() {
        #expect(step(.rangeTooLarge) == "rangeTooLarge")
        #expect(step(.rangeTooLarge, isOracle: false) == "ask")
        attempt.noteTime()
        #expect(step(.rangeTooLarge, isOracle: false) == "rangeTooLarge")
    }

    @Test mutating func aValueThatExpiresBeforeTheCommitOutdatesTheDecision() {
        let end = Part.wall(1_000)
        let early = attempt.stamp(writes: true, validUntil: end, from: &time, at: Part.now(999))
        #expect(early == .version(Part.version(999)))
        let late = (0..<Limits.decisionsWithoutLocks).map { _ in
            attempt.stamp(writes: true, validUntil: end, from: &time, at: Part.now(1_000))
        }
        #expect(late.first == .outdated(by: end, isStarved: false))
        #expect(late.last == .outdated(by: end, isStarved: true))
    }

    @Test mutating func aTransactionWithoutWritesHasTheTimeOfItsDecision() {
        attempt.noteDecision(by: Part.wall(500))
        let stamp = attempt.stamp(
            writes: false, validUntil: Part.wall(600), from: &time, at: Part.now(900))
        #expect(stamp == .version(Part.version(500)))
    }

    @Test mutating func aGrantedTimestampIsUsedOnce() {
        attempt.noteTimestamp()
        _ = attempt.stamp(writes: true, validUntil: nil, from: &time, at: Part.now(1))
        #expect(!attempt.hasTimestamp)
    }
}
