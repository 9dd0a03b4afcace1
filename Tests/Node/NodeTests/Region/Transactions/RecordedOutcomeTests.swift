// A request with an `Idempotency-Key` takes effect once, whatever happens between two attempts.
import Base
import Commands
import Node
import Storage
import Testing
import Transactions

@Suite struct RecordedOutcomeTests {
    private static let account = Key(utf8: "account")

    /// - Parameter request: what the client has sent; nil for a question about the outcome.
    private static func withdraw(
        _ name: String = "payment", request: String? = "withdraw 30"
    ) -> Command {
        let identity = TransactionIdentity(
            anchor: account, name: Bytes(name.utf8),
            fingerprint: request.map { Fingerprint(of: Bytes($0.utf8)) })
        let withdrawal = Transaction.Operation.increment(account, delta: -30, timeToLive: nil)
        return .transaction(
            Transaction(then: request == nil ? [] : [withdrawal], identity: identity))
    }

    private static func balance(_ host: inout ShardHost) -> Bytes? {
        let read = Command.transaction(Transaction(then: [.get(account)]))
        guard case .transaction(let outcome)? = host.run(read),
            case .found(let value)? = outcome.results.first
        else { return nil }
        return value.value
    }

    private static func outcome(_ outcome: Outcome?) throws -> TransactionOutcome {
        guard case .transaction(let outcome)? = outcome else {
            throw DecodeError(expected: "an outcome, not \(outcome as Any)", offset: 0)
        }
        return outcome
    }

    private static func pass(_ seconds: UInt64, _ host: inout ShardHost) {
        host.now.instant = host.now.instant + .seconds(seconds)
        host.now.wall = host.now.wall.adding(seconds: seconds)
        host.step(.deadlineReached)
        host.settle()
    }

    @Test func aRepeatedRequestGetsTheFirstOutcome() throws {
        var host = ShardHost()
        let first = try Self.outcome(host.run(Self.withdraw()))
        #expect(first.results == [.incremented(-30, .never)] && !first.isReplayed)
        var again = try Self.outcome(host.run(Self.withdraw()))
        #expect(again.isReplayed)
        again.isReplayed = false
        #expect(again == first)
        let other = try Self.outcome(host.run(Self.withdraw(request: "withdraw 300")))
        #expect(other.failure == .nameReused)
        #expect(Self.balance(&host) == Bytes("-30".utf8))
        #expect(host.shard.counters.replays == 1)
    }

    /// The withdrawal may be in the log, below the version that the read would get.
    @Test func aFailedStoreServesNoSnapshot() {
        var host = ShardHost()
        _ = host.run(Self.withdraw("earlier"))
        _ = host.send(Self.withdraw())
        host.endTurn()
        host.step(.storeFailed(.failed("sync: input/output error")))
        host.endTurn()
        let both = Transaction(then: [.get(Self.account), .get(Key(utf8: "other"))])
        let read = host.send(Command.transaction(both))
        host.endTurn()
        guard case .refused(.storageFailed)? = host.replies[read]?.first else {
            Issue.record("\(String(describing: host.replies[read]))")
            return
        }
    }

    /// The second one arrives while the entry of the first one is on its way.
    @Test func twoAtTheSameTimeHaveOneEffect() throws {
        var host = ShardHost()
        let first = host.send(Self.withdraw())
        host.endTurn()
        let second = host.send(Self.withdraw())
        host.endTurn()
        #expect(host.replies[second] == nil)
        host.settle()
        #expect(try !Self.outcome(host.replies[first]?.first).isReplayed)
        #expect(try Self.outcome(host.replies[second]?.first).isReplayed)
        #expect(Self.balance(&host) == Bytes("-30".utf8))
    }

    /// The entry is committed, and its leader stops before it answers.
    @Test func theNextLeaderKnowsTheOutcome() throws {
        var host = ShardHost()
        _ = host.send(Self.withdraw())
        host.endTurn()
        host.sync()
        var next = ShardHost(store: host.store)
        next.now = host.now
        next.step(.deadlineReached)
        next.settle()
        #expect(try Self.outcome(next.run(Self.withdraw())).isReplayed)
        #expect(Self.balance(&next) == Bytes("-30".utf8))
    }

    /// History: (1) the request is delayed, (2) its client hears that it is not committed and
    /// begins anew, (3) the request arrives.
    @Test func aRequestThatWasReportedAsNotCommittedNeverIs() throws {
        var host = ShardHost()
        let asked = try Self.outcome(host.run(Self.withdraw(request: nil)))
        #expect(!asked.isCommitted && asked.failure == .cancelled)
        let late = try Self.outcome(host.run(Self.withdraw()))
        #expect(late.failure == .cancelled && !late.isReplayed)
        #expect(Self.balance(&host) == nil)
        let done = try Self.outcome(host.run(Self.withdraw("second payment")))
        let told = try Self.outcome(host.run(Self.withdraw("second payment", request: nil)))
        #expect(told.isCommitted && told.version == done.version)
    }

    @Test func anOutcomeIsKeptForADayAndThenDeleted() throws {
        var host = ShardHost()
        _ = host.run(Self.withdraw())
        let recorded = host.engine.count(in: OutcomeSpace.all)
        #expect(recorded == 1)
        let pause = UInt64(Limits.outcomeRoundPause.components.seconds)
        for _ in 0..<Limits.outcomeKeptSeconds / pause - 1 { Self.pass(pause, &host) }
        #expect(try Self.outcome(host.run(Self.withdraw())).isReplayed)
        for _ in 0..<4 { Self.pass(pause, &host) }
        #expect(host.engine.count(in: OutcomeSpace.all) == 0)
        #expect(try !Self.outcome(host.run(Self.withdraw())).isReplayed)
        #expect(Self.balance(&host) == Bytes("-60".utf8))
    }

    /// A leader that starts with a clock that is years ahead keeps to the record.
    @Test func aClockThatIsAheadDoesNotEndIt() throws {
        var host = ShardHost()
        _ = host.run(Self.withdraw())
        host.now.wall = host.now.wall.adding(seconds: 10 * Limits.outcomeKeptSeconds)
        #expect(try Self.outcome(host.run(Self.withdraw())).isReplayed)
        #expect(Self.balance(&host) == Bytes("-30".utf8))
    }

    /// Nothing is written if the outcome could not be recorded.
    @Test func aResponseThatIsTooLargeIsRefusedBeforeTheWrite() throws {
        var host = ShardHost()
        let value = Bytes(repeating: 1, count: Limits.outcomeBytes)
        let put = Transaction.Operation.put(
            Self.account, value, timeToLive: nil, returnPrevious: false)
        _ = host.run(.transaction(Transaction(then: [put])))
        let identity = TransactionIdentity(
            anchor: Self.account, name: [1], fingerprint: Fingerprint(of: []))
        let delete = Transaction.Operation.delete(Self.account, returnPrevious: true)
        let outcome = host.run(.transaction(Transaction(then: [delete], identity: identity)))
        #expect(outcome == .refused(.answerTooLarge))
        #expect(Self.balance(&host) == value)
    }
}

extension KeyValueEngine {
    fileprivate func count(in range: KeyRange) -> Int {
        var count = 0
        do {
            _ = try view().scan(.raw, range, reverse: false, tier: .disk) { _, _ in
                count += 1
                return .more
            }
        } catch {
            Issue.record("\(error)")
        }
        return count
    }
}
