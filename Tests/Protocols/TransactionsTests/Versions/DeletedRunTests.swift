// Scans skip the runs of deleted keys that earlier ones have found: how many records a queue costs,
// and that every result equals that of an engine without such runs.
import Base
import Storage
import Synchronization
import Testing
import Transactions

/// Counts the records that scans visit.
private final class CountingView: EngineView {
    private let base: any EngineView
    let visits = Mutex(0)

    init(_ base: any EngineView) { self.base = base }

    var deletedRuns: RunsOfView? { base.deletedRuns }

    func get(_ family: ColumnFamily, _ key: Key, tier: ReadTier) throws(StorageError) -> Lookup {
        try base.get(family, key, tier: tier)
    }

    func scan(
        _ family: ColumnFamily, _ range: KeyRange, reverse: Bool, tier: ReadTier,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome {
        try base.scan(family, range, reverse: reverse, tier: tier) { key, record in
            visits.withLock { $0 += 1 }
            return visit(key, record)
        }
    }
}

/// The same versions in an engine that keeps runs and in one that does not.
private struct Store {
    struct View {
        var skipping: any EngineView
        var plain: any EngineView
        var versions: ClosedRange<UInt64>
    }

    private let skipping: MemoryEngine
    private let plain = MemoryEngine()
    private(set) var version: UInt64 = 1
    private var safePoint: UInt64 = 1

    init(_ runs: DeletedRuns = DeletedRuns()) { skipping = MemoryEngine(runs: runs) }

    var view: View {
        View(skipping: skipping.view(), plain: plain.view(), versions: safePoint...version)
    }

    mutating func commit(_ numbers: some Sequence<Int>, _ record: Bytes) throws {
        version += 1
        var batch = WriteBatch()
        for number in numbers {
            batch.put(
                .raw, VersionedSpace.key(key(number), at: Timestamp(rawValue: version)), record)
        }
        try write(batch)
    }

    /// One step of the cleanup, which may end within a key.
    mutating func collect(keeping history: UInt64) throws {
        safePoint = max(safePoint, version - min(version, history))
        var scope = GarbageSearch.Scope()
        scope.byteLimit = 300
        let search = GarbageSearch(safePoint: Timestamp(rawValue: safePoint), scope: scope)
        var batch = WriteBatch()
        for key in try search.step(from: .start, over: plain.view()).keys {
            batch.delete(.raw, key)
        }
        try write(batch)
    }

    func write(_ batch: WriteBatch) throws {
        for engine in [skipping, plain] { try engine.write(batch, sync: false) }
    }
}

private let job = VersionRecord.encode([1], expiresAt: nil)

private func key(_ number: Int) -> Key { Key([UInt8(number >> 8), UInt8(number & 0xFF)]) }

private func page(
    _ range: KeyRange = .all, reverse: Bool = false, limit: Int = 1, at version: UInt64,
    in view: any EngineView
) throws -> (keys: [Key], visits: Int) {
    let counting = CountingView(view)
    let version = Timestamp(rawValue: version)
    var keys: [Key] = []
    _ = try VersionReader(counting, at: version, wall: version.wall, tier: .disk)
        .scan(range, reverse: reverse) { key, _ in
            keys.append(Key(Bytes(key)))
            return keys.count < limit ? .more : .stop
        }
    return (keys, counting.visits.withLock { $0 })
}

private func conflicts(
    in range: KeyRange, since version: UInt64, _ view: any EngineView
) throws -> (ruling: TransactionRuling, visits: Int) {
    let counting = CountingView(view)
    let readSet = Transaction.ReadSet(version: Timestamp(rawValue: version), ranges: [range])
    let reader = VersionReader(counting, at: .newest, wall: Timestamp.zero.wall, tier: .disk)
    let ruling = try Transaction(then: [], readSet: readSet).decide(with: reader)
    return (ruling, counting.visits.withLock { $0 })
}

@Suite struct DeletedRunTests {
    /// Jobs 1 to 2,000 are finished, and 0 or 2,001 waits.
    private static func queue(reverse: Bool = false) throws -> Store {
        var store = Store()
        try store.commit(reverse ? 0...2_000 : 1...2_001, job)
        try store.commit(1...2_000, VersionRecord.deletion)
        return store
    }

    @Test(arguments: [false, true])
    func onlyTheFirstScanPassesTheFinishedJobs(reverse: Bool) throws {
        let store = try Self.queue(reverse: reverse)
        let pages = try (0..<2).map { _ in
            try page(reverse: reverse, at: store.version, in: store.view.skipping)
        }
        #expect(pages.map(\.keys) == Array(repeating: [key(reverse ? 0 : 2_001)], count: 2))
        #expect(pages.map(\.visits) == [4_001, 1])
    }

    @Test func aReadOfThePastFindsTheFinishedJobs() throws {
        let store = try Self.queue()
        _ = try page(at: store.version, in: store.view.skipping)
        #expect(try page(at: store.version - 1, in: store.view.skipping).keys == [key(1)])
    }

    @Test func aJobThatIsWrittenIntoARunIsFoundWithoutPassingIt() throws {
        var store = try Self.queue()
        _ = try page(at: store.version, in: store.view.skipping)
        try store.commit([1_000], job)
        let found = try page(limit: 2, at: store.version, in: store.view.skipping)
        #expect(found.keys == [key(1_000), key(2_001)])
        #expect(found.visits < 50)
    }

    @Test func aRunOfAnOldViewDoesNotHideALaterJob() throws {
        var store = try Self.queue()
        let old = store.view
        try store.commit([1_000], job)
        #expect(try page(at: store.version - 1, in: old.skipping).keys == [key(2_001)])
        for _ in 0..<3 {
            #expect(try page(at: store.version, in: store.view.skipping).keys == [key(1_000)])
        }
    }

    /// Each scan is overtaken by writes, and reads a few versions behind, like that of a client
    /// with an optimistic transaction. Its commit then searches the range for conflicts.
    @Test func aBusyQueueCostsABoundedNumberOfRecords() throws {
        var store = Store()
        var (scans, searches): ([Int], [Int]) = ([], [])
        for first in stride(from: 0, to: 4_000, by: 10) {
            try store.commit(first..<first + 10, job)
            let version = store.version
            try store.commit([60_000], job)
            let view = store.view
            try store.commit(first..<first + 10, VersionRecord.deletion)
            let found = try page(at: version, in: view.skipping)
            #expect(found.keys == [key(first)])
            scans.append(found.visits)
            let range = KeyRange(end: key(first + 1))
            searches.append(try conflicts(in: range, since: version, store.view.skipping).visits)
        }
        #expect(scans.allSatisfy { $0 <= 2 * Limits.recordsPerDeletedRun })
        #expect(searches.allSatisfy { $0 <= 2 * Limits.recordsPerDeletedRun })
    }

    @Test func theNumberOfRunsIsBounded() throws {
        var store = Store(DeletedRuns(recordsPerRun: 1))
        let count = 4 * (Limits.deletedRuns + 100)
        try store.commit(0..<count, VersionRecord.deletion)
        try store.commit(stride(from: 0, to: count, by: 4), job)
        let view = store.view.skipping
        #expect(try page(limit: .max, at: store.version, in: view).keys.count == count / 4)
        #expect(view.deletedRuns?.shared.use { $0.count } == Limits.deletedRuns)
    }

    @Test(arguments: 0..<12 as Range<UInt64>)
    func randomReadsEqualThoseWithoutRuns(seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        func number(_ range: Range<Int>) -> Int { Int.random(in: range, using: &generator) }
        var store = Store(DeletedRuns(recordsPerRun: [1, 3, 16][Int(seed % 3)]))
        var (views, saved) = ([store.view], 0)
        for _ in 0..<600 {
            let first = number(0..<60)
            var intent = WriteBatch()
            switch number(0..<20) {
            case 0..<3: try store.commit([first, number(0..<60)], job)
            case 3..<6: try store.commit(first..<first + number(1..<30), VersionRecord.deletion)
            case 6: try store.commit([first], VersionRecord.expiry)
            case 7: for _ in 0..<(seed % 2) * 35 { try store.commit([first / 20], job) }
            case 8: try store.collect(keeping: UInt64(number(0..<20)))
            case 9: intent.put(.raw, Intent.key(of: key(first / 10 * 10)), Intent.encode(.delete))
            case 10, 11: intent.delete(.raw, Intent.key(of: key(first / 10 * 10)))
            default: break
            }
            try store.write(intent)
            views = views.suffix(4) + [store.view]
            let view = views[number(0..<2) == 0 ? views.count - 1 : number(0..<views.count)]
            let age = UInt64(number(0..<3) == 0 ? number(0..<min(view.versions.count, 50)) : 0)
            let version = view.versions.upperBound - age
            let range =
                number(0..<2) == 0 ? .all : KeyRange(start: key(first), end: key(first + 30))
            let (reverse, limit) = (number(0..<2) == 0, number(1..<8))
            let pages = try [view.skipping, view.plain].map {
                try page(range, reverse: reverse, limit: limit, at: version, in: $0)
            }
            try #require(pages[0].keys == pages[1].keys)
            saved += pages[1].visits - pages[0].visits
            let searches = try [view.skipping, view.plain].map {
                try conflicts(in: range, since: version, $0).ruling
            }
            try #require(searches[0] == searches[1])
        }
        #expect(saved > 100)
    }
}
