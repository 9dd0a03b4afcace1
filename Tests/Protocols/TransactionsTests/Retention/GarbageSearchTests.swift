// What is collected never changes what a read at the safe point or above finds.
import Base
import Storage
import Testing
import Transactions

@Suite struct GarbageSearchTests {
    private static let keys = ["a", "a\0", "b", "c"].map { Key(utf8: $0) }

    private static func state(
        _ engine: MemoryEngine, at version: Timestamp
    ) throws -> [VersionLookup] {
        let reader = VersionReader(
            engine.view(), at: version, wall: version.wall, tier: .disk)
        return try keys.map { try reader.get($0) }
    }

    private static func delete(_ keys: [Key], in engine: MemoryEngine) throws {
        var batch = WriteBatch()
        for key in keys { batch.delete(.raw, key) }
        try engine.write(batch, sync: false)
    }

    /// Returns where each step began.
    @discardableResult
    private static func pass(_ search: GarbageSearch, over engine: MemoryEngine) throws -> [Key] {
        var starts: [Key] = []
        var next: GarbageSearch.Cursor? = .start
        while let start = next, starts.count < 1_000 {
            starts.append(start.key)
            let finding = try search.step(from: start, over: engine.view())
            try delete(finding.keys, in: engine)
            next = finding.next
        }
        return starts
    }

    /// One key with a hundred values and then a deletion.
    private static func deletedCounter() throws -> MemoryEngine {
        let engine = MemoryEngine()
        var batch = WriteBatch()
        for number in 1...101 as ClosedRange<UInt64> {
            var writes = PendingWrites()
            writes.write(keys[0], number == 101 ? .delete : .put([1], .never))
            writes.store(at: Timestamp(rawValue: number), into: &batch)
        }
        try engine.write(batch, sync: false)
        return engine
    }

    /// An engine steps over every deleted record, so no step may begin before an earlier one.
    @Test func thePassOverAHotKeyNeverGoesBack() throws {
        let engine = try Self.deletedCounter()
        var scope = GarbageSearch.Scope()
        scope.byteLimit = 100
        let search = GarbageSearch(safePoint: Timestamp(rawValue: 200), scope: scope)
        let starts = try Self.pass(search, over: engine)
        #expect(starts.count > 10 && starts == Set(starts).sorted())
        #expect(try search.step(from: .start, over: engine.view()).visits == 0)
    }

    @Test func aCursorInsideAKeyThatASplitHasTakenDeletesNothingOfIt() throws {
        let engine = try Self.deletedCounter()
        var scope = GarbageSearch.Scope()
        scope.byteLimit = 100
        let safePoint = Timestamp(rawValue: 200)
        let first = try GarbageSearch(safePoint: safePoint, scope: scope)
            .step(from: .start, over: engine.view())
        scope.keys = KeyRange(start: Self.keys[2])
        let second = try GarbageSearch(safePoint: safePoint, scope: scope)
            .step(from: try #require(first.next), over: engine.view())
        #expect(first.next?.hiddenBy != nil && second.keys.isEmpty && second.next == nil)
    }

    @Test func anExpiredValueStaysUntilItsExpiryRecordIsHistory() throws {
        let engine = MemoryEngine()
        func write(_ write: PendingWrites.Write, at milliseconds: UInt64) throws {
            var (writes, batch) = (PendingWrites(), WriteBatch())
            writes.write(Self.keys[0], write)
            writes.store(at: Timestamp(WallTime(milliseconds: milliseconds)), into: &batch)
            try engine.write(batch, sync: false)
        }
        func garbage(at milliseconds: UInt64) throws -> Int {
            try GarbageSearch(safePoint: Timestamp(WallTime(milliseconds: milliseconds)))
                .step(from: .start, over: engine.view()).versionCount
        }
        try write(.put([1], .after(1)), at: 100)
        #expect(try garbage(at: 5_000) == 0)
        try write(.expire, at: 6_000)
        #expect(try garbage(at: 5_000) == 0)
        #expect(try garbage(at: 6_000) == 2)
    }

    @Test func theProgressHasFrozenBytes() throws {
        var progress = CleanupProgress()
        progress.versions.beganAt.milliseconds = 1
        progress.versions.horizon.milliseconds = 2
        progress.versions.next = GarbageSearch.Cursor(
            Key([9, 9]), hiddenBy: Timestamp(rawValue: 3))
        progress.outcomes.next = .start
        func words(_ numbers: Bytes) -> Bytes {
            numbers.flatMap { Bytes(repeating: 0, count: 7) + [$0] }
        }
        let parts: [Bytes] = [words([1, 2, 3]), [2, 9, 9], words([0, 0, 0]), [1, 0], [0]]
        #expect(progress.encoded == Bytes(parts.joined()))
        #expect(RegionRecords.first.cleanup == Key(utf8: "scleanup"))
        #expect(try CleanupProgress(.found(progress.encoded)) == progress)
        #expect(try CleanupProgress(.found(CleanupProgress().encoded)) == CleanupProgress(.missing))
    }

    @Test(arguments: 0..<60 as Range<UInt64>)
    func readsFromTheSafePointOnFindTheSame(seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        let engine = MemoryEngine()
        var versions: [Timestamp] = []
        for step in 1...80 as ClosedRange<UInt64> {
            let version = Timestamp(WallTime(milliseconds: step * 100))
            var writes = PendingWrites()
            let key = Self.keys.randomElement(using: &generator) ?? Self.keys[0]
            let expiry: PendingWrites.Expiry =
                Bool.random(using: &generator) ? .after(1) : .never
            let isDeletion = Int.random(in: 0..<3, using: &generator) == 0
            writes.write(key, isDeletion ? .delete : .put(Bytes("\(step)".utf8), expiry))
            var batch = WriteBatch()
            writes.store(at: version, into: &batch)
            try engine.write(batch, sync: false)
            versions.append(version)
        }
        let place = Int.random(in: 0..<versions.count, using: &generator)
        let kept = versions[place...]
        let before = try kept.map { try Self.state(engine, at: $0) }

        // Small steps, each of which may be the last one before a crash.
        var scope = GarbageSearch.Scope()
        scope.byteLimit = Int.random(in: 1...200, using: &generator)
        scope.visitLimit = Int.random(in: 1...20, using: &generator)
        var next: GarbageSearch.Cursor? = .start
        var steps = 0
        while let start = next, steps < 1_000 {
            // The safe point rises during the pass.
            let safePoint = versions[min(place, place / 2 + steps)]
            let finding = try GarbageSearch(safePoint: safePoint, scope: scope)
                .step(from: start, over: engine.view())
            try Self.delete(finding.keys, in: engine)
            #expect(try kept.map { try Self.state(engine, at: $0) } == before)
            next = finding.next
            steps += 1
        }
        #expect(next == nil)

        // After one whole pass nothing is left that no read can see.
        let search = GarbageSearch(safePoint: versions[place], scope: scope)
        try Self.pass(search, over: engine)
        #expect(try kept.map { try Self.state(engine, at: $0) } == before)
        let whole = GarbageSearch(safePoint: versions[place])
        #expect(try whole.step(from: .start, over: engine.view()).keys.isEmpty)
        var left = 0
        _ = try engine.view().scan(
            .raw, VersionedSpace.range(.all), reverse: false, tier: .disk
        ) { _, _ in
            left += 1
            return .more
        }
        #expect(left <= versions.count - place - 1 + Self.keys.count)
    }
}
