/// The progress of a `TwoPhaseCommit` under one start timestamp.
internal import Base
internal import Transactions

struct CommitAttempt: Sendable {
    var start = Timestamp.zero
    /// Whether `start` was issued before the request arrived (`SpareTimestamps`).
    var hasOldStart = false
    var nextPart = 0
    /// The parts that may have a lock and were sent no verdict.
    var locked: [Int] = []
    var prepared: [PreparedPart?] = []
    var answerBytes = 0
    var stepsInFlight = 0
    /// The outcome of a transaction that cannot commit.
    var failure: TransactionOutcome?
    /// Whether every part may still get a lock with a `minCommit`.
    var isAsync = false
    /// What the prewrites of such an attempt name as the keys of the transaction.
    var writes: [KeyRange]?
    /// The commit timestamp while parts are revised, and the parts that were not sent yet.
    var revision: (version: Timestamp, parts: [Int])?

    mutating func note(_ found: PreparedPart, ofPart part: Int) {
        prepared[part] = found
        if found.minCommit == nil { isAsync = false }
        answerBytes += found.outcome.byteCount
        if answerBytes > Limits.batchAnswerBytes {
            prepared[part]?.excess = .answer
            prepared[part]?.outcome.results = []
        }
    }

    /// Whether an operation has failed by a time before the request. Unlike a result, a failure
    /// does not say until when it holds. History that a new attempt prevents: (1) a text expires at
    /// 100, and a client finds it missing, (2) its increment of that key starts with a spare
    /// timestamp of 90, (3) the prewrite finds the text, and reports that it is no number.
    var hasOutdatedFailure: Bool {
        hasOldStart && prepared.contains { $0?.excess != nil || $0?.outcome.failure != nil }
    }

    /// The parts that have read a value which has expired at this version.
    func partsOutdated(at version: Timestamp) -> [Int] {
        prepared.indices.filter { prepared[$0]?.validUntil.map { $0 <= version.wall } == true }
    }
}
