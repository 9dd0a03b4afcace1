// The pages of a search are the stored versions in their order, from the index or from a scan.
import Base
import Storage
import Testing
import Transactions

/// Commits of a region with their index, and what a watch has to see of them.
private struct History {
    let engine = MemoryEngine()
    let records: RegionRecords
    private(set) var changes: [Change] = []

    init(_ records: RegionRecords = .first) { self.records = records }

    mutating func commit(_ keys: [Key], _ write: PendingWrites.Write, at version: Timestamp) throws
    {
        var (writes, batch) = (PendingWrites(), WriteBatch())
        for key in Set(keys).sorted() {
            writes.write(key, write)
            var change = Change(write == .delete ? .delete : .expire, at: .init(version, key))
            if case .put(let value, _) = write { (change.kind, change.value) = (.put, value) }
            if let before = changes.last(where: { $0.position.key == key }), before.kind == .put {
                change.previous = .init(value: before.value, version: before.position.version)
            }
            changes.append(change)
        }
        writes.store(at: version, in: records, into: &batch)
        var record = ChangeIndex.Record(at: version.wall)
        record.add(writes.keys, at: version)
        record.store(in: records, into: &batch)
        try engine.write(batch, sync: false)
    }

    func search(
        _ query: ChangeQuery, in other: RegionRecords? = nil, limits: FeedLimits = FeedLimits(),
        after known: ScannedChanges? = nil
    ) throws -> ChangeSearch.Finding {
        let reader = VersionReader(
            engine.view(), at: .newest, wall: Timestamp.zero.wall, tier: .disk,
            records: other ?? records)
        return try ChangeSearch(query, with: reader, limits: limits).run(after: known)
    }

    func pages(
        _ first: ChangeQuery, in other: RegionRecords? = nil, limits: FeedLimits = FeedLimits()
    ) throws -> [ChangePage] {
        var (query, pages) = (first, [ChangePage]())
        var scans = RecentScans()
        while pages.count < 2_000,
            case .page(let page) = try search(
                query, in: other, limits: limits, after: scans.scan(for: query))
        {
            pages.append(page)
            if let scan = page.scan { scans.keep(scan, limits: limits, at: .origin) }
            guard let next = page.next else { break }
            #expect(next > query.from)
            query.from = next
        }
        return pages
    }
}

private func version(_ milliseconds: UInt64, _ counter: UInt64 = 0) -> Timestamp {
    Timestamp(rawValue: Timestamp(WallTime(milliseconds: milliseconds)).rawValue + counter)
}

private func query(after since: Timestamp, _ range: KeyRange = .all, bytes: Int = 1 << 20)
    -> ChangeQuery
{
    var query = ChangeQuery(
        range: range, from: .init(since.successor), through: version(900), byteLimit: bytes)
    query.detail.hasPrevious = true
    query.indexedFrom = .zero
    return query
}

@Suite struct ChangeSearchTests {
    private static let keys = ["a", "a\0", "b", "c", "cccccccccccc", "d"].map { Key(utf8: $0) }

    @Test(arguments: 0..<40 as Range<UInt64>)
    func pagesOfAnySizeAreTheHistoryOfTheRange(seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        var history = History()
        for step in 3..<150 as Range<UInt64> {
            let keys = Self.keys.filter { _ in Int.random(in: 0..<3, using: &generator) == 0 }
            let writes: [PendingWrites.Write] = [.put([UInt8(step)], .never), .delete, .expire]
            let write = writes[Int.random(in: 0..<5, using: &generator) % 3]
            try history.commit(keys, write, at: version(step / 3, step % 3))
        }
        let since = version(.random(in: 0..<30, using: &generator), 1)
        let range = KeyRange(
            start: Self.keys[Int(seed % 3)], end: seed % 2 == 0 ? nil : Self.keys[4])
        var asked = query(after: since, range, bytes: .random(in: 0..<900, using: &generator))
        asked.through = version(.random(in: 30..<60, using: &generator), 1)
        asked.indexedFrom = [nil, .zero, version(20)].randomElement(using: &generator) ?? nil
        var limits = FeedLimits()
        (limits.pageBytes, limits.roundBytes) = (100, .random(in: 100..<3_000, using: &generator))
        limits.oldAfter = .milliseconds(10)
        limits.recordsScanned = .random(in: 1..<300, using: &generator)
        limits.indexedPerPage = .random(in: 1..<20, using: &generator)
        let expected = history.changes.filter {
            range.contains($0.position.key) && $0.position.version > since
                && $0.position.version <= asked.through
        }
        #expect(try history.pages(asked, limits: limits).flatMap(\.changes) == expected)
    }

    @Test func oneScanServesManyPagesBelowTheIndex() throws {
        var history = History()
        for step in 1...20 as ClosedRange<UInt64> {
            try history.commit(Self.keys, .put([1], .never), at: version(step))
        }
        var asked = query(after: .zero, bytes: 100)
        asked.indexedFrom = nil
        let pages = try history.pages(asked)
        #expect(pages.flatMap(\.changes) == history.changes)
        #expect(pages.count > 20 && pages.count { $0.scan != nil } == 1)
        // Later rounds ask only for the keys that region 1 has seen written.
        var scans = RecentScans()
        scans.keep(try #require(pages[0].scan), limits: FeedLimits(), at: .origin)
        (asked.range, asked.byteLimit) = (KeyRange(start: Self.keys[5]), 1 << 20)
        let known = try #require(scans.scan(for: asked))
        let expected = ChangePage(
            changes: history.changes.filter { $0.position.key == Self.keys[5] })
        #expect(try history.search(asked, after: known) == .page(expected))
    }

    @Test func aLargeCommitHasOneItemAndManyPages() throws {
        var history = History()
        let keys = (0...Limits.keysPerPart).map { Key(utf8: "key/\($0)") }
        try history.commit([keys[5]], .put([1], .never), at: version(1))
        try history.commit(keys, .delete, at: version(2))
        try history.commit([keys[7]], .put([2], .never), at: version(2, 1))
        let pages = try history.pages(query(after: .zero, bytes: 10_000))
        #expect(pages.flatMap(\.changes) == history.changes)
        #expect(pages.count > 5 && pages.allSatisfy(\.isFromIndex))
    }

    @Test func aPageThatNeedNotProgressNamesItsFirstChange() throws {
        var history = History()
        try history.commit(
            [Self.keys[0]], .put(Bytes(repeating: 1, count: 500), .never), at: version(7))
        var asked = query(after: .zero, bytes: 100)
        asked.needsProgress = false
        guard case .page(let page) = try history.search(asked) else {
            throw StorageError.failed("")
        }
        #expect(page.changes.isEmpty && page.next == history.changes[0].position)
    }

    @Test func theSafePointRefusesEarlierVersionsAndTheCleanupRemovesTheirRecords() throws {
        var history = History()
        for step in 1...9 as ClosedRange<UInt64> {
            try history.commit([Self.keys[0]], .put([1], .never), at: version(step))
        }
        var scope = GarbageSearch.Scope()
        scope.byteLimit = 20
        var batch = WriteBatch()
        var next: GarbageSearch.Cursor? = .start
        for _ in 0..<9 {
            guard let start = next else { break }
            let finding = try GarbageSearch(safePoint: version(6), scope: scope)
                .stepOverChanges(from: start, over: history.engine.view())
            for key in finding.keys { batch.delete(.raw, key) }
            next = finding.next
        }
        #expect(batch.count == 5 && next == nil)
        batch.put(.raw, SafePoint.key, SafePoint.encode(version(6)))
        try history.engine.write(batch, sync: false)
        #expect(try history.search(query(after: version(5))) == .lost(oldest: version(6)))
        let kept = try history.pages(query(after: version(6))).flatMap(\.changes)
        #expect(kept == history.changes.suffix(3))
    }

    @Test(arguments: [(20 as UInt64, 100), (4_110, 1 << 20)])
    func aChildScansBelowTheRecordsThatItHasInherited(count: UInt64, byteLimit: Int) throws {
        var history = History()
        for step in 1...count {
            try history.commit([Self.keys[0], Self.keys[5]], .put([1], .never), at: version(step))
        }
        let (child, range) = (RegionRecords(prefix: [0x67, 2]), KeyRange(end: Self.keys[2]))
        var inheritance = ChangeIndex.Inheritance(of: range, by: child)
        try inheritance.addStored(
            of: .first, above: .zero, byteLimit: byteLimit, in: history.engine.view())
        try history.engine.write(inheritance.batch, sync: false)
        for (since, isFromIndex) in [(version(2), false), (version(18), true)] {
            var all = query(after: since, range)
            all.through = version(count)
            let pages = try history.pages(all, in: child)
            let expected = history.changes.filter {
                $0.position.version > since && range.contains($0.position.key)
            }
            #expect(pages.flatMap(\.changes) == expected && pages[0].isFromIndex == isFromIndex)
        }
    }

    @Test func aRecordHasFrozenBytes() {
        var record = ChangeIndex.Record(at: WallTime(milliseconds: 5))
        record.add(.listed([Key([7]), Key([8])]), at: version(5, 1))
        record.add(.span(KeyRange(start: Key([1]), end: Key([2]))), at: version(5, 2))
        var (batch, expected) = (WriteBatch(), WriteBatch())
        record.store(in: .first, into: &batch)
        expected.put(
            .raw, Key([0x78, 0, 0, 0, 0, 0, 0, 0, 5, 2, 1, 7]), [2, 1, 8, 5, 1, 1, 1, 2, 0])
        #expect(batch == expected)
    }
}
