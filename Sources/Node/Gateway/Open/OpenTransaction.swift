/// The coordinator of one open transaction. It runs one step or commit at a time.
///
///     idle ─▶ step (`StepRun`) ─▶ idle ─▶ commit ─▶ release the locks ─▶ reply
///                                         ▲    └─ another transaction has a key ─▶ wait for it ┐
///                                         └────────────────────────────────────────────────────┘
///
/// It stores nothing. Without it, a question about the outcome ends the transaction.
/// `OpenTransaction+Locks` keeps and releases its locks.
internal import Base
internal import Commands
internal import Coordination
internal import Replication
internal import Transactions

struct OpenTransaction: Sendable {
    struct Call: Sendable {
        /// nil after its reply.
        var caller: RequestName?
        let content: OpenCall
        let deadline: Instant
        let byteCount: Int
    }

    enum Event {
        case called(Call)
        case cancelled(RequestName)
        /// The outcomes are nil if the keys span regions by now.
        case answered(OpenErrand, [Command], [Outcome]?)
        case ran(Outcome)
        case deadlineReached
        /// It expires at this time at the latest.
        case limited(until: Instant)
    }

    enum Action {
        case reply(RequestName, Outcome)
        case send([Command], OpenErrand, until: Instant)
        case withdraw(OpenErrand)
        /// Carry out a read or a commit like a request, and report with `ran`.
        case read(Transaction, until: Instant)
        case commit(CommitDraft, until: Instant)
        case stopRead
        case keepHistory(Timestamp)
    }

    /// What one event is handled with, and what follows from it.
    struct Turn {
        let now: Now
        let regions: RegionMap
        var actions: [Action] = []
    }

    private static let unknown = Outcome.refused(
        .outcomeUnknown("the commit has not ended in time"))
    /// The repeated commits that may wait. One that fails at once begins the next, recursively.
    private static let endingsMax = 8

    let id: OpenID
    let limits: OpenLimits
    private let idleSeconds: UInt64
    var buffer = OpenBuffer()

    private var current: Call?
    /// nil while `current` is a commit that was sent.
    private(set) var run: StepRun?
    private var queue: [Call] = []
    private var queuedBytes = 0
    private var idleEnd: Instant
    private var lifeEnd: Instant
    /// How it has ended. The replies wait until the locks are free, because a client may try them.
    private(set) var end: OpenReport?
    private var lastReplies: [(caller: RequestName, outcome: Outcome)] = []

    var search: DeadlockSearch?
    var renewalAt: Instant
    var errandCounts: [OpenErrand: Int] = [:]
    var keepsHistory = false

    init(_ begin: OpenCall, limits: OpenLimits, at now: Instant) {
        (id, self.limits, idleSeconds) = (begin.id, limits, begin.idleSeconds)
        idleEnd = now + .seconds(idleSeconds)
        lifeEnd = now + .seconds(Limits.openSecondsMax)
        renewalAt = now + limits.renewal
    }

    var isCommitting: Bool { current != nil && run == nil }
    var isDone: Bool { end != nil && errandCounts[.release, default: 0] == 0 }
    var byteCount: Int {
        Limits.bytesPerOpenCall + buffer.byteCount + queuedBytes + (current?.byteCount ?? 0)
    }

    private var expiry: Instant {
        isCommitting ? .distantFuture : current == nil ? min(idleEnd, lifeEnd) : lifeEnd
    }

    var deadline: Instant {
        end == nil ? min(expiry, renewalAt, search?.deadline ?? .distantFuture) : .distantFuture
    }

    mutating func step(_ event: Event, _ turn: inout Turn) {
        switch event {
        case .called(let call): accept(call, &turn)
        case .cancelled(let caller):
            cancel(caller, &turn)
            // Its time is over, and a release may have to wait for a leader.
            if let place = lastReplies.firstIndex(where: { $0.caller == caller }) {
                turn.actions.append(.reply(caller, lastReplies.remove(at: place).outcome))
            }
        case .answered(let errand, let commands, let outcomes):
            errandCounts[errand]? -= 1
            if outcomes == nil { releaseAgain(commands[0], &turn) }
            guard end == nil else { break }
            guard errand == .lock else {
                follow(outcomes?.first, of: commands[0], errand, &turn)
                break
            }
            stopSearch(&turn)
            run?.receive(locks: outcomes, of: commands, in: &buffer)
            advance(&turn)
        case .ran(let outcome) where isCommitting: conclude(outcome, &turn)
        case .ran(let outcome):
            run?.receive(read: outcome, in: &buffer)
            advance(&turn)
        case .limited(let end): lifeEnd = min(lifeEnd, end)
        case .deadlineReached where end != nil: break
        case .deadlineReached where expiry <= turn.now.instant: finish(OpenReport(.expired), &turn)
        case .deadlineReached: keepLocks(&turn)
        }
        while current == nil, !queue.isEmpty { beginNext(&turn) }
        if errandCounts[.release, default: 0] == 0 {
            turn.actions += exchange(&lastReplies, with: []).map(Action.reply)
        }
    }

    // MARK: Calls

    private mutating func accept(_ call: Call, _ turn: inout Turn) {
        if end == nil, expiry <= turn.now.instant { finish(OpenReport(.expired), &turn) }
        if call.content.kind == .rollback, end == nil, !isCommitting {
            finish(OpenReport(.rolledBack), &turn)
        }
        if let end { return reply(to: call, end, &turn) }
        switch call.content.kind {
        case .keepalive, .status:
            if call.content.kind == .keepalive {
                idleEnd = turn.now.instant + .seconds(idleSeconds)
            }
            reply(to: call, OpenReport(.open), &turn)
        case .findWait:
            let wait = run?.awaited.first.map { [KeyUse(id, $0.key)] }
            reply(to: call, OpenReport(.open, uses: wait ?? []), &turn)
        case .step where (queue.last ?? current).map({ !$0.isStep }) == true:
            reply(to: call, OpenReport(.committing), &turn)
        case _ where queue.suffix(Self.endingsMax).count { !$0.isStep } == Self.endingsMax:
            if let caller = call.caller { turn.actions.append(.reply(caller, Self.unknown)) }
        case .begin, .step, .commit, .adopt, .rollback:
            queue.append(call)
            queuedBytes += call.byteCount
        }
    }

    private mutating func beginNext(_ turn: inout Turn) {
        let call = queue.removeFirst()
        queuedBytes -= call.byteCount
        guard end == nil, call.content.kind != .rollback else { return accept(call, &turn) }
        current = call
        guard call.isStep else { return commit(&turn) }
        run = StepRun(call.content, in: buffer, limits: limits, until: call.waitEnd(at: turn.now))
        advance(&turn)
    }

    private mutating func cancel(_ caller: RequestName, _ turn: inout Turn) {
        if let place = queue.firstIndex(where: { $0.caller == caller }) {
            let call = queue.remove(at: place)
            queuedBytes -= call.byteCount
            turn.actions.append(
                .reply(caller, call.isStep ? .open(.init(.deadlineExceeded)) : Self.unknown))
        } else if current?.caller == caller {
            guard isCommitting else { return fail(OpenReport(.deadlineExceeded), &turn) }
            current?.caller = nil
            turn.actions.append(.reply(caller, Self.unknown))
        }
    }

    private mutating func reply(to call: Call, _ report: OpenReport, _ turn: inout Turn) {
        guard let caller = call.caller else { return }
        var report = report
        let now = turn.now.instant
        if report.status == .open {
            let idle = current == nil ? idleEnd : now + .seconds(idleSeconds)
            let left = max(now, min(idle, lifeEnd)).since(now).wholeNanoseconds / 1_000_000
            report.expiresAt = WallTime(milliseconds: turn.now.wall.milliseconds + left)
        }
        let outcome = call.content.kind == .adopt ? report.ofAdopted : .open(report)
        lastReplies.append((caller, outcome))
    }

    // MARK: Steps

    private mutating func advance(_ turn: inout Turn) {
        guard let call = current else { return }
        let now = turn.now.instant
        guard now < call.deadline else { return fail(OpenReport(.deadlineExceeded), &turn) }
        switch run?.next(in: &buffer, by: turn.regions, at: now) {
        case .lock(let commands)?:
            search = run.flatMap {
                DeadlockSearch(
                    of: id, awaiting: $0.awaited, hasLocks: !buffer.locks.isEmpty, at: now)
            }
            send(commands, .lock, until: call.deadline, &turn)
        case .read(let read)?: turn.actions.append(.read(read, until: call.deadline))
        case .end(let report)? where report.status == .open:
            if let unlocked = run.take()?.unlock(in: &buffer), !unlocked.isEmpty {
                withdraw(.retake, &turn)
                release(unlocked, isEnd: false, &turn)
            }
            if call.isStep { complete(report, &turn) } else { commit(&turn) }
        case .end(let report)?: fail(report, &turn)
        case nil: break
        }
    }

    private mutating func complete(_ report: OpenReport, _ turn: inout Turn) {
        idleEnd = turn.now.instant + .seconds(idleSeconds)
        if let call = current.take() { reply(to: call, report, &turn) }
    }

    /// Ends the current call without an effect.
    mutating func fail(_ report: OpenReport, _ turn: inout Turn) {
        let kind = current?.content.kind
        if kind == .adopt, report.status == .deadlock || report.status == .conflict {
            // It has read nothing yet, and keeps its age.
            let taken = stopRun(&turn)
            release(taken + buffer.locks, isEnd: false, &turn)
            buffer = OpenBuffer()
            return commit(&turn)
        }
        // The client of a failed `begin` has no id with which it could roll back.
        guard kind != .begin, kind != .adopt, report.status != .conflict, report.status != .deadlock
        else { return finish(report, &turn) }
        release(stopRun(&turn), isEnd: false, &turn)
        complete(report, &turn)
    }

    /// Returns the locks of the run.
    private mutating func stopRun(_ turn: inout Turn) -> [LockedKey] {
        guard let stopped = run.take() else { return [] }
        stopSearch(&turn)
        withdraw(.lock, &turn)
        withdraw(.retake, &turn)
        turn.actions.append(.stopRead)
        return stopped.takeBack(in: &buffer)
    }

    // MARK: The end

    private mutating func commit(_ turn: inout Turn) {
        guard let call = current else { return }
        guard turn.now.instant < call.deadline else {
            return fail(OpenReport(.deadlineExceeded), &turn)
        }
        let body = call.content.work
        if call.content.kind == .commit {
            guard buffer.fits(limits, with: body.then) else {
                return fail(OpenReport(.tooLarge), &turn)
            }
            // Reads of one snapshot need no check.
            if buffer.writes.isEmpty, buffer.locks.isEmpty, body == Transaction(then: []) {
                var report = OpenReport(.committed)
                report.version = buffer.snapshot
                return finish(report, &turn)
            }
        }
        withdraw(.retake, &turn)
        turn.actions.append(
            .commit(CommitDraft(buffer: buffer, call: call.content), until: call.deadline))
    }

    private mutating func conclude(_ outcome: Outcome, _ turn: inout Turn) {
        guard let call = current else { return }
        let isAdopted = call.content.kind == .adopt
        switch outcome {
        case .commitStep(.held(let key)) where isAdopted || buffer.lock(of: key) == nil:
            // In ascending order it has no deadlock with clients that keep this order too.
            let higher = isAdopted ? buffer.locks.filter { $0.key > key } : []
            let keys = [key] + higher.map(\.key)
            release(higher, isEnd: false, &turn)
            buffer.forgetLocks(Set(keys))
            run = StepRun(locking: keys, for: id, until: call.waitEnd(at: turn.now))
            advance(&turn)
        case .commitStep(.held(let key)):
            finish(OpenReport(.conflict, uses: [KeyUse(id, key)]), &turn)
        case .refused(.staleRoute): commit(&turn)
        case .transaction(let ended) where !isAdopted: finish(OpenReport(ended), &turn)
        case .refused(.versionExpired) where !isAdopted: finish(OpenReport(.expired), &turn)
        case .refused(let refusal) where !outcome.isUnknown: fail(OpenReport(refusal), &turn)
        default:
            // The record of the outcome answers all further calls.
            if let caller = current?.caller.take() { turn.actions.append(.reply(caller, outcome)) }
            finish(OpenReport(.absent), &turn)
        }
    }

    private mutating func finish(_ report: OpenReport, _ turn: inout Turn) {
        for errand in [OpenErrand.renew, .retake] { withdraw(errand, &turn) }
        let taken = stopRun(&turn)
        release(taken + buffer.locks, isEnd: true, &turn)
        (end, buffer) = (report, OpenBuffer())
        if let call = current.take() { reply(to: call, report, &turn) }
    }
}

extension OpenTransaction.Call {
    fileprivate var isStep: Bool { content.kind == .begin || content.kind == .step }

    /// The wait ends in time for an answer that names the lock.
    fileprivate func waitEnd(at now: Now) -> Instant {
        let left = max(deadline, now.instant).since(now.instant)
        return now.instant + min(content.wait, left - min(left / 4, Limits.lockTimeoutNotice))
    }
}

extension OpenReport {
    /// The failure of an ordinary transaction that has not got its locks.
    fileprivate var ofAdopted: Outcome {
        let lock = uses.first.map { Refusal.locked(LockID(start: .zero, part: 0, anchor: $0.key)) }
        return outcomes.first ?? .refused(lock ?? .deadlineExceeded)
    }
}
