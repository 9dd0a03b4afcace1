// An undo restores exactly the state of its version, in one part or in many, and can be undone.
import Base
import Storage
import Testing
import Transactions

@Suite struct UndoRuleTests {
    private static let keys = ["a", "a\0", "b", "c", "d", "longer than eight"].map {
        Key(utf8: $0)
    }

    /// A store with its clock.
    private struct Store {
        let engine = MemoryEngine()
        var wall = WallTime(milliseconds: 1_000_000)
        var version = Timestamp.zero

        mutating func commit(_ writes: PendingWrites) throws {
            wall.milliseconds += 100
            version = Timestamp(wall)
            var batch = WriteBatch()
            writes.store(at: version, into: &batch)
            try engine.write(batch, sync: false)
        }

        mutating func put(_ key: Key, _ value: String, _ expiry: PendingWrites.Expiry = .never)
            throws
        {
            var writes = PendingWrites()
            writes.write(key, .put(Bytes(value.utf8), expiry))
            try commit(writes)
        }

        /// The values at a version that have not expired at `wall`, without their versions.
        func state(at version: Timestamp, wall: WallTime) throws -> [Bytes?] {
            let reader = VersionReader(engine.view(), at: version, wall: wall, tier: .disk)
            return try keys.map { key in
                guard case .found(let value) = try reader.get(key) else { return nil }
                return value.value
            }
        }

        var state: [Bytes?] { get throws { try state(at: .newest, wall: wall) } }

        /// One transaction of an undo.
        mutating func undo(
            _ undo: Transaction.Undo, to target: Timestamp, limit: UndoRule.Limit = .init()
        ) throws -> UndoResult {
            let reader = VersionReader(engine.view(), at: .newest, wall: wall, tier: .disk)
            let finding = try UndoRule(undo, to: target, limit: limit).compare(with: reader)
            guard case .changes(let result, let writes) = finding else { throw StrangeFinding() }
            if !undo.dryRun { #expect(writes.count == result.restored + result.deleted) }
            try commit(writes)
            return result
        }
    }

    private struct StrangeFinding: Error {}

    /// Up to a hundred versions per key, so that the comparison also seeks.
    private static func store(
        _ generator: inout SeededGenerator
    ) throws -> (store: Store, versions: [Timestamp]) {
        var store = Store()
        var versions: [Timestamp] = []
        for step in 0..<Int.random(in: 1...200, using: &generator) {
            var writes = PendingWrites()
            for _ in 0..<Int.random(in: 1...2, using: &generator) {
                let isHot = Bool.random(using: &generator)
                let key = isHot ? keys[2] : keys.randomElement(using: &generator) ?? keys[0]
                let expiry: PendingWrites.Expiry =
                    Int.random(in: 0..<4, using: &generator) == 0
                    ? .after(UInt64.random(in: 1...20, using: &generator)) : .never
                let isDeletion = Int.random(in: 0..<3, using: &generator) == 0
                writes.write(key, isDeletion ? .delete : .put(Bytes("\(step % 5)".utf8), expiry))
            }
            try store.commit(writes)
            versions.append(store.version)
        }
        return (store, versions)
    }

    @Test(arguments: 0..<80 as Range<UInt64>)
    func theStateIsThatOfTheVersion(seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        var (store, versions) = try Self.store(&generator)
        let target = try #require(versions.randomElement(using: &generator))
        let before = try store.state
        let wanted = try store.state(at: target, wall: store.wall)

        let plan = try store.undo(.init(range: .all, dryRun: true), to: target)
        #expect(try store.state(at: .newest, wall: store.wall) == store.state)
        let done = try store.undo(.init(range: .all), to: target)
        #expect(done.rest == nil && done.kept == 0)
        #expect((done.restored, done.deleted) == (plan.restored, plan.deleted))
        #expect(plan.changes.count == plan.restored + plan.deleted)
        // Values may expire while the clock advances, but none returns and none is lost.
        let after = try store.state
        for (value, earlier) in zip(after, wanted) where value != nil { #expect(value == earlier) }
        #expect(try store.state(at: store.version, wall: store.version.wall) == after)
        let still = try store.state(at: target, wall: store.wall)
        #expect(after == still)

        let again = try store.undo(.init(range: .all), to: target)
        #expect((again.restored, again.deleted) == (0, 0))

        // The undo is taken back like any other change.
        let undone = store.version
        let previous = versions.last ?? .zero
        _ = try store.undo(.init(range: .all), to: previous)
        #expect(undone < store.version)
        for (value, earlier) in zip(try store.state, before) where value != nil {
            #expect(value == earlier)
        }
        #expect(try store.state == store.state(at: previous, wall: store.wall))
    }

    @Test(arguments: 0..<80 as Range<UInt64>)
    func partsRestoreTheSameAndKeepLaterWrites(seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        var (store, versions) = try Self.store(&generator)
        let target = try #require(versions.randomElement(using: &generator))
        var limit = UndoRule.Limit()
        limit.keys = Int.random(in: 1...3, using: &generator)
        limit.bytes = Int.random(in: 1...100, using: &generator)
        limit.versions = Int.random(in: 1...50, using: &generator)

        var undo = Transaction.Undo(range: .all)
        var written: Set<Key> = []
        var parts = 0
        while true {
            let part = try store.undo(undo, to: target, limit: limit)
            parts += 1
            undo.until = undo.until ?? store.version
            guard let rest = part.rest else { break }
            try #require(rest.start > undo.range.start || parts == 1)
            undo.range = rest
            // A client writes between the parts, sometimes where the undo has not been yet.
            guard Bool.random(using: &generator) else { continue }
            let key = try #require(Self.keys.randomElement(using: &generator))
            try store.put(key, "new")
            written.insert(key)
        }
        #expect(parts <= Self.keys.count + 1)
        let wanted = try store.state(at: target, wall: store.wall)
        for ((key, value), earlier) in zip(zip(Self.keys, try store.state), wanted) {
            #expect(value == (written.contains(key) ? Bytes("new".utf8) : earlier), "\(key)")
        }
    }

    @Test func aRepeatedRequestKeepsWhatWasWrittenMeanwhile() throws {
        var store = Store()
        let (a, b) = (Self.keys[0], Self.keys[2])
        try store.put(a, "1")
        let target = store.version
        try store.put(a, "2")
        try store.put(b, "2")
        let undo = Transaction.Undo(range: .all, until: store.version)
        let first = try store.undo(undo, to: target)
        #expect((first.restored, first.deleted, first.kept) == (1, 1, 0))
        try store.put(b, "3")
        let second = try store.undo(undo, to: target)
        #expect((second.restored, second.deleted, second.kept) == (0, 0, 1))
        #expect(try store.state[2] == Bytes("3".utf8))
    }

    @Test func aVersionBelowTheSafePointIsRefused() throws {
        var store = Store()
        try store.put(Self.keys[0], "1")
        let target = store.version
        var batch = WriteBatch()
        let safePoint = Timestamp(rawValue: target.rawValue + 1)
        batch.put(.raw, SafePoint.key, SafePoint.encode(safePoint))
        try store.engine.write(batch, sync: false)
        let reader = VersionReader(
            store.engine.view(), at: .newest, wall: store.wall, tier: .disk)
        let finding = try UndoRule(.init(range: .all), to: target).compare(with: reader)
        #expect(finding == .expired(oldest: safePoint))
    }
}
