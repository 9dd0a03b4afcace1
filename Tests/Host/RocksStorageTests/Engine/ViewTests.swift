// A view shows its own state, although it shares the cache of records and reuses its iterators.
import Base
import Dispatch
import Foundation
import RocksStorage
import Storage
import Synchronization
import Testing

@Suite struct ViewTests {
    private static let record = Key(Bytes("srecord".utf8))

    private static func key(_ group: UInt8, at version: UInt64) -> Key {
        var bytes: Bytes = [VersionGroup.prefix, group]
        bytes.appendUInt64(~version)
        return Key(bytes)
    }

    /// Writes a version of group 1, and the same text to a plain record.
    private static func write(_ version: UInt64, to engine: RocksEngine) throws {
        var batch = WriteBatch()
        for key in [key(1, at: version), record] { batch.put(.raw, key, Bytes("\(version)".utf8)) }
        try engine.write(batch, sync: false)
    }

    private static func show(
        _ group: UInt8 = 1, at version: UInt64, in view: any EngineView
    ) throws -> Lookup {
        var found = Lookup.missing
        let isKnown = try key(group, at: version).bytes.withUnsafeBytes { start in
            try view.showVersion(from: start, tier: .disk) { found = .found(Bytes($1)) }
        }
        return isKnown ? found : .notCached
    }

    private static func found(_ version: UInt64) -> Lookup { .found(Bytes("\(version)".utf8)) }

    @Test func laterViewsFindRecordsInTheCache() throws {
        let engine = try RocksSubject().rocks
        try Self.write(10, to: engine)
        for round in 0..<3 as Range<UInt64> {
            let view = engine.view()
            #expect(try Self.show(at: 10, in: view) == Self.found(10))
            #expect(try Self.show(2, at: 10, in: view) == .missing)
            #expect(try view.get(.raw, Self.record, tier: .disk) == Self.found(10))
            #expect(try view.get(.raw, Key([0x73]), tier: .disk) == .missing)
            #expect(engine.statistics().recordCacheHits == 4 * round)
        }
    }

    /// An intent has the greatest version.
    @Test(arguments: [20, UInt64.max]) func aLaterVersionIsPassed(newest: UInt64) throws {
        let engine = try RocksSubject().rocks
        for version in [10, newest] { try Self.write(version, to: engine) }
        for _ in 0..<2 {
            #expect(try Self.show(at: 19, in: engine.view()) == Self.found(10))
            #expect(try Self.show(at: 9, in: engine.view()) == .missing)
            #expect(try Self.show(at: newest, in: engine.view()) == Self.found(newest))
        }
    }

    /// Whichever view reads first, the other one does not get its record.
    @Test(arguments: [false, true], [false, true])
    func viewsAroundAWriteKeepTheirRecords(isOldFirst: Bool, deletesRange: Bool) throws {
        let engine = try RocksSubject().rocks
        try Self.write(10, to: engine)
        var views = [(engine.view(), Self.found(10))]
        if deletesRange {
            var batch = WriteBatch()
            batch.deleteRange(.raw, .all)
            try engine.write(batch, sync: false)
        } else {
            try Self.write(20, to: engine)
        }
        views.insert(
            (engine.view(), deletesRange ? .missing : Self.found(20)), at: isOldFirst ? 1 : 0)
        for (view, expected) in views + views {
            #expect(try Self.show(at: 30, in: view) == expected)
            #expect(try view.detached.get(.raw, Self.record, tier: .disk) == expected)
        }
    }

    @Test func pointReadsAgreeWithScansDuringWrites() throws {
        let engine = try RocksSubject().rocks
        let last: UInt64 = 3_000
        try Self.write(1, to: engine)
        let isRead = DispatchSemaphore(value: 0)
        let failure = Mutex<String?>(nil)
        Thread.detachNewThread {
            do {
                var (scanned, earlier) = (Lookup.missing, engine.view())
                while scanned != Self.found(last) {
                    scanned = try Self.compareReads(of: earlier)
                    earlier = engine.view()
                    _ = try Self.compareReads(of: engine.view())
                }
            } catch {
                failure.withLock { $0 = "\(error)" }
            }
            isRead.signal()
        }
        for version in 2...last { try Self.write(version, to: engine) }
        isRead.wait()
        #expect(failure.withLock { $0 } == nil)
    }

    private static func compareReads(of view: any EngineView) throws -> Lookup {
        var scanned = Lookup.missing
        _ = try view.scan(.raw, KeyRange(only: record), reverse: false, tier: .disk) { _, value in
            scanned = .found(Bytes(value))
            return .stop
        }
        let reads = try [view.get(.raw, record, tier: .disk), show(at: .max, in: view)]
        guard reads == [scanned, scanned] else { throw StorageError.failed("\(scanned), \(reads)") }
        return scanned
    }

    @Test func theMarkChangesWithEachWrite() throws {
        let engine = try RocksSubject().rocks
        var marks = [engine.writeMark]
        try Self.write(1, to: engine)
        marks.append(engine.writeMark)
        var batch = WriteBatch()
        batch.put(.meta, Self.record, [1])
        #expect(try engine.writeAtOnce(batch))
        marks.append(engine.writeMark)
        #expect(Set(marks.compactMap { $0 }).count == 3)
        _ = try Self.show(at: 1, in: engine.view())
        #expect(engine.writeMark == marks[2])
    }

    /// The keys lie in several blocks of two tables and in the memtable, and some are deleted.
    @Test(arguments: [1, 2] as [UInt64]) func keptIteratorsFollowTheirBounds(seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        let (engine, model) = (try RocksSubject().rocks, MemoryEngine())
        func anyKey() -> Key { Self.key(UInt8.random(in: 0..<100, using: &generator), at: 1) }
        for layer in 0..<3 {
            var batch = WriteBatch()
            for _ in 0..<70 {
                batch.put(.raw, anyKey(), Bytes(repeating: UInt8(layer), count: 600))
            }
            for _ in 0..<5 { batch.delete(.raw, anyKey()) }
            for each in [engine, model] as [any KeyValueEngine] {
                try each.write(batch, sync: layer < 2)
            }
            if layer == 0 { engine.compact(.raw, .all) }
        }
        let view = engine.view()
        _ = try view.scan(.raw, .all, reverse: false, tier: .disk) { _, _ in .more }
        for _ in 0..<150 {
            let scans = (0..<2).map { _ in
                let (a, b) = (anyKey(), anyKey())
                return Scan(
                    range: KeyRange(start: min(a, b), end: max(a, b)),
                    isReverse: generator.chance(1, in: 2),
                    limit: .random(in: 1...40, using: &generator))
            }
            let expected = try Self.visited(by: scans, in: model.view())
            #expect(try Self.visited(by: scans, in: view) == expected)
        }
    }

    private struct Scan {
        var range: KeyRange
        var isReverse: Bool
        var limit: Int
    }

    /// The visitor of the first scan reads each group again, and once makes the further scans.
    private static func visited(by scans: [Scan], in view: any EngineView) throws -> [Lookup] {
        guard let scan = scans.first else { return [] }
        var seen: [Result<[Lookup], any Error>] = []
        let outcome = try view.scan(.raw, scan.range, reverse: scan.isReverse, tier: .cached) {
            key, value in
            seen.append(
                Result {
                    let inner = try seen.count == 1 ? visited(by: Array(scans[1...]), in: view) : []
                    return try inner + [show(key[1], at: 1, in: view), .found(Bytes(key) + value)]
                })
            return seen.count < scan.limit ? .more : .stop
        }
        #expect(outcome != .notCached)
        return try seen.flatMap { try $0.get() }
    }
}
