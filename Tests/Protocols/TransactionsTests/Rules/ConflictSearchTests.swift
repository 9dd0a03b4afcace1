// What an optimistic transaction may not overlook, one test for each anomaly: what the isolation
// level `snapshot` allows, and what a read set prevents.
import Base
import Storage
import Synchronization
import Testing
import Transactions

/// A store that commits one transaction after the other, each with a version of its own.
private struct Store {
    let engine = MemoryEngine()
    var version = Timestamp(WallTime(milliseconds: 1_000_000))
    var wall: WallTime { version.wall }

    /// - Returns: the conflicts; empty if it was carried out.
    mutating func commit(_ transaction: Transaction) throws -> [Conflict] {
        version.rawValue += 1
        let reader = VersionReader(engine.view(), at: .newest, wall: wall, tier: .disk)
        switch try transaction.decide(with: reader) {
        case .decided(let decision):
            var batch = WriteBatch()
            decision.writes.store(at: version, into: &batch)
            try engine.write(batch, sync: false)
            return []
        case .conflicting(let conflicts): return conflicts
        default: throw DecodeError(expected: "a decision", offset: 0)
        }
    }

    /// Writes what the leader writes a moment after a value has expired.
    mutating func recordExpiry(of key: String) throws {
        version.rawValue += 1
        var batch = WriteBatch()
        batch.put(.raw, VersionedSpace.key(Key(utf8: key), at: version), VersionRecord.expiry)
        try engine.write(batch, sync: false)
    }

    mutating func pass(seconds: UInt64) { version = Timestamp(wall.adding(seconds: seconds)) }
}

/// Counts the records that scans visit.
private final class CountingView: EngineView {
    private let base: any EngineView
    let visits = Mutex(0)
    let scans = Mutex(0)

    init(_ base: any EngineView) { self.base = base }

    func get(_ family: ColumnFamily, _ key: Key, tier: ReadTier) throws(StorageError) -> Lookup {
        try base.get(family, key, tier: tier)
    }

    func newest(of group: Key, tier: ReadTier) throws(StorageError) -> Lookup {
        try base.newest(of: group, tier: tier)
    }

    func scan(
        _ family: ColumnFamily, _ range: KeyRange, reverse: Bool, tier: ReadTier,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome {
        scans.withLock { $0 += 1 }
        return try base.scan(family, range, reverse: reverse, tier: tier) { key, record in
            visits.withLock { $0 += 1 }
            return visit(key, record)
        }
    }
}

private func put(_ key: String, _ value: String = "1", _ timeToLive: UInt64? = nil)
    -> Transaction.Operation
{
    .put(Key(utf8: key), Bytes(value.utf8), timeToLive: timeToLive, returnPrevious: false)
}

private func delete(_ key: String) -> Transaction.Operation {
    .delete(Key(utf8: key), returnPrevious: false)
}

@Suite struct ConflictSearchTests {
    private typealias ReadSet = Transaction.ReadSet

    private static func keys(_ conflicts: [Conflict]) -> [String] {
        conflicts.map { String(decoding: $0.key.bytes, as: UTF8.self) + " " + $0.change.name }
    }

    @Test func aLostUpdateIsAConflictWithoutAReadSet() throws {
        var store = Store()
        _ = try store.commit(Transaction(then: [put("a")]))
        let read = store.version
        #expect(try store.commit(Transaction(then: [put("a", "2")])) == [])
        let late = Transaction(then: [put("b"), put("a", "2")], readSet: ReadSet(version: read))
        #expect(try Self.keys(store.commit(late)) == ["a put"])
        let fresh = Transaction(then: [put("a", "3")], readSet: ReadSet(version: store.version))
        #expect(try store.commit(fresh) == [])
    }

    /// Two doctors are on call. Each reads both keys and leaves.
    @Test func writeSkewIsAConflictOnlyWithTheKeysThatWereRead() throws {
        for readKeys in [[], [Key(utf8: "ada"), Key(utf8: "bob")]] {
            var store = Store()
            _ = try store.commit(Transaction(then: [put("ada"), put("bob")]))
            let readSet = ReadSet(version: store.version, keys: readKeys)
            #expect(try store.commit(Transaction(then: [delete("ada")], readSet: readSet)) == [])
            let second = try store.commit(Transaction(then: [delete("bob")], readSet: readSet))
            #expect(Self.keys(second) == (readKeys.isEmpty ? [] : ["ada delete"]))
        }
    }

    /// Both transactions read an empty range, and write different keys.
    @Test func aPhantomIsAConflictOnlyWithTheRangeThatWasRead() throws {
        for ranges in [[], [KeyRange(prefix: Key(utf8: "on-call/"))]] {
            var store = Store()
            _ = try store.commit(Transaction(then: [put("x")]))
            let readSet = ReadSet(version: store.version, ranges: ranges)
            let first = Transaction(then: [put("on-call/ada")], readSet: readSet)
            #expect(try store.commit(first) == [])
            let second = try store.commit(Transaction(then: [put("plan")], readSet: readSet))
            #expect(Self.keys(second) == (ranges.isEmpty ? [] : ["on-call/ada put"]))
        }
    }

    /// A lock that has ended cannot be renewed, although no other client wrote it.
    @Test func anExpirySinceTheReadIsAConflict() throws {
        var store = Store()
        _ = try store.commit(Transaction(then: [put("lock", "me", 10)]))
        let readSet = ReadSet(version: store.version)
        let renewal = Transaction(then: [put("lock", "me", 10)], readSet: readSet)
        store.pass(seconds: 9)
        let early = VersionReader(
            store.engine.view(), at: .newest, wall: store.wall, tier: .disk)
        guard case .decided(let decision) = try renewal.decide(with: early) else {
            throw DecodeError(expected: "a decision", offset: 0)
        }
        // The region decides again if the commit comes later than that.
        #expect(decision.validUntil == readSet.version.wall.adding(seconds: 10))
        store.pass(seconds: 1)
        #expect(try Self.keys(store.commit(renewal)) == ["lock expire"])
        let next = Transaction(then: [put("lock", "you")], readSet: ReadSet(version: store.version))
        #expect(try store.commit(next) == [])
    }

    /// `gone` expires before the read, `held` after it, and `brief` is written after it.
    @Test(arguments: [false, true])
    func anExpiryRecordChangesNoConflict(isRange: Bool) throws {
        let names = ["brief", "gone", "held"]
        var store = Store()
        _ = try store.commit(Transaction(then: [put("gone", "1", 1), put("held", "1", 3)]))
        store.pass(seconds: 2)
        let readSet = ReadSet(
            version: store.version, keys: isRange ? [] : names.map { Key(utf8: $0) },
            ranges: isRange ? [.all] : [])
        _ = try store.commit(Transaction(then: [put("brief", "1", 1)]))
        store.pass(seconds: 2)
        let late = Transaction(then: [put("z")], readSet: readSet)
        let before = try store.commit(late)
        #expect(Self.keys(before) == ["brief put", "held expire"])
        for name in names { try store.recordExpiry(of: name) }
        #expect(try store.commit(late) == before)
    }

    @Test func oldVersionsAndOverlappingRangesAreNotReadAgainAndAgain() throws {
        var store = Store()
        for _ in 0..<500 { _ = try store.commit(Transaction(then: [put("hot")])) }
        let ranges = (0..<100).map {
            KeyRange(start: Key(utf8: "a\($0)"), end: Key(utf8: "x\($0)"))
        }
        let readSet = ReadSet(version: store.version, ranges: ranges)
        _ = try store.commit(Transaction(then: [put("hotter"), put("x98"), put("x99")]))
        let view = CountingView(store.engine.view())
        let ruling = try Transaction(then: [put("z")], readSet: readSet)
            .decide(with: VersionReader(view, at: .newest, wall: store.wall, tier: .disk))
        let changed = ["hotter", "x98"].map { Conflict(Key(utf8: $0), .put, at: store.version) }
        #expect(ruling == .conflicting(changed))
        let visits = view.visits.withLock { $0 }
        #expect(visits < 50)
    }

    /// Each key is judged by its newest version, however many there are.
    @Test func aRangeNamesEachChangedKeyOnceAndNotMoreThanTheLimit() throws {
        var store = Store()
        _ = try store.commit(Transaction(then: [put("k")]))
        let readSet = ReadSet(version: store.version, ranges: [.all])
        for number in 0..<50 {
            _ = try store.commit(Transaction(then: [put("hot"), put("n\(number / 5)")]))
        }
        let few = try store.commit(Transaction(then: [put("z")], readSet: readSet))
        #expect(Self.keys(few) == ["hot put"] + (0..<10).map { "n\($0) put" })
        _ = try store.commit(Transaction(then: (0..<100).map { put("m\($0)") }))
        let many = try store.commit(Transaction(then: [put("z")], readSet: readSet))
        #expect(many.count == Limits.conflictsNamed)
    }
}

@Suite struct GapSearchTests {
    private static let names = (1_000..<3_000).map { "k\($0)" }
    private static let puts = names.map { put($0) }

    private func scans(of transaction: Transaction, in store: Store) throws -> Int {
        let view = CountingView(store.engine.view())
        let reader = VersionReader(view, at: .newest, wall: store.wall, tier: .disk)
        guard case .decided = try transaction.decide(with: reader) else { return -1 }
        return view.scans.withLock { $0 }
    }

    @Test func oneSeekDecidesAllKeysBeforeAStoredOne() throws {
        var store = Store()
        _ = try store.commit(Transaction(then: [put("k2000x"), put("z")]))
        let commit = Transaction(then: Self.puts, readSet: .init(version: store.version))
        #expect(try scans(of: commit, in: store) == 2)
        let absent = Self.names.map { Transaction.Comparison(Key(utf8: $0), .absent) }
        #expect(try scans(of: Transaction(comparisons: absent, then: []), in: store) == 2)
    }

    @Test func itRestsAmongStoredKeys() throws {
        var store = Store()
        _ = try store.commit(Transaction(then: Self.puts))
        let commit = Transaction(then: Self.puts, readSet: .init(version: store.version))
        let seeks = try scans(of: commit, in: store) - Self.puts.count
        #expect((1...Self.puts.count / 64).contains(seeks))
    }

    @Test(arguments: ["k1000", "k2000", "k2999"], [false, true])
    func aDeletionEndsAGap(key: String, descends: Bool) throws {
        var store = Store()
        _ = try store.commit(Transaction(then: [put(key)]))
        let commit = Transaction(
            then: descends ? Self.puts.reversed() : Self.puts,
            readSet: .init(version: store.version))
        _ = try store.commit(Transaction(then: [delete(key)]))
        let conflict = Conflict(Key(utf8: key), .delete, at: store.version)
        #expect(try store.commit(commit) == [conflict])
    }

    @Test func anIntentEndsAGap() throws {
        let store = Store()
        var batch = WriteBatch()
        batch.put(.raw, VersionedSpace.key(Key(utf8: "k2000"), at: .newest), Intent.encode(.delete))
        try store.engine.write(batch, sync: false)
        let absent = Self.names.map { Transaction.Comparison(Key(utf8: $0), .absent) }
        #expect(try scans(of: Transaction(comparisons: absent, then: []), in: store) == -1)
    }
}
