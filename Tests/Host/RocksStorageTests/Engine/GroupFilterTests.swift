// The filters of tables and memtables answer for groups of versions: a missing group costs no
// block, and no read misses a version, whichever program has written its table.
import Base
import CRocksDB
import Foundation
import Replication
import RocksStorage
import Storage
import Testing

/// Writes tables as programs without filters for groups do.
private func writeAsEarlierProgram(_ batch: WriteBatch, path: String) throws {
    let (options, table) = (rocksdb_options_create(), rocksdb_block_based_options_create())
    rocksdb_block_based_options_set_filter_policy(table, rocksdb_filterpolicy_create_bloom_full(10))
    rocksdb_options_set_block_based_table_factory(options, table)
    rocksdb_options_set_level_compaction_dynamic_level_bytes(options, 1)
    rocksdb_options_set_disable_auto_compactions(options, 1)
    let (writing, flushing) = (rocksdb_writeoptions_create(), rocksdb_flushoptions_create())
    rocksdb_writeoptions_disable_WAL(writing, 1)
    let families: [String] = ["default", "raw", "meta"]
    let names = families.map { strdup($0) }
    let nameViews = names.map { UnsafePointer<CChar>($0) }
    defer {
        for name in names { free(name) }
        rocksdb_flushoptions_destroy(flushing)
        rocksdb_writeoptions_destroy(writing)
        rocksdb_block_based_options_destroy(table)
        rocksdb_options_destroy(options)
    }
    var handles = [OpaquePointer?](repeating: nil, count: names.count)
    var error: UnsafeMutablePointer<CChar>?
    let opened = rocksdb_open_column_families(
        options, path, 3, nameViews, [options, options, options], &handles, &error)
    let database = try #require(opened)
    for operation in batch.operations {
        let key = batch.arena[operation.key].map { CChar(truncatingIfNeeded: $0) }
        let value = batch.arena[operation.value].map { CChar(truncatingIfNeeded: $0) }
        if operation.kind == .put {
            rocksdb_put_cf(
                database, writing, handles[1], key, key.count, value, value.count, &error)
        } else {
            rocksdb_delete_cf(database, writing, handles[1], key, key.count, &error)
        }
    }
    rocksdb_flush_cf(database, flushing, handles[1], &error)
    for handle in handles { rocksdb_column_family_handle_destroy(handle) }
    rocksdb_close(database)
    #expect(error == nil)
}

@Suite struct GroupFilterTests {
    private static let outcomePrefix: UInt8 = 0x6F
    private let folder = TemporaryFolder()

    private static func group(_ number: Int, under prefix: UInt8 = VersionGroup.prefix) -> Key {
        // Of different lengths, and none is the beginning of another.
        Key(
            [prefix, UInt8(number >> 8), UInt8(number & 0xFF)]
                + Bytes(repeating: 0xF7, count: number % 11))
    }

    private static func key(_ group: Key, _ order: Int) -> Key {
        var bytes = group.bytes
        bytes.appendUInt64(UInt64(order))
        return Key(bytes)
    }

    private static func records(
        from start: Key, in view: any EngineView, _ tier: ReadTier = .disk
    ) throws -> [Bytes]? {
        var records: [Bytes] = []
        let outcome = try view.scanGroup(from: start, tier: tier) { key, value in
            records.append(Bytes(key) + value)
            return .more
        }
        return outcome == .complete ? records : nil
    }

    private static func keys(
        from start: Key, reverse: Bool, in view: any EngineView
    ) throws -> [Bytes] {
        var keys: [Bytes] = []
        let range = reverse ? KeyRange(end: start) : KeyRange(start: start)
        _ = try view.scan(.raw, range, reverse: reverse, tier: .disk) { key, _ in
            keys.append(Bytes(key))
            return keys.count < 10 ? .more : .stop
        }
        return keys
    }

    /// The blocks that this thread has read from files meanwhile.
    private static func blocksRead(_ body: () throws -> Void) throws -> UInt64 {
        let context = try #require(rocksdb_perfcontext_create())
        defer { rocksdb_perfcontext_destroy(context) }
        rocksdb_set_perf_level(Int32(rocksdb_enable_count))
        defer { rocksdb_set_perf_level(Int32(rocksdb_disable)) }
        rocksdb_perfcontext_reset(context)
        try body()
        return rocksdb_perfcontext_metric(context, Int32(rocksdb_block_read_count))
    }

    private func directory() throws -> DataDirectory {
        var generator = SeededGenerator(seed: 1)
        return try DataDirectory(
            path: folder.path + "/store", now: WallTime(milliseconds: 1), using: &generator)
    }

    private static func install(
        _ batch: WriteBatch, in engine: RocksEngine, of directory: DataDirectory
    ) throws {
        var facts = WriteBatch()
        facts.put(.meta, Key(utf8: "fact"), [1])
        let files = try directory.makeSnapshot("9-2-a-1", engine)
        try files.append(batch, of: .whole)
        try files.finish(SnapshotRecord(decoding: CommandRecord.encode(facts)))
        try engine.install(files)
    }

    /// Every key has a block of its own, in an ingested or in a flushed table.
    @Test(arguments: [VersionGroup.prefix, outcomePrefix])
    func aMissingGroupCostsNoBlock(prefix: UInt8) throws {
        let directory = try directory()
        let engine = try directory.openStore(.small).engine
        var (ingested, flushed) = (WriteBatch(), WriteBatch())
        let value = Bytes(repeating: 7, count: 17_000)
        for number in stride(from: 0, to: 400, by: 4) {
            ingested.put(.raw, Self.key(Self.group(number, under: prefix), 5), value)
            flushed.put(.raw, Self.key(Self.group(number + 2, under: prefix), 5), value)
        }
        try Self.install(ingested, in: engine, of: directory)
        try engine.write(flushed, sync: true)
        let view = engine.view()
        let missing = try Self.blocksRead { () throws in
            for number in stride(from: 1, to: 400, by: 2) {
                let group = Self.group(number, under: prefix)
                #expect(try Self.records(from: Self.key(group, 0), in: view) == [])
                #expect(try Self.records(from: Self.key(group, 0), in: engine.latest) == [])
            }
        }
        // Without filters it would be 200. Some are false positives, or filters and indexes.
        #expect(missing <= 16)
        let present = try Self.blocksRead { () throws in
            for number in stride(from: 0, to: 400, by: 4) {
                #expect(
                    try view.newest(of: Self.group(number, under: prefix), tier: .disk) != .missing)
            }
        }
        #expect((90...108).contains(present))
    }

    @Test func aSingleScanLeavesNoBlockInTheCache() throws {
        let engine = try directory().openStore(.small).engine
        let key = Self.key(Self.group(1), 5)
        var batch = WriteBatch()
        batch.put(.raw, key, [1])
        try engine.write(batch, sync: true)
        let view = engine.view()
        var values: [Bytes] = []
        try view.scanOnce(KeyRange(only: key)) { _, value in
            values.append(Bytes(value))
            return .more
        }
        #expect(values == [[1]])
        #expect(try Self.records(from: key, in: view, .cached) == nil)
    }

    @Test func anInstallationForgetsTheDeletedRuns() throws {
        let directory = try directory()
        let engine = try directory.openStore(.small).engine
        let run = DeletedRun(start: Self.group(0), end: Self.group(9), version: 1)
        func known() throws -> DeletedRun? {
            let runs = try #require(engine.view().deletedRuns)
            return runs.shared.use {
                $0.run(from: run.start, reverse: false, at: 1, in: runs.state)
            }
        }
        let runs = try #require(engine.view().deletedRuns)
        runs.shared.use { $0.report(run, in: runs.state) }
        #expect(try known() == run)
        for (number, isAtOnce) in [(7, false), (5, true)] {
            var batch = WriteBatch()
            batch.put(.raw, Self.key(Self.group(number), 5), [1])
            if isAtOnce {
                #expect(try engine.writeAtOnce(batch))
            } else {
                try engine.write(batch, sync: false)
            }
            #expect(try known()?.end == Self.group(number))
        }
        var batch = WriteBatch()
        batch.put(.raw, Self.key(Self.group(3), 5), [1])
        try Self.install(batch, in: engine, of: directory)
        #expect(try known() == nil)
    }

    /// Tables are so small that groups span several of them.
    @Test(arguments: [1, 2] as [UInt64])
    func randomReadsEqualThoseOfTheEngineInMemory(seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        func number(_ range: Range<Int>) -> Int { Int.random(in: range, using: &generator) }
        func anyKey() -> Key {
            let prefix: UInt8 = [
                VersionGroup.prefix, VersionGroup.prefix, Self.outcomePrefix, 0x72,
            ][
                number(0..<4)]
            return Self.key(Self.group(number(0..<number(1..<300)), under: prefix), number(0..<12))
        }
        var options = RocksOptions.small
        (options.tableBytes, options.openFilesMax) = (8 << 10, 20)
        let (path, model) = (folder.path + "/db", MemoryEngine())
        var engine: RocksEngine? = try RocksEngine(
            path: path, options: options, creating: true, lease: folder)
        for round in 0..<24 {
            var batch = WriteBatch()
            for _ in 0..<150 {
                let value = (0..<number(1..<40)).flatMap { _ in Bytes("\(generator.next())".utf8) }
                if number(0..<3) == 0 {
                    batch.delete(.raw, anyKey())
                } else {
                    batch.put(.raw, anyKey(), value)
                }
            }
            try model.write(batch, sync: false)
            if round % 6 == 1 {
                try engine?.flush()
                engine = nil
                try writeAsEarlierProgram(batch, path: path)
                engine = try RocksEngine(
                    path: path, options: options, creating: false, lease: folder)
            } else {
                try engine?.write(batch, sync: number(0..<2) == 0)
            }
            if round % 8 == 4 { engine?.compact(.raw, .all) }
            let rocks = try #require(engine)
            let shared = rocks.view()
            for _ in 0..<100 {
                let (key, view) = (anyKey(), number(0..<2) == 0 ? rocks.latest : shared)
                try Self.compare(at: key, view, with: model.view())
            }
        }
    }

    private static func compare(at key: Key, _ view: any EngineView, with model: any EngineView)
        throws
    {
        if key.bytes.first != 0x72 {
            let expected = try records(from: key, in: model)
            #expect(try records(from: key, in: view, .cached) ?? expected == expected)
            #expect(try records(from: key, in: view) == expected)
        }
        if key.bytes.first == VersionGroup.prefix {
            var first: Bytes?
            _ = try key.bytes.withUnsafeBytes { start in
                try view.showVersion(from: start, tier: .disk) { order, record in
                    first = VersionGroup.shared(by: start) + Bytes(order) + Bytes(record)
                }
            }
            #expect(try first == records(from: key, in: model)?.first)
        }
        #expect(try view.get(.raw, key, tier: .disk) == model.get(.raw, key, tier: .disk))
        for reverse in [false, true] {
            let expected = try keys(from: key, reverse: reverse, in: model)
            #expect(try keys(from: key, reverse: reverse, in: view) == expected)
        }
    }
}
