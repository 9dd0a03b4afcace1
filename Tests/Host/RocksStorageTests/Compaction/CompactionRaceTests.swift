// Manual compactions beside RocksDB's own. RocksDB aborts if they collide, so each test has a
// process of its own.
import Base
import Foundation
import RocksStorage
import Storage
import Synchronization
import Testing

@Suite struct CompactionRaceTests {
    /// History: RocksDB moved the new tables to the level of the merge without looking at it.
    @Test func newTablesBetweenThoseOfAMergeWaitForIt() async throws {
        let folder = TemporaryFolder()
        let path = folder.path
        await #expect(processExitsWith: .success) { [path = path as String] in
            try flushDuringAMerge(path + "/db")
        }
        withExtendedLifetime(folder) {}
    }

    /// The base level moves down when RocksDB empties it between the plan and the step.
    @Test func aStepMayEndAboveTheBaseLevel() async throws {
        let folder = TemporaryFolder()
        let path = folder.path
        await #expect(processExitsWith: .success) { [path = path as String] in
            let engine = try RocksEngine(
                path: path + "/db", options: .small, creating: true, lease: 0)
            try flush(1, to: engine)
            precondition(engine.compact(.raw, .all))
            try flush(2, to: engine)
            precondition(engine.baseLevel(of: .raw) == 6)
            let top = engine.tableFiles(of: .raw).filter { $0.level == 0 }.map(\.number)
            let step = CompactionStep(tables: top, level: 5, byteCount: 0)
            precondition(engine.take(step, of: .raw) == .taken)
            precondition(engine.tableFiles(of: .raw).map(\.level).sorted() == [5, 6])
        }
        withExtendedLifetime(folder) {}
    }
}

/// Writes a table with a single key.
private func flush(_ key: UInt8, in family: ColumnFamily = .raw, to engine: RocksEngine) throws {
    var batch = WriteBatch()
    batch.put(family, Key([key]), [1])
    try engine.write(batch, sync: true)
}

private func flushDuringAMerge(_ path: String) throws {
    // The filter runs in the middle of a compaction, without RocksDB's lock.
    let interruption = Mutex<(@Sendable () -> Void)?>(nil)
    var options = RocksOptions.small
    options.backgroundJobs = 8
    options.isGarbage[.raw] = { _ in
        interruption.withLock { $0.take() }?()
        return false
    }
    let engine = try RocksEngine(path: path, options: options, creating: true, lease: 0)
    for key: UInt8 in [1, 99] {
        try flush(key, to: engine)
        precondition(engine.compact(.raw, .all))
    }
    let files = engine.tableFiles(of: .raw)
    precondition(files.map(\.level) == [6, 6])
    interruption.withLock {
        $0 = {
            do {
                // With eight tables on level 0, RocksDB starts a second compaction.
                for key: UInt8 in 10..<22 { try flush(key, to: engine) }
            } catch {
                preconditionFailure("\(error)")
            }
        }
    }
    let merge = RangeMerge(files, in: .all, level: 6, overlapBytesMax: 1 << 20)
    precondition(GarbageCompaction(engine).run(merge))
    var keys: Bytes = []
    _ = try engine.view().scan(.raw, .all, reverse: false, tier: .disk) { key, _ in
        keys += key
        return .more
    }
    precondition(keys == [1] + Array(10..<22) + [99])
}
