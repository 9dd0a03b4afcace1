// The cleanup advances under a steady load and frequent elections, and deletes nothing too early.
import API
import Base
import Commands
import Node
import Placement
import Replication
import Storage
import Testing
import Transactions

extension KeyValueEngine {
    fileprivate func recordCount(in range: KeyRange) throws -> Int {
        var count = 0
        _ = try view().scan(.raw, range, reverse: false, tier: .disk) { _, _ in
            count += 1
            return .more
        }
        return count
    }
}

@Suite struct SteadyCleanupTests {
    private static let versions = VersionedSpace.range(.all)

    private static func put(_ keys: [String], named name: String? = nil) -> Command {
        let keys = keys.map { Key(utf8: $0) }
        let identity = name.map {
            TransactionIdentity(
                anchor: keys[0], name: Bytes($0.utf8), fingerprint: Fingerprint(of: []))
        }
        let puts: [Transaction.Operation] = keys.map {
            .put($0, [1], timeToLive: nil, returnPrevious: false)
        }
        return .transaction(Transaction(then: puts, identity: identity))
    }

    private static func pass(seconds: UInt64, _ host: inout ShardHost) {
        host.now.instant = host.now.instant + .seconds(seconds)
        host.now.wall = host.now.wall.adding(seconds: seconds)
        host.step(.deadlineReached)
    }

    private static func restart(_ host: inout ShardHost, _ settings: ShardSettings) {
        var next = ShardHost(store: host.store, settings: settings)
        next.now = host.now
        next.step(.deadlineReached)
        for _ in 0..<3 {
            next.endTurn()
            next.sync()
        }
        host = next
    }

    /// Optimistic transactions read at ever newer versions.
    @Test func readsAtNewVersionsDoNotStopIt() throws {
        var settings = ShardSettings()
        settings.cleanup = CleanupSettings(historyKept: .seconds(10), roundPause: .seconds(1))
        settings.cleanup.holdsMax = 8
        var host = ShardHost(settings: settings)
        for _ in 0..<100 {
            guard case .transaction(let put)? = host.run(Self.put(["k"])) else { throw Refused() }
            let read = Transaction(then: [.get(Key(utf8: "k"))], asOf: .version(put.version))
            _ = host.run(.transaction(read))
            Self.pass(seconds: 1, &host)
            host.settle()
        }
        // The last 19 are held, and a merged hold ends up to six seconds late.
        let count = try host.engine.recordCount(in: Self.versions)
        #expect(count >= 19 && count <= 25)
    }

    private struct Refused: Error {}

    @Test func outcomesGoAlthoughNoLeaderLastsAnHour() throws {
        var host = ShardHost()
        _ = host.run(Self.put(["k"], named: "payment"))
        for term in 1...33 {
            Self.restart(&host, ShardSettings())
            host.settle()
            Self.pass(seconds: 3_000, &host)
            host.settle()
            let count = try host.engine.recordCount(in: OutcomeSpace.all)
            if term * 3_000 <= Int(Limits.outcomeKeptSeconds) { #expect(count == 1) }
        }
        #expect(try host.engine.recordCount(in: OutcomeSpace.all) == 0)
    }

    @Test(arguments: [false, true]) func aNewLeaderReadsNoRegionThatIsClean(isWritten: Bool) throws
    {
        var settings = ShardSettings()
        settings.cleanup = CleanupSettings(historyKept: .seconds(1), roundPause: .seconds(1))
        settings.cleanup.visitsPerStep = 5
        var host = ShardHost(settings: settings)
        /// Returns the number of log entries, one of which follows each step.
        func rest() -> UInt64 {
            let before = host.shard.groupStatus?.last ?? 0
            for _ in 0..<8 {
                Self.pass(seconds: 1, &host)
                host.settle()
            }
            return (host.shard.groupStatus?.last ?? 0) - before
        }
        _ = host.run(Self.put((0..<400).map { "k\($0)" }))
        #expect(rest() >= 80)
        if isWritten { _ = host.run(Self.put(["k7"])) }
        Self.restart(&host, settings)
        let entries = rest()
        #expect((entries >= 80) == isWritten, "\(entries) entries")
        #expect(try host.engine.recordCount(in: Self.versions) == 400)
    }

    enum Shortage: CaseIterable { case disk, quota, quotaOfRawKeys }

    @Test(arguments: Shortage.allCases)
    func aDebtSurvivesRestartsUntilSpaceIsShort(shortage: Shortage) throws {
        var settings = ShardSettings()
        settings.cleanup = CleanupSettings(historyKept: .seconds(1), roundPause: .seconds(1))
        var host = ShardHost(settings: settings)
        func versionsAfterRest() throws -> Int {
            for _ in 0..<5 {
                Self.pass(seconds: 1, &host)
                host.settle()
            }
            return try host.engine.recordCount(in: Self.versions)
        }
        _ = host.run(Self.put(["k"]))
        host.step(.shard(.placement(.measured([.first: Limits.regionBytes]))))
        #expect(try versionsAfterRest() == 1)
        _ = host.run(Self.put(["k"]))
        for _ in 0..<2 {
            Self.restart(&host, settings)
            #expect(try versionsAfterRest() == 2)
        }
        if shortage == .disk {
            var disk = DiskGuard()
            let needs = DiskGuard.Needs(flushBytes: 0, compactionBytes: 0, memtableBytes: 0)
            disk.observe(freeBytes: 1 << 25, capacityBytes: 1 << 30, freeFiles: nil, needs: needs)
            host.step(.shard(.diskSpace(disk)))
        } else {
            let space: KeySpace = shortage == .quota ? .versioned : .raw
            let quota = Quota("q", space: space, prefix: Key(utf8: "k"), bytes: 1)
            let body = Envelope.Body.placement(.exceeded(QuotaNotice(exceeded: [quota])))
            let shard = ShardHost.shardAddress
            host.step(.received(Envelope(from: shard, to: shard, body: body)))
        }
        #expect(try versionsAfterRest() == (shortage == .quotaOfRawKeys ? 2 : 1))
    }

    /// Only the last of 50 keys has garbage, and each leader has time for a few steps of one key.
    @Test func aPassEndsAlthoughNoLeaderOutlastsIt() throws {
        var settings = ShardSettings()
        settings.cleanup = CleanupSettings(historyKept: .seconds(1), roundPause: .seconds(1))
        settings.cleanup.visitsPerStep = 1
        var host = ShardHost(settings: settings)
        _ = host.run(Self.put((0..<49).map { "k\($0)" } + ["z"]))
        _ = host.run(Self.put(["z"]))
        for _ in 0..<60 {
            Self.restart(&host, settings)
            Self.pass(seconds: 1, &host)
            for _ in 0..<4 {
                host.endTurn()
                host.sync()
                host.finishReads()
            }
        }
        #expect(try host.engine.recordCount(in: Self.versions) == 50)
    }

    /// Store 2 leads the keys below `m`, and store 1 the others and the timestamps.
    private static func divided() throws -> ClusterGateway {
        try ClusterGateway.divided {
            $0.outcomeKept = .seconds(60)
            $0.outcomePause = .seconds(2)
        }
    }

    @Test func verdictsGoLongBeforeOutcomesAlsoWithAnIdleRegion() throws {
        let gateway = try Self.divided()
        try gateway.split("c", leader: 3)
        let body = #"{"then":[{"op":"put","key":"g","value":"1"},{"op":"delete","key":"z"}]}"#
        try gateway.pass(seconds: 10)
        try gateway.run(.post, "/v1/txn", body)
        try gateway.pass(seconds: 2)
        #expect(try gateway.cluster[1].engine.recordCount(in: OutcomeSpace.all) == 2)
        try gateway.pass(seconds: 14)
        #expect(try gateway.cluster[1].engine.recordCount(in: OutcomeSpace.all) == 0)
    }

    /// History: (1) a store lags in one region, and sees no lock there, (2) it deletes the verdict
    /// of the primary as the leader of another region, (3) the lock is rolled back.
    @Test func onlyTheSafePointsOfAllRegionsProveThatLocksAreGone() throws {
        let engine = MemoryEngine()
        let border = KeySpace.versioned.border(at: Key(utf8: "m"))
        let split = RegionSplit(of: .whole, border: border, child: GroupID(2))
        func limit(after key: Key, _ record: Bytes, in family: ColumnFamily) throws -> Timestamp {
            var batch = WriteBatch()
            batch.put(family, key, record)
            try engine.write(batch, sync: false)
            return try UnlockedVersions.limit(
                besides: split.parent.versionedRange, in: engine.view())
        }
        for region in [split.parent, split.child] {
            let key = RegionDescriptor.key(of: region.route.region)
            #expect(try limit(after: key, region.encoded, in: .meta) == .zero)
        }
        let (key, version) = (GroupID(2).records.safePoint, Timestamp(rawValue: 7))
        for start in [nil, Key(utf8: "c"), Key.least] {
            let record = SafePoint.encode(version, ofKeysFrom: start)
            #expect(try limit(after: key, record, in: .raw) == (start == .least ? version : .zero))
        }
    }

    /// The record of its time lets the region of `a` begin two days ahead of region 1.
    @Test func aRegionWhoseClockIsAheadKeepsItsOutcomes() throws {
        let gateway = try Self.divided()
        var record = TimeRecord()
        record.expired = gateway.cluster.now.wall.adding(seconds: 2 * 86_400)
        var batch = WriteBatch()
        batch.put(.raw, TimeRecord.key(of: GroupID(2)), record.encoded)
        for store in gateway.cluster.stores { try store.engine.write(batch, sync: true) }
        try gateway.transfer(below: "m", to: 3)
        try gateway.pass(seconds: 1)
        let region = try #require(gateway.cluster[3].statuses.first { $0.group == GroupID(2) })
        _ = gateway.cluster[3].send(Self.put(["a"], named: "payment"), by: region.region.route)
        try gateway.pass(seconds: 58)
        #expect(try gateway.cluster[3].engine.recordCount(in: OutcomeSpace.all) == 1)
        try gateway.pass(seconds: 10)
        #expect(try gateway.cluster[3].engine.recordCount(in: OutcomeSpace.all) == 0)
    }
}
