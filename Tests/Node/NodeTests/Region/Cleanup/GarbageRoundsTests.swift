// Every leader refuses old versions once they may be collected.
import Base
import Commands
import Node
import Storage
import Testing
import Transactions

@Suite struct GarbageRoundsTests {
    private static let key = Key(utf8: "k")

    private static func put(_ value: String) -> Command {
        .transaction(
            Transaction(then: [
                .put(key, Bytes(value.utf8), timeToLive: nil, returnPrevious: false)
            ]))
    }

    private static func get(at version: Timestamp) -> Command {
        var transaction = Transaction(then: [.get(key)])
        transaction.asOf = .version(version)
        return .transaction(transaction)
    }

    private static func version(_ outcome: Outcome?) throws -> Timestamp {
        guard case .transaction(let outcome)? = outcome else { throw StrangeOutcome() }
        return outcome.version
    }

    private struct StrangeOutcome: Error {}

    private static func isExpired(_ outcome: Outcome?) -> Bool {
        if case .refused(.versionExpired)? = outcome { true } else { false }
    }

    private static func pass(_ duration: Duration, _ host: inout ShardHost) {
        host.now.instant = host.now.instant + duration
        host.now.wall = host.now.wall.adding(seconds: UInt64(duration.components.seconds))
        host.step(.deadlineReached)
        host.settle()
    }

    @Test func aVersionIsReadableForTheTimeOfHistoryAndNoLonger() throws {
        var host = ShardHost()
        let first = try Self.version(host.run(Self.put("1")))
        _ = host.run(Self.put("2"))
        Self.pass(Limits.historyKept - .seconds(2), &host)
        let early = host.run(Self.get(at: first))
        guard case .transaction(let outcome)? = early else { throw StrangeOutcome() }
        guard case .found(let value)? = outcome.results.first else { throw StrangeOutcome() }
        #expect(value.value == Bytes("1".utf8))
        // The read holds the version for twice as long.
        Self.pass(Limits.historyKept * 2 + .seconds(2), &host)
        Self.pass(Limits.garbageRoundPause, &host)
        #expect(Self.isExpired(host.run(Self.get(at: first))))
    }

    /// History: (1) a client reads the first page of a scan and pauses for longer than history is
    /// kept, (2) every key is written again, (3) the client asks for the next page.
    @Test func aScanGoesOnAfterALongPause() throws {
        var host = ShardHost()
        for name in ["a", "b"] {
            _ = host.run(
                .transaction(
                    Transaction(then: [
                        .put(Key(utf8: name), [1], timeToLive: nil, returnPrevious: false)
                    ])))
        }
        var scan = Transaction.Scan(range: .all)
        scan.limit = 1
        let page = Transaction(then: [.scan(scan)])
        let version = try Self.version(host.run(.transaction(page)))
        Self.pass(Limits.historyKept * 3 / 2, &host)
        _ = host.run(Self.put("2"))
        Self.pass(Limits.garbageRoundPause, &host)
        var next = page
        next.asOf = .version(version)
        #expect(!Self.isExpired(host.run(.transaction(next))))
    }

    private static func storedVersions(_ host: borrowing ShardHost) throws -> Int {
        var count = 0
        let range = VersionedSpace.range(.all)
        _ = try host.engine.view().scan(.raw, range, reverse: false, tier: .disk) { _, _ in
            count += 1
            return .more
        }
        return count
    }

    /// Deletes of one batch have timestamps of one millisecond, and nothing is written after them.
    @Test func everythingThatWasDeletedAtOnceIsRemoved() throws {
        var host = ShardHost()
        let keys = (0..<5).map { Key(utf8: "k\($0)") }
        for key in keys {
            let put = Transaction.Operation.put(key, [1], timeToLive: nil, returnPrevious: false)
            _ = host.run(.transaction(Transaction(then: [put])))
        }
        Self.pass(.seconds(1), &host)
        for key in keys {
            let delete = Transaction.Operation.delete(key, returnPrevious: false)
            _ = host.send(.transaction(Transaction(then: [delete])))
        }
        host.settle()
        #expect(try Self.storedVersions(host) == 10)
        Self.pass(Limits.historyKept + .seconds(1), &host)
        Self.pass(Limits.garbageRoundPause, &host)
        #expect(try Self.storedVersions(host) == 0)
    }

    /// No reader thread has time for the first search, and nothing is written until the second one.
    @Test func aRoundThatFailedIsRepeated() throws {
        var settings = ShardSettings()
        settings.waitingReads = ShardSettings(readsWaitingLimit: 1).waitingReads
        var host = ShardHost(settings: settings)
        _ = host.run(Self.put("1"))
        Self.pass(.seconds(1), &host)
        _ = host.run(Self.put("2"))
        _ = host.send(.transaction(Transaction(then: [.count(.all)])))
        host.endTurn()
        host.sync()
        #expect(host.readCount == 1)
        host.now.instant = host.now.instant + Limits.historyKept + .seconds(2)
        host.now.wall = host.now.wall.adding(seconds: 602)
        host.step(.deadlineReached)
        host.endTurn()
        host.sync()
        host.endTurn()
        #expect(try Self.storedVersions(host) == 2)
        host.settle()
        Self.pass(Limits.garbageRoundPause, &host)
        #expect(try Self.storedVersions(host) == 1)
    }

    /// An undo to the version 1 would delete everything.
    @Test func aNewClusterRefusesVersionsFromBeforeItsHistory() throws {
        var host = ShardHost()
        let first = try Self.version(host.run(Self.put("1")))
        Self.pass(.seconds(1), &host)
        #expect(Self.isExpired(host.run(Self.get(at: Timestamp(rawValue: 1)))))
        _ = host.run(Self.put("2"))
        _ = host.run(.transaction(Transaction(then: [.configure(.init(historySeconds: 60))])))
        for _ in 0..<2 { Self.pass(.seconds(60), &host) }
        #expect(Self.isExpired(host.run(Self.get(at: first))))
        #expect(try Self.storedVersions(host) == 1)
    }

    @Test func theLagShowsAReaderThatKeepsItsVersion() throws {
        var host = ShardHost()
        let first = try Self.version(host.run(Self.put("1")))
        for minute in 1...70 {
            if minute <= 40 { #expect(!Self.isExpired(host.run(Self.get(at: first)))) }
            _ = host.run(Self.put("2"))
            Self.pass(.seconds(60), &host)
            #expect(host.shard.cleanupLag == .seconds(minute < 59 ? max(0, minute - 10) * 60 : 0))
        }
    }

    @Test func aTimeNamesTheLastVersionOfItsMillisecond() throws {
        func version(_ asOf: Transaction.AsOf) -> Command {
            .transaction(Transaction(then: [], asOf: asOf))
        }
        var host = ShardHost()
        let first = try Self.version(host.run(Self.put("1")))
        Self.pass(.seconds(10), &host)
        let second = try Self.version(host.run(Self.put("2")))
        for (named, isFirst) in [
            (Transaction.AsOf.time(first.wall), true), (.age(seconds: 1), true),
            (.time(second.wall), false), (.age(seconds: 0), false),
        ] {
            let found = try Self.version(host.run(version(named)))
            #expect(first <= found)
            #expect((found < second) == isFirst)
            guard case .transaction(let read)? = host.run(Self.get(at: found)),
                case .found(let value)? = read.results.first
            else { throw StrangeOutcome() }
            #expect(value.version == (isFirst ? first : second))
        }
        let future = host.run(version(.time(host.now.wall.adding(seconds: 1))))
        guard case .refused(.versionUnknown)? = future else { throw StrangeOutcome() }

        Self.pass(Limits.historyKept * 2 + .seconds(1), &host)
        _ = host.run(Self.put("3"))
        Self.pass(Limits.garbageRoundPause, &host)
        #expect(Self.isExpired(host.run(version(.time(first.wall)))))
    }

    /// It does not know what its predecessor has collected unless it looks.
    @Test func aNewLeaderShowsNoVersionThatIsCollected() throws {
        var host = ShardHost()
        let first = try Self.version(host.run(Self.put("1")))
        Self.pass(.seconds(1), &host)
        _ = host.run(Self.put("2"))
        Self.pass(Limits.historyKept, &host)
        Self.pass(Limits.garbageRoundPause, &host)
        #expect(Self.isExpired(host.run(Self.get(at: first))))

        var next = ShardHost(store: host.store)
        next.now = host.now
        next.step(.deadlineReached)
        next.settle()
        Self.pass(.seconds(1), &next)
        Self.pass(.seconds(1), &next)
        #expect(Self.isExpired(next.run(Self.get(at: first))))
        _ = next.run(Self.put("3"))
        Self.pass(Limits.historyKept - .seconds(1), &next)
        #expect(Self.isExpired(next.run(Self.get(at: first))))
    }
}
