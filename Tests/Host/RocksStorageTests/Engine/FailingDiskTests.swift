// A disk that is full, and a disk that fails: nothing is begun that finds no room, and a store that
// failed once is not written again.
import Base
import EngineSuite
import Failpoints
import Foundation
import Injection
import ProcessSupport
import Replication
import RocksStorage
import Storage
import Testing

/// A small file system of its own in memory; nil where the process may not mount one.
private final class SmallDisk: Sendable {
    private let folder = TemporaryFolder()
    var path: String { folder.path }

    private static let inodes = 1000

    init?(megabytes: Int) {
        let options = "size=\(megabytes)m,nr_inodes=\(Self.inodes)"
        guard mount("tmpfs", folder.path, "tmpfs", 0, options) == 0 else { return nil }
    }

    deinit { umount2(folder.path, Int32(MNT_DETACH)) }

    static var isPossible: Bool { SmallDisk(megabytes: 1) != nil }

    /// Takes up all but `bytes` of what is free.
    func fill(leaving bytes: Int) throws {
        var status = statvfs()
        guard statvfs(path, &status) == 0 else { throw CocoaError(.fileReadUnknown) }
        let free = Int(status.f_bavail) * Int(status.f_frsize)
        let filler = URL(fileURLWithPath: path + "/filler")
        try Data().write(to: filler)
        let file = try FileHandle(forWritingTo: filler)
        do {
            try file.write(contentsOf: Data(count: max(0, free - bytes)))
        } catch let error as CocoaError where error.code == .fileWriteOutOfSpace && bytes == 0 {
            // RocksDB's info log has taken the last page since the space was measured.
        }
        try file.close()
    }

    func takeAllInodes() throws {
        try #require(mkdir(path + "/filler", 0o700) == 0)
        try #require((0..<Self.inodes).contains { mkdir("\(path)/filler/\($0)", 0o700) != 0 })
    }

    func empty() throws { try FileManager.default.removeItem(atPath: path + "/filler") }
}

@Suite struct FailingDiskTests {
    private let history = NumberedHistory(seed: 21, largestValue: 60_000)

    /// Another program takes the last bytes of a full disk. A flush would now end the process.
    @Test(.enabled(if: SmallDisk.isPossible)) func nothingIsFlushedWhereThereIsNoRoom() throws {
        let disk = try #require(SmallDisk(megabytes: 64))
        let engine = try RocksEngine(
            path: disk.path + "/db", options: .small, creating: true, lease: disk)
        // One batch stays in memory. With more, a late flush of RocksDB's own needs the room.
        for number in 1...40 as ClosedRange<UInt64> {
            try engine.write(history.batch(number).batch, sync: number == 39)
        }
        try disk.fill(leaving: 0)
        #expect(try engine.lookAtDisk().space.isFull)
        #expect(try engine.reclaim() == false)
        try disk.empty()
        try disk.fill(leaving: 8 << 20)
        #expect(try engine.lookAtDisk().space.isFull)
        #expect(try engine.reclaim())
        #expect(try history.verify(engine) == 40)
        #expect(engine.statistics().backgroundErrors == 0)
    }

    @Test(.enabled(if: SmallDisk.isPossible), arguments: [false, true])
    func aFlushWaitsForRoom(lacksInodes: Bool) throws {
        let disk = try #require(SmallDisk(megabytes: 64))
        let engine = try RocksEngine(
            path: disk.path + "/db", options: .small, creating: true, lease: disk)
        try engine.write(history.batch(1).batch, sync: false)
        if lacksInodes { try disk.takeAllInodes() } else { try disk.fill(leaving: 0) }
        let ended = DispatchSemaphore(value: 0)
        Thread.detachNewThread {
            #expect(throws: Never.self) { try engine.flush() }
            ended.signal()
        }
        try #require(ended.wait(timeout: .now() + 0.5) == .timedOut, "it has not waited")
        try disk.empty()
        try #require(ended.wait(timeout: .now() + 60) == .success)
        try engine.write(history.batch(2).batch, sync: true)
        #expect(try history.verify(engine) == 2)
        #expect(engine.statistics().backgroundErrors == 0)
    }

    /// History: a compaction that found no room counted as done, so that what was deleted was
    /// forgotten, and a full store rested for half a minute.
    ///
    /// On a busy machine RocksDB may be at a compaction of its own that needs no room; then nothing
    /// is left out, and it is tried on another disk.
    @Test(.enabled(if: SmallDisk.isPossible)) func whatFoundNoRoomIsCompactedLater() throws {
        let wasLeftOut = try (0..<10).contains { _ in try leavesOutAndCompactsLater() }
        #expect(wasLeftOut, "RocksDB compacted by itself on each of ten disks")
    }

    /// False if nothing was left out.
    private func leavesOutAndCompactsLater() throws -> Bool {
        let disk = try #require(SmallDisk(megabytes: 64))
        let engine = try RocksEngine(
            path: disk.path + "/db", options: .small, creating: true, lease: disk)
        var generator = SeededGenerator(seed: 2)
        for number in 0..<100 as Range<UInt8> {
            let value = (0..<100_000).map { _ in UInt8.random(in: 0...255, using: &generator) }
            try engine.write([.put(.raw, [number], value)].batch, sync: false)
        }
        try engine.flush()
        engine.compact(.raw, .all)
        try engine.write([.deleteRange(.raw, from: [], to: nil)].batch, sync: false)
        func tableBytes() -> UInt64 { engine.statistics().families[.raw]?.tableBytes ?? 0 }
        // Enough for a flush, and for no table more.
        try disk.fill(leaving: 5 << 20)
        #expect(try engine.lookAtDisk().space.isFull)
        #expect(try engine.reclaim())
        guard tableBytes() > 9_000_000 else { return false }
        try disk.empty()
        _ = try engine.lookAtDisk()
        engine.noteRefusal(awaitedBytes: 0)
        let deadline = ContinuousClock.now + Patience.scaled(.seconds(60))
        while try !engine.reclaim() {
            try #require(.now < deadline, "what was left out is never tried again")
            usleep(10_000)
        }
        #expect(tableBytes() < 100_000)
        return true
    }

    /// A snapshot that comes is written beside all that is there. Told before RocksDB is asked to
    /// write what it has no room for, and of no consequence for the store.
    @Test(.enabled(if: SmallDisk.isPossible)) func wantOfRoomForASnapshotIsSaid() throws {
        let disk = try #require(SmallDisk(megabytes: 64))
        var generator = SeededGenerator(seed: 1)
        let directory = try DataDirectory(
            path: disk.path + "/store", now: WallTime(milliseconds: 1), using: &generator)
        let engine = try directory.openStore(.small).engine
        try engine.write(history.batch(1).batch, sync: true)
        let files = try directory.makeSnapshot("9-2-a-1", engine)
        let batches = (0..<20 as Range<UInt8>).map { number in
            var batch = WriteBatch()
            batch.put(.raw, Key([number]), Bytes(repeating: number, count: 60_000))
            return batch
        }
        for batch in batches[..<10] { try files.append(batch, of: .whole) }
        try disk.fill(leaving: 0)
        guard case .full(let reason)? = try failure({ try files.append(batches[10], of: .whole) })
        else {
            Issue.record("it had no room")
            return
        }
        #expect(reason.contains("snapshot"))
        #expect(engine.statistics().backgroundErrors == 0)
        try disk.empty()
        try files.remove()
        let again = try directory.makeSnapshot("9-2-a-2", engine)
        for batch in batches { try again.append(batch, of: .whole) }
        try again.finish(SnapshotRecord(decoding: CommandRecord.encode(WriteBatch())))
        #expect(try history.verify(engine) == 1)
    }

    /// A flush fails, and so does every later write, although the disk has long recovered. Opened
    /// anew, the store holds what was on disk before.
    @Test func aStoreThatFailedIsNeverWrittenAgain() async throws {
        let folder = TemporaryFolder()
        let path = folder.path
        let history = history
        await #expect(processExitsWith: .success) {
            [path = path as String, history = history as NumberedHistory] in
            let engine = try failingEngine(path: path + "/db", "10*off->1*return")
            for number in 1...10 as ClosedRange<UInt64> {
                try engine.write(history.batch(number).batch, sync: true)
            }
            let next = history.batch(11).batch
            let first = try failure { try engine.write(next, sync: true) }
            guard case .failed = first else { preconditionFailure("\(String(describing: first))") }
            for _ in 0..<3 {
                let again = try failure { try engine.write(next, sync: false) }
                precondition(again == first)
            }
        }
        let engine = try RocksEngine(
            path: path + "/db", options: .small, creating: false, lease: folder)
        #expect(try history.verify(engine) == 10)
    }

    /// RocksDB flushes by itself and finds its folder gone. Without this test, 0 in the others
    /// would prove nothing.
    @Test func aFlushThatFailsIsCountedAndEndsWrites() async throws {
        let folder = TemporaryFolder()
        let path = folder.path
        await #expect(processExitsWith: .success) { [path = path as String] in
            let engine = try RocksEngine(
                path: path + "/db", options: .tiny, creating: true, lease: 0)
            let batch = [ModelWrite.put(.raw, [1], Bytes(repeating: 7, count: 60_000))].batch
            try engine.write(batch, sync: true)
            precondition(engine.statistics().backgroundErrors == 0)
            precondition(rename(path + "/db", path + "/away") == 0)
            var error: StorageError?
            for _ in 0..<1_000 where error == nil {
                error = try failure { try engine.write(batch, sync: false) }
            }
            precondition(error?.endsWrites == true, "\(String(describing: error))")
            precondition(engine.statistics().backgroundErrors > 0)
        }
        withExtendedLifetime(folder) {}
    }

    /// History: RocksDB's timer wrote the info log while the disk was full, and the next line of
    /// the log ended the process.
    @Test func aStoreOutlivesAFailureOfItsInfoLog() async throws {
        let folder = TemporaryFolder()
        let path = folder.path
        await #expect(processExitsWith: .success) { [path = path as String] in
            try flushWithoutInfoLog(path: path + "/db")
        }
        withExtendedLifetime(folder) {}
    }

    /// RocksDB's threads go on in a store that failed, and may be calling its filter.
    @Test func aStoreThatFailedKeepsItsFilter() async throws {
        let folder = TemporaryFolder()
        let path = folder.path
        await #expect(processExitsWith: .success) { [path = path as String] in
            let filter = try abandonedFilter(path: path + "/db")
            precondition(filter() != nil, "the filter of a running database was destroyed")
        }
        withExtendedLifetime(folder) {}
    }
}

/// Flushes while no file may grow beyond the info log, and again afterwards.
private func flushWithoutInfoLog(path: String) throws {
    let engine = try RocksEngine(path: path, options: .small, creating: true, lease: 0)
    func logBytes() throws -> Int { try Data(contentsOf: URL(filePath: path + "/LOG")).count }
    let before = try logBytes()
    signal(SIGXFSZ, SIG_IGN)
    let fileSize = __rlimit_resource_t(RLIMIT_FSIZE.rawValue)
    var limit = rlimit()
    precondition(getrlimit(fileSize, &limit) == 0)
    for byteCount in [rlim_t(before), limit.rlim_max] {
        limit.rlim_cur = byteCount
        precondition(setrlimit(fileSize, &limit) == 0)
        for number in 0..<3 as Range<UInt8> {
            try engine.write([ModelWrite.put(.raw, [number], [1])].batch, sync: true)
        }
    }
    let after = try logBytes()
    precondition(after > before, "the log does not continue")
}

/// Told apart from what was let go of by a weak reference.
private final class Witness: Sendable {
    let isGarbage = false
}

/// Makes an engine, lets its disk fail, and lets go of it; weakly, what its compaction filter uses.
private func abandonedFilter(path: String) throws -> () -> Witness? {
    let witness = Witness()
    var options = RocksOptions.small
    options.isGarbage = [.raw: { _ in witness.isGarbage }]
    let engine = try failingEngine(path: path, "return", options)
    let batch = [ModelWrite.put(.raw, [1], [1])].batch
    guard case .failed? = try failure({ try engine.write(batch, sync: true) }) else {
        preconditionFailure("its flush was to fail")
    }
    return { [weak witness] in witness }
}

/// - Parameter flushes: what a failpoint does to them.
private func failingEngine(
    path: String, _ flushes: String, _ options: RocksOptions = .small
) throws -> RocksEngine {
    var options = options
    let program = try FailpointProgram(flushes, for: .flushBegin)
    options.failpoints = FailpointRegistry(
        [FailpointSetting(point: .flushBegin, program: program)],
        generator: SeededGenerator(seed: 1), tell: { _ in })
    return try RocksEngine(path: path, options: options, creating: true, lease: 0)
}

private func failure(_ body: () throws -> Void) throws -> StorageError? {
    do {
        try body()
        return nil
    } catch let error as StorageError {
        return error
    }
}
