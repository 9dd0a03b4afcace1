// Compactions that are asked for: each step takes the tables that it was planned with, and nothing
// that was deleted stays on the disk.
import Base
import EngineSuite
import Foundation
import RocksStorage
import Storage
import Testing

@Suite struct CompactionTests {
    private func key(_ index: Int) -> Key { Key([UInt8(index >> 8), UInt8(index & 0xFF)]) }

    /// 6 MB in tables of 1 MB on the last level.
    private func filled() throws -> RocksSubject {
        let subject = try RocksSubject()
        var generator = SeededGenerator(seed: 3)
        for index in 0..<600 {
            var batch = WriteBatch()
            batch.put(
                .raw, key(index),
                (0..<10_000).map { _ in UInt8.random(in: 0...255, using: &generator) })
            try subject.rocks.write(batch, sync: false)
        }
        try subject.rocks.flush()
        #expect(subject.rocks.compact(.raw, .all))
        return subject
    }

    /// History: only tables whose first key had been deleted were compacted.
    @Test(arguments: [false, true])
    func deletedDataIsReclaimedWhereverItsKeysAre(hasNewerKeys: Bool) throws {
        let subject = try filled()
        let engine = subject.rocks
        let files = engine.tableFiles(of: .raw)
        #expect(files.count >= 5 && files.allSatisfy { $0.level == 6 })
        let kept = Set(files.map(\.least))
        var batch = WriteBatch()
        if hasNewerKeys { for index in 1_000..<1_200 { batch.put(.raw, key(index), [1]) } }
        for index in 0..<600 where !kept.contains(key(index)) { batch.delete(.raw, key(index)) }
        try engine.write(batch, sync: true)
        #expect(engine.compact(.raw, .all))
        let left = engine.tableFiles(of: .raw).reduce(0) { $0 + $1.byteCount }
        #expect(left < UInt64(kept.count + 2) * 10_500, "\(left) bytes for \(kept.count) values")
    }

    /// Old versions of many keys are deleted, and nothing is written after that.
    @Test func theSpaceOfManyDeletedKeysIsFreed() throws {
        let engine = try RocksSubject().rocks
        var generator = SeededGenerator(seed: 4)
        let (keys, versions) = (10_000, 2)
        func key(_ index: Int, _ version: Int) -> Key {
            Key([UInt8(index >> 8), UInt8(index & 0xFF), UInt8(255 - version)])
        }
        func write(_ change: (inout WriteBatch, Int) -> Void) throws {
            for start in stride(from: 0, to: keys, by: 1_000) {
                var batch = WriteBatch()
                for index in start..<start + 1_000 { change(&batch, index) }
                try engine.write(batch, sync: false)
            }
        }
        var size: UInt64 { engine.tableFiles(of: .raw).reduce(0) { $0 + $1.byteCount } }
        for version in 0..<versions {
            try write { batch, index in
                let value = (0..<13).flatMap { _ in
                    withUnsafeBytes(of: generator.next()) { Bytes($0) }
                }
                batch.put(.raw, key(index, version), value)
            }
        }
        try engine.flush()
        // RocksDB compacts level 0 by itself only after more deletions than follow here.
        #expect(engine.compact(.raw, .all))
        let before = size
        try write { batch, index in
            for version in 0..<versions - 1 { batch.delete(.raw, key(index, version)) }
        }
        try engine.flush()
        let limit = before / UInt64(versions) * 13 / 10
        try engine.compactGarbage()
        #expect(size <= limit, "\(size) of \(before) bytes are left")
    }

    /// The size of a step decides whether it may begin on a nearly full disk. History: RocksDB
    /// added all tables of the upper level that lay over the same tables of the lower one, and
    /// wrote 30 times as much.
    @Test func aStepTakesTheTablesThatItWasPlannedWith() throws {
        let engine = try filled().rocks
        // Above the last level, a table for each of its tables.
        var batch = WriteBatch()
        for index in 0..<600 { batch.put(.raw, key(index), Bytes(repeating: 1, count: 1_000)) }
        try engine.write(batch, sync: true)
        var files = engine.tableFiles(of: .raw)
        var plan = CompactionPlan(files, in: .all, overlapBytesMax: 1 << 20)
        var levels: Set<Int> = []
        while let step = plan.next(files, baseLevel: engine.baseLevel(of: .raw)) {
            #expect(engine.take(step, of: .raw) == .taken)
            let after = engine.tableFiles(of: .raw)
            let left = Set(after.map(\.number))
            let gone = files.filter { !left.contains($0.number) }
            #expect(gone.reduce(0) { $0 + $1.byteCount } == step.byteCount)
            levels.insert(step.level)
            files = after
        }
        #expect(levels == [5, 6])
        #expect(files.allSatisfy { $0.level == 6 })
    }

    /// What cannot be observed at will: the automatic compactions have the same limit.
    @Test func automaticCompactionsKeepToTheirLimit() throws {
        let subject = try RocksSubject()
        let folder = subject.folder.path + "/db"
        let names = try FileManager.default.contentsOfDirectory(atPath: folder)
        let options = try #require(names.filter { $0.hasPrefix("OPTIONS-") }.max())
        let text = try String(contentsOfFile: "\(folder)/\(options)", encoding: .utf8)
        let lines = text.split(separator: "\n").filter {
            $0.contains("ignore_max_compaction_bytes_for_input")
        }
        // RocksDB 9 has no such option, and always keeps a limit.
        #expect(lines.count == (text.contains(/rocksdb_version=[78]\./) ? 3 : 0))
        #expect(lines.allSatisfy { $0.hasSuffix("=false") })
    }
}
