/// The progress of a `TwoPhaseCommit` under one start timestamp.
internal import Base
internal import Commands
internal import JSONPatches
internal import Replication
internal import Transactions

struct CommitAttempt: Sendable {
    typealias Answer = (step: CommitStep, outcome: Outcome)

    var start = Timestamp.zero
    /// Whether `start` was issued before the request arrived (`SpareTimestamps`).
    var hasOldStart = false
    /// When the attempt began its prewrites, and later when it began its newest round of probes.
    var beganAt = Instant.origin
    var nextPart = 0
    /// The parts that may have a lock and were sent no verdict.
    var locked: [Int] = []
    var prepared: [PreparedPart?]
    private var answerBytes = 0
    private var patchedBytes = 0
    private(set) var undoneBytes = 0
    var stepsInFlight = 0
    /// The outcome of a transaction that cannot commit.
    var failure: TransactionOutcome?
    /// Whether every part may still get a lock with a `minCommit`.
    var isAsync = false
    /// What the prewrites of such an attempt name as the keys of the transaction.
    var writes: [KeyRange]?
    /// The answers that are held back until the parts with the name and its alias have answered;
    /// nil outside this wait. History without it: (1) a request is repeated after its commit, (2) a
    /// part finds that commit as a conflict, (3) the client gets 409 instead of the recorded
    /// outcome.
    private var early: [Answer]?
    /// The results of an async commit that records its outcome, and in the end that record.
    var results: [PartResults?] = []
    var record: Bytes = []
    /// The commit timestamp while parts are revised, and the parts that were not sent yet.
    var revision: (version: Timestamp, parts: [Int])?
    var probes: ClaimProbes?
    /// Whether a revision has a claim that was not probed before the commit timestamp.
    private(set) var hasLateClaims = false

    init(partCount: Int = 0) { prepared = Array(repeating: nil, count: partCount) }

    mutating func note(_ found: PreparedPart, ofPart part: Int) {
        if revision != nil, prepared[part].map(found.claimsMore) == true { hasLateClaims = true }
        prepared[part] = found
        if found.minCommit == nil { isAsync = false }
        undoneBytes += found.undoneBytes
        patchedBytes += found.outcome.patchedBytes
        if hasPatchedTooMuch, found.outcome.failure == nil {
            prepared[part]?.outcome.failure = .notPatched(PatchFailure(.commitTooLarge), key: nil)
        }
        answerBytes += found.outcome.byteCount
        if answerBytes > Limits.batchAnswerBytes {
            prepared[part]?.excess = .answer
            prepared[part]?.outcome.results = []
        }
    }

    var awaitsNames: Bool { early != nil }

    /// Returns the answers that count now, first those of the parts with a name. These parts wait
    /// for no running transaction while another part has keys.
    mutating func collect(_ answer: Answer, hasAlias: Bool) -> [Answer] {
        early?.append(answer)
        guard moveToFront(answerOf: 0) else { return [] }
        if hasAlias, nextPart > 1, case .commitStep(.prepared)? = early?[0].outcome {
            guard moveToFront(answerOf: 1) else { return [] }
        }
        return early.take() ?? []
    }

    private mutating func moveToFront(answerOf part: Int) -> Bool {
        guard let place = early?.firstIndex(where: { $0.step.lock?.part == part }) else {
            return false
        }
        early?.swapAt(0, place)
        return true
    }

    private var hasPatchedTooMuch: Bool { patchedBytes > Limits.patchedBytes }

    /// The first prewrite of the next part, which is then in flight.
    mutating func nextPrewrite(of plan: CommitPlan, _ branch: CommitPlan.Branch) -> Prewrite {
        var next = prewrite(nextPart, of: plan, branch)
        (next.isAsync, next.writes) = (isAsync, writes)
        if isAsync, nextPart == 0 { next.secondaries = Array(plan.anchors.dropFirst()) }
        if isAsync { next.positions = plan.positions(ofPart: nextPart) }
        if next.positions != nil, nextPart == 0 { early = [] }
        // This branch cannot commit. Only the comparisons are needed, which may choose the other.
        if hasPatchedTooMuch { next.work.then = [] }
        locked.append(nextPart)
        nextPart += 1
        return next
    }

    /// The same for the next part to revise; nil if none is left.
    mutating func nextRevision(of plan: CommitPlan, _ branch: CommitPlan.Branch) -> Prewrite? {
        guard let part = revision?.parts.popLast() else { return nil }
        answerBytes -= prepared[part]?.outcome.byteCount ?? 0
        patchedBytes -= prepared[part]?.outcome.patchedBytes ?? 0
        var next = prewrite(part, of: plan, branch)
        next.revisedAt = revision?.version
        return next
    }

    private mutating func prewrite(_ part: Int, of plan: CommitPlan, _ branch: CommitPlan.Branch)
        -> Prewrite
    {
        stepsInFlight += 1
        return Prewrite(
            id: LockID(start: start, part: part, anchor: plan.anchors[part]),
            primary: LockID(start: start, part: 0, anchor: plan.anchors[0]),
            work: plan.work(ofPart: part, branch), canWait: false)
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

extension Outcome {
    /// Whether a joined primary may owe this outcome to its keys or its level, before its leader
    /// has looked for a record. History if the client heard it: (1) a request commits, (2) an open
    /// transaction locks its key, (3) the repetition is refused instead of getting its outcome.
    var needsSeparateName: Bool {
        switch refusal {
        // Sending the name in a part of its own would fare no better, or no time is left.
        case .noLeader?, .staleRoute?, .overloaded?, .deadlineExceeded?, .locked?, .keyLocked?:
            false
        // A leader gives these refusals only after it has found no recorded outcome.
        case .diskFull?, .quotaExceeded?, .outcomesExceeded?, .allowanceExceeded?, .versionExpired?:
            false
        default: true
        }
    }
}
