// The phases of the coordinator of an open transaction, without a gateway.
import Base
import Commands
import Coordination
import Node
import Replication
import Testing
import Transactions

private let key = Fixture.key("k")
private let done = Outcome.transaction(
    TransactionOutcome(version: Timestamp(rawValue: 9), results: []))

/// Each method returns the actions of one event, as words.
private final class Host {
    static let id = OpenID(anchor: key, startedAt: WallTime(milliseconds: 1))
    var work = OpenTransaction(OpenCall(.begin, id), limits: OpenLimits(), at: Fixture.start)
    var now = Now(instant: Fixture.start, wall: WallTime(milliseconds: 2))
    /// The rights of further commits.
    var writable: [KeyRange]?
    private var sent: [OpenErrand: [Command]] = [:]
    private var calls: UInt64 = 0

    var lastCaller: RequestName { RequestName(UnitAddress(core: 0, unit: .gateway), calls) }

    func step(_ event: OpenTransaction.Event) -> [String] {
        var turn = OpenTransaction.Turn(now: now, date: now.wall, regions: RegionMap())
        work.step(event, &turn)
        for case .send(let commands, let errand, _) in turn.actions { sent[errand] = commands }
        return turn.actions.compactMap {
            switch $0 {
            case .reply(_, let outcome): outcome.report.map { "\($0.status)" } ?? "unknown"
            case .send(_, let errand, _): "\(errand)"
            case .commit: "commit"
            case .read: "read"
            case .renew: "renew"
            case .withdraw, .stopRead, .keepHistory: nil
            }
        }
    }

    func call(_ kind: OpenCall.Kind, writeCount: Int = 0, reserving ranges: [KeyRange] = [])
        -> [String]
    {
        var call = OpenCall(kind, Self.id)
        call.work.then = (0..<writeCount).map {
            .delete($0 == 0 ? key : Fixture.key("k\($0)"), returnPrevious: false)
        }
        call.reserved = ranges
        if kind == .commit { call.writable = writable }
        calls += 1
        return step(
            .called(
                .init(
                    caller: lastCaller, content: call, deadline: now.instant + .seconds(30),
                    byteCount: 0)))
    }

    func answer(_ errand: OpenErrand, _ outcome: Outcome = .open(OpenReport(.absent))) -> [String] {
        sent[errand].map { step(.answered(errand, $0, [outcome])) } ?? ["not asked"]
    }

    func pass(_ time: Duration) -> [String] {
        now.instant = now.instant + time
        return step(.deadlineReached)
    }

    func beginWithLock() {
        #expect(call(.begin, writeCount: 1) + answer(.lock, done) == ["lock", "open"])
    }
}

@Suite struct OpenTransactionTests {
    private let host = Host()

    @Test func itsEndIsReportedOnceItsLocksAreFree() {
        host.beginWithLock()
        #expect(host.call(.commit) == ["commit"])
        #expect(host.step(.ran(done)) == ["release"] && !host.work.isDone)
        #expect(host.answer(.release) == ["committed"] && host.work.isDone)
        #expect(host.call(.commit) == ["committed"])
    }

    @Test func nothingEndsItWhileItCommits() {
        host.beginWithLock()
        #expect(
            host.call(.commit) + host.step(.cancelled(host.lastCaller)) == ["commit", "unknown"])
        #expect(host.call(.step) + host.call(.rollback) == ["committing"])
        #expect(host.pass(.seconds(20)) + host.step(.lostLocks(in: .all)) == ["renew"])
        #expect(host.step(.planOutdated) == ["commit"])
        #expect(host.step(.ran(done)) + host.answer(.release) == ["release", "committed"])
    }

    /// History: (1) a put times out, (2) the commit that was queued behind it writes the rest. So
    /// the failure of such a step rolls the transaction back.
    @Test func aCommitBehindAFailedWriteRollsBack() {
        #expect(host.call(.begin) + host.call(.step, writeCount: 1) == ["open", "lock"])
        let writer = host.lastCaller
        #expect(host.call(.commit) + host.step(.cancelled(writer)) == ["release", "refused"])
        #expect(host.answer(.release) == ["rolledBack"])
    }

    @Test(arguments: [[], ["j"], ["k/"], ["a", "l"]] as [[String]])
    func aCommitNeedsTheRightForEachBufferedKey(prefixes: [String]) {
        host.beginWithLock()
        host.writable = prefixes.map { KeyRange(prefix: Fixture.key($0)) }
        #expect(host.call(.commit) + host.call(.status) == ["forbidden", "open"])
        host.writable = ["a", "k", "x"].map { KeyRange(prefix: Fixture.key($0)) }
        #expect(host.call(.commit) == ["commit"])
    }

    @Test func theRightsOfACommitApplyToAWriteThatStillWaits() {
        #expect(host.call(.begin) + host.call(.step, writeCount: 1) == ["open", "lock"])
        host.writable = []
        #expect(host.call(.commit) + host.answer(.lock, done) == ["open", "forbidden"])
    }

    /// A subject may commit with a new JWT that has fewer rights, so the commit carries the ranges
    /// that this JWT may write. The coordinator checks its buffer only when all earlier calls have
    /// ended, so that a repeated commit still gets its outcome.
    @Test func aRepeatedCommitWithFewerRightsLearnsTheOutcome() {
        host.beginWithLock()
        host.writable = [.all]
        #expect(host.call(.commit) == ["commit"])
        host.writable = []
        #expect(host.call(.commit) + host.step(.ran(done)) == ["release"])
        #expect(host.answer(.release) == ["committed", "committed"])
    }

    @Test func itExpiresUnlessItIsKeptAlive() {
        host.beginWithLock()
        #expect(host.pass(.seconds(9)) + host.call(.keepalive) == ["renew", "open"])
        #expect(host.pass(.seconds(9)) + host.pass(.seconds(1)) == ["renew", "release"])
        #expect(host.answer(.release) + host.call(.commit) == ["expired"])
    }

    @Test func aLostLockThatAnotherHasTakenIsAConflict() {
        host.beginWithLock()
        #expect(host.step(.lostLocks(in: .all)) == ["retake"])
        #expect(host.answer(.retake, .commitStep(.held(key))) == ["release"])
        #expect(host.answer(.release) + host.call(.commit) == ["conflict"])
    }

    @Test func itTakesLostLocksAgainOnePieceAtATime() {
        let count = StepCoordinator.keysAtOnce + 1
        #expect(
            host.call(.begin, writeCount: count) + host.answer(.lock, done) == ["lock", "lock"])
        #expect(host.answer(.lock, done) == ["open"])
        let lost = OpenTransaction.Event.lostLocks(in: .all)
        #expect(host.step(lost) + host.step(lost) == ["retake"])
        #expect(host.answer(.retake, .refused(.deadlineExceeded)) == [])
        #expect(host.step(lost) + host.answer(.retake, done) == ["retake", "retake"])
        #expect(host.step(lost) + host.answer(.retake, done) == [])
        #expect(host.step(lost) == ["retake"])
    }

    @Test func itBeginsWhenItsRangesAreClearAndClosed() {
        let clear = Outcome.open(OpenReport(.open))
        #expect(host.call(.begin, reserving: [.all]) + host.answer(.reserve) == ["reserve"])
        #expect(host.pass(.milliseconds(2)) == ["reserve"])
        #expect(host.answer(.reserve, clear) + host.answer(.reserve, clear) == ["reserve", "open"])
        #expect(host.call(.rollback) + host.answer(.release) == ["release", "rolledBack"])
    }
}
