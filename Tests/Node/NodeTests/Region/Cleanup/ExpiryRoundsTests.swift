// Expired versioned values become expiry records, soon enough and never in place of a newer value.
import Base
import Commands
import Node
import Storage
import Testing
import Transactions

@Suite struct ExpiryRoundsTests {
    private static func put(_ key: String, seconds: UInt64?) -> Command {
        .transaction(
            Transaction(then: [
                .put(Key(utf8: key), [1], timeToLive: seconds, returnPrevious: false)
            ]))
    }

    /// The versions of a key, newest first, and whether each is an expiry record.
    private static func versions(
        _ key: String, _ host: borrowing ShardHost
    ) throws -> [(wall: WallTime, isExpiry: Bool)] {
        var found: [(wall: WallTime, isExpiry: Bool)] = []
        let range = VersionedSpace.versions(of: Key(utf8: key))
        _ = try host.engine.view().scan(.raw, range, reverse: false, tier: .disk) { key, record in
            let inverted = Bytes(key.suffix(8)).reduce(0 as UInt64) { $0 << 8 | UInt64($1) }
            let wall = Timestamp(rawValue: ~inverted).wall
            found.append((wall, Bytes(record) == VersionRecord.expiry))
            return .more
        }
        return found
    }

    private static func indexCount(_ host: borrowing ShardHost) throws -> Int {
        let end = WallTime(milliseconds: .max)
        let start = WallTime(milliseconds: 0)
        return try ExpiryIndex.due(
            from: start, through: end, limit: .max, in: host.engine.view()
        ).due.count
    }

    /// As a host does it: steps when the shard wants to, and at least every ten seconds.
    private static func pass(seconds: UInt64, _ host: inout ShardHost) {
        let end = host.now.instant + .seconds(Int64(seconds))
        while host.now.instant < end {
            let pause = host.now.instant + .seconds(10)
            let next = min(host.shard.nextDeadline ?? pause, pause, end)
            let later = max(next, host.now.instant + .milliseconds(1))
            let passed = later.since(host.now.instant).wholeNanoseconds
            // Whole milliseconds, so that both clocks advance by the same time.
            let milliseconds = passed / 1_000_000 + (passed % 1_000_000 == 0 ? 0 : 1)
            host.now.instant = host.now.instant + .milliseconds(Int64(milliseconds))
            host.now.wall.milliseconds += milliseconds
            host.step(.deadlineReached)
            host.settle()
        }
    }

    @Test(arguments: [1, 7, 3_600, 100_000] as [UInt64])
    func anExpiryIsRecordedWithinFiveSeconds(seconds: UInt64) throws {
        var host = ShardHost()
        _ = host.run(Self.put("k", seconds: seconds))
        let expiresAt = try #require(try Self.versions("k", host).first).wall
            .adding(seconds: seconds)
        Self.pass(seconds: seconds - 1, &host)
        #expect(try Self.versions("k", host).count == 1)
        Self.pass(seconds: 6, &host)
        let newest = try #require(try Self.versions("k", host).first)
        #expect(newest.isExpiry)
        #expect(newest.wall >= expiresAt)
        #expect(newest.wall <= expiresAt.adding(seconds: 5))
        #expect(try Self.indexCount(host) == 0)
        #expect(host.shard.counters.versionsExpired == 1)
    }

    @Test func aNewerValueStays() throws {
        var host = ShardHost()
        _ = host.run(Self.put("again", seconds: 5))
        _ = host.run(Self.put("for ever", seconds: 5))
        Self.pass(seconds: 2, &host)
        _ = host.run(Self.put("again", seconds: 20))
        _ = host.run(Self.put("for ever", seconds: nil))
        Self.pass(seconds: 10, &host)
        #expect(try Self.versions("again", host).map(\.isExpiry) == [false, false])
        #expect(try Self.versions("for ever", host).map(\.isExpiry) == [false, false])
        #expect(try Self.indexCount(host) == 1)
        Self.pass(seconds: 20, &host)
        #expect(try Self.versions("again", host).map(\.isExpiry) == [true, false, false])
        #expect(try Self.indexCount(host) == 0)
    }

    /// More than one log entry may contain, while the leader changes.
    @Test func aNewLeaderRecordsWhatIsLeft() throws {
        var host = ShardHost()
        let count = Limits.expiriesPerEntry * 2 + 10
        let puts = (0..<count).map { index -> Transaction.Operation in
            .put(Key(utf8: "k\(index)"), [1], timeToLive: 3, returnPrevious: false)
        }
        _ = host.run(.transaction(Transaction(then: puts)))
        var next = ShardHost(store: host.store)
        next.now = host.now
        Self.pass(seconds: 9, &next)
        #expect(next.shard.counters.versionsExpired == UInt64(count))
        #expect(try Self.indexCount(next) == 0)
        #expect(try Self.versions("k7", next).map(\.isExpiry) == [true, false])
    }
}
