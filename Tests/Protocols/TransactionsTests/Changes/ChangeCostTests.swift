// What the pages of a watch that is behind read, compared with what they deliver.
import Base
import Storage
import Synchronization
import Testing
import Transactions

/// Counts the bytes that the engine hands out.
private final class WeighingView: EngineView {
    private let base: any EngineView
    let byteCount = Mutex(0)

    init(_ base: any EngineView) { self.base = base }

    func get(_ family: ColumnFamily, _ key: Key, tier: ReadTier) throws(StorageError) -> Lookup {
        let lookup = try base.get(family, key, tier: tier)
        if case .found(let record) = lookup { byteCount.withLock { $0 += record.count } }
        return lookup
    }

    func scan(
        _ family: ColumnFamily, _ range: KeyRange, reverse: Bool, tier: ReadTier,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome {
        try base.scan(family, range, reverse: reverse, tier: tier) { key, record in
            byteCount.withLock { $0 += key.count + record.count }
            return visit(key, record)
        }
    }
}

private struct Region {
    static let pageBytes = 32 << 10

    private let engine = MemoryEngine()
    private(set) var last = Timestamp.zero
    var limits = FeedLimits()
    var hasIndex = true

    /// Each commit has a millisecond of its own.
    mutating func commit(_ prefix: String, _ numbers: some Sequence<Int>, size: Int) throws {
        last = Timestamp(WallTime(milliseconds: last.wall.milliseconds + 1))
        var (writes, batch) = (PendingWrites(), WriteBatch())
        for number in numbers {
            let key = Key(utf8: "\(prefix)/\(100_000 + number)")
            writes.write(key, .put(Bytes(repeating: 1, count: size), .never))
        }
        writes.store(at: last, into: &batch)
        var record = ChangeIndex.Record(at: last.wall)
        record.add(writes.keys, at: last)
        record.store(in: .first, into: &batch)
        try engine.write(batch, sync: false)
    }

    /// Reads all pages a minute after the last commit.
    func follow(_ prefix: String, after since: Timestamp = .zero, hasValues: Bool = true) throws
        -> (changes: Int, pages: Int, readBytes: Int, deliveredBytes: Int)
    {
        let through = Timestamp(WallTime(milliseconds: last.wall.milliseconds + 60_000))
        var query = ChangeQuery(
            range: KeyRange(prefix: Key(utf8: prefix)), from: .init(since.successor),
            through: through, byteLimit: Self.pageBytes)
        (query.indexedFrom, query.detail.hasValues) = (hasIndex ? .zero : nil, hasValues)
        let view = WeighingView(engine.view())
        let reader = VersionReader(view, at: through, wall: through.wall, tier: .disk)
        var (scans, changes, pages) = (RecentScans(), [Change](), 0)
        while pages < 1_000,
            case .page(let page) = try ChangeSearch(query, with: reader, limits: limits)
                .run(after: scans.scan(for: query))
        {
            (changes, pages) = (changes + page.changes, pages + 1)
            if let scan = page.scan { scans.keep(scan, limits: limits, at: .origin) }
            guard let next = page.next else { break }
            query.from = next
        }
        let delivered = changes.reduce(0) { $0 + $1.byteCount }
        return (changes.count, pages, view.byteCount.withLock { $0 }, delivered)
    }
}

@Suite struct ChangeCostTests {
    @Test(arguments: [100, 2_000, 20_000, 50_000], [true, false])
    func allKeysOfARangeHaveChanged(size: Int, hasIndex: Bool) throws {
        var region = Region()
        region.hasIndex = hasIndex
        let count = min(2_000, 1_000_000 / size)
        for first in stride(from: 0, to: count, by: 10) {
            try region.commit("a", first..<first + 10, size: size)
        }
        let cost = try region.follow("a")
        #expect(cost.changes == count && cost.pages > 5)
        // Without an index, one scan comes first.
        #expect(10 * cost.readBytes <= (hasIndex ? 11 : 21) * cost.deliveredBytes)
    }

    @Test func aLargeCommitIsNotSearchedAgainForEachPage() throws {
        var region = Region()
        try region.commit("a", 0...Limits.keysPerPart, size: 2_000)
        let cost = try region.follow("a")
        #expect(cost.changes == Limits.keysPerPart + 1 && cost.pages > 50)
        #expect(cost.readBytes <= 3 * cost.deliveredBytes)
    }

    @Test func aWideRangeHasFewChanges() throws {
        var region = Region()
        try region.commit("a", 0..<500, size: 2_000)
        try region.commit("a", [0], size: 10)
        let since = region.last
        for number in 0..<5 { try region.commit("a", [100 * number], size: 10) }
        let cost = try region.follow("a", after: since)
        #expect(cost.changes == 5 && cost.readBytes <= cost.deliveredBytes)
    }

    /// The scan needs the credit of several pages.
    @Test(arguments: [500, 4_000]) func aNarrowWatchIsAmongManyOtherChanges(size: Int) throws {
        var region = Region()
        (region.limits.pageBytes, region.limits.indexedPerPage) = (Region.pageBytes, 300)
        for step in 0..<400 {
            try region.commit("other-keys", 0..<20, size: 1)
            if step % 40 == 39 { try region.commit("a", [step % 3], size: size) }
        }
        let cost = try region.follow("a")
        #expect(cost.changes == 10 && cost.readBytes <= 3 * cost.deliveredBytes)
    }

    @Test func aScanThatCannotWinReadsAtMostTwiceTheIndex() throws {
        var region = Region()
        region.limits.indexedPerPage = 300
        try region.commit("a", 0..<500, size: 2_000)
        let since = region.last
        for _ in 0..<200 { try region.commit("other-keys", 0..<20, size: 1) }
        try region.commit("a", [7], size: 10)
        let both = try region.follow("a", after: since)
        region.limits.recordsScanned = 0
        let index = try region.follow("a", after: since)
        #expect(both.changes == 1 && index.changes == 1 && both.readBytes > index.readBytes)
        #expect(both.readBytes <= 3 * index.readBytes + both.pages * 2_000)
    }

    @Test func aPageWithoutValuesEndsAtTheBytesThatItReads() throws {
        var region = Region()
        region.limits.roundBytes = 95_000
        try region.commit("a", 0..<100, size: 10_000)
        let cost = try region.follow("a", hasValues: false)
        #expect(cost.changes == 100 && cost.pages == 10)
    }
}
