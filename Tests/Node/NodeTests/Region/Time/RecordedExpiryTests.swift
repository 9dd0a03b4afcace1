// A value has expired when the log says so: no restart, clock or other reader takes that back.
import Base
import Commands
import DequeModule
import Node
import Raw
import Replication
import Storage
import Testing

@Suite struct RecordedExpiryTests {
    private static func put(
        _ value: String, for seconds: UInt64?, if condition: RawCondition = .none
    ) -> Command {
        .raw(
            .put(
                RawPut(
                    key: Key(utf8: "k"), value: Bytes(value.utf8), timeToLive: seconds,
                    condition: condition)))
    }

    private static func record(of engine: MemoryEngine) throws -> TimeRecord? {
        guard case .found(let value) = try engine.get(.raw, TimeRecord.key, tier: .disk) else {
            return nil
        }
        return try TimeRecord(decoding: value)
    }

    private static let asks: [(Command, Outcome)] = [
        (.get("k"), .raw(.missing)),
        (.raw(.count(.all)), .raw(.counted(0))),
        (.raw(.scan(RawScan(range: .all))), .raw(.page(RawPage()))),
        (put("2", for: nil, if: .present), .raw(.conditionFailed(actual: nil))),
        (.swap("k", "1", "2"), .raw(.notSwapped(previous: nil))),
    ]

    /// Started anew, the node has the clock of the first start: earlier than the expiry.
    @Test(arguments: asks.indices) func whatWasReportedAsExpiredStaysGone(ask: Int) throws {
        let (command, outcome) = Self.asks[ask]
        var host = ShardHost()
        _ = host.run(Self.put("1", for: 10))
        host.now.instant = host.now.instant + .seconds(11)
        host.now.wall = host.now.wall.adding(seconds: 11)
        #expect(host.run(command) == outcome)
        var again = ShardHost(store: host.store)
        again.step(.deadlineReached)
        again.settle()
        #expect(again.now.wall < host.now.wall)
        #expect(again.run(.get("k")) == .raw(.missing))
    }

    @Test func aKeyThatHasExpiredIsTakenWithOneEntry() throws {
        var host = ShardHost()
        _ = host.run(Self.put("1", for: 10))
        host.now.instant = host.now.instant + .seconds(11)
        host.now.wall = host.now.wall.adding(seconds: 11)
        _ = host.send(Self.put("2", for: nil, if: .absent))
        host.endTurn()
        #expect(try host.batches.map(\.count) == [2], "the value and the record")
        host.settle()
        #expect(host.run(.get("k")) == .found("2"))
    }

    @Test func nothingIsRecordedWhereNothingExpires() throws {
        var host = ShardHost()
        _ = host.run(Self.put("1", for: nil))
        _ = host.run(.get("k"))
        _ = host.run(.get("other"))
        Self.passDeadlines(&host) { _ in }
        #expect(try Self.record(of: host.engine) == nil)
    }

    /// Until there are none.
    private static func passDeadlines(
        _ host: inout ShardHost, _ look: (MemoryEngine) throws -> Void
    ) rethrows {
        for _ in 0..<100 {
            guard let due = host.shard.nextDeadline else { return }
            let next = max(due, host.now.instant)
            let passed = next.since(host.now.instant).wholeNanoseconds / 1_000_000
            host.now = Now(
                instant: next, wall: WallTime(milliseconds: host.now.wall.milliseconds + passed))
            host.step(.deadlineReached)
            host.settle()
            try look(host.engine)
        }
        Issue.record("the shard never comes to rest")
    }

    /// Once a minute, and no more when all has expired.
    @Test func theTimeIsRecordedWhileAValueCanExpire() throws {
        var host = ShardHost()
        _ = host.run(Self.put("1", for: 100))
        var times: [UInt64] = [1_000_000]
        try Self.passDeadlines(&host) { engine in
            let time = try #require(try Self.record(of: engine)).expired.milliseconds
            if time != times.last { times.append(time) }
        }
        #expect(times == [1_000_000, 1_060_000, 1_120_000])
    }

    @Test func aFollowerHasItsLeaderRecordTheTime() throws {
        var host = try GroupHost(1...3)
        let leader = try #require(host.leader)
        let follower = host.followers[0]
        leader.send(Self.put("1", for: 2))
        try host.pass(.seconds(1))
        follower.send(.get("k"), ReadRule(replica: .follower))
        try host.pass(.seconds(2))
        let before = try #require(follower.shard.timeOfExpiry(at: host.now))
        follower.send(.get("k"), ReadRule(replica: .follower))
        try host.settle()
        #expect(follower.outcomes.count == 2)
        #expect(follower.outcomes.last == .raw(.missing))
        let after = try #require(follower.shard.timeOfExpiry(at: host.now))
        #expect(after >= before.adding(seconds: 2))
        #expect(leader.shard.timeOfExpiry(at: host.now) == after)
    }

    /// It shows what was there as long ago as its bound allows, and never says by its own clock
    /// that a value has expired.
    @Test func aStaleReadWithoutALeaderShowsAnOlderState() throws {
        var host = try GroupHost(1...3)
        let leader = try #require(host.leader)
        let follower = host.followers[0]
        leader.send(Self.put("1", for: 2))
        try host.pass(.seconds(1))
        host.cut = [follower.store.number]
        try host.pass(.seconds(4))
        for bound in [10_000, 1_000] as [UInt32] {
            follower.send(.get("k"), ReadRule(replica: .any, ageMillisecondsMax: bound))
            try host.pass(.seconds(4))
        }
        guard case .raw(.found)? = follower.outcomes.first else {
            Issue.record("\(follower.outcomes)")
            return
        }
        guard case .refused(.replicaTooStale)? = follower.outcomes.last else {
            Issue.record("\(follower.outcomes)")
            return
        }
    }

    /// A core without the replica cannot write the record. With a jump of the wall clock, the
    /// leader's time may have followed it before this core's.
    @Test(arguments: [false, true]) func anotherCorePassesTheReadOn(afterJump: Bool) throws {
        var host = ShardHost()
        _ = host.run(Self.put("1", for: 10))
        let address = UnitAddress(core: 1, unit: .shard)
        var reader = Shard(
            address: address, engine: host.engine, replica: nil,
            settings: ShardSettings(cores: 2))
        var effects: ShardEffects = []
        let later = Now(
            instant: host.now.instant + (afterJump ? .milliseconds(1) : .seconds(11)),
            wall: host.now.wall.adding(seconds: 11))
        func tell(_ body: Envelope.Body, at now: Now) {
            let envelope = Envelope(from: ShardHost.shardAddress, to: address, body: body)
            reader.take(.received(envelope), at: now, into: &effects)
        }
        tell(.toShard(.serving(true, number: 1, time: host.now.wall)), at: host.now)
        effects = []
        let request = RegionRequest(number: 1, deadline: .distantFuture, commands: [.get("k")])
        tell(.request(request), at: later)
        guard case .send(let envelope)? = effects.first, case .request = envelope.body else {
            Issue.record("\(effects)")
            return
        }
        #expect(envelope.to == ShardHost.shardAddress)
        #expect(reader.isIdle)
    }
}
