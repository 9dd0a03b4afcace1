// Requested flushes and compactions: their failpoints, and the removal of expired values.
import Base
import Failpoints
import Foundation
import Injection
import Raw
import RocksStorage
import Runtime
import Storage
import Testing

@Suite struct CompactionTests {
    private struct Lease: Sendable {}

    private func withEngine(
        _ failpoints: String, _ body: (RocksEngine, FailpointRegistry) throws -> Void
    ) throws {
        let folder = RunningNodeTests.temporaryFolder()
        try FileManager.default.createDirectory(
            atPath: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let registry = FailpointRegistry(
            try FailpointSetting.list(failpoints), generator: SeededGenerator(seed: 1)
        ) { _ in }
        let machine = MachineResources(memoryBytes: 256 << 20, cores: 2, fileDescriptors: 1024)
        var options = RocksOptions(for: machine, diskBytes: 64 << 20)
        let clock = CompactionClock()
        clock.note(WallTime(milliseconds: 1_700_000_000_000))
        for seconds in [0, Limits.expiredSecondsKept] { advance(clock, toSecond: seconds) }
        options.isGarbage = [.raw: clock.isGarbage(registry)]
        options.failpoints = registry
        let engine = try RocksEngine(
            path: folder + "/db", options: options, creating: true, lease: Lease())
        try body(engine, registry)
    }

    private func advance(_ clock: CompactionClock, toSecond second: UInt64) {
        clock.advance(at: .origin + .seconds(second)) { OpenViews(newestSequence: 1) }
    }

    /// An arriving region may have an earlier time than all others.
    @Test func afterASuspensionOnlyTheNewTimeCounts() {
        let clock = CompactionClock()
        let isGarbage = clock.isGarbage(FailpointRegistry())
        func drops(_ expiry: UInt64) -> Bool {
            RawRecord.encode([], expiresAt: WallTime(milliseconds: expiry))
                .withUnsafeBytes(isGarbage)
        }
        let kept = Limits.expiredSecondsKept
        clock.note(WallTime(milliseconds: 5_000))
        for seconds in [0, kept] { advance(clock, toSecond: seconds) }
        #expect(drops(2_000))
        clock.suspend()
        clock.note(nil)
        advance(clock, toSecond: 2 * kept)
        #expect(!drops(2_000) && !drops(500))
        clock.note(WallTime(milliseconds: 1_000))
        for seconds in [3 * kept, 4 * kept] { advance(clock, toSecond: seconds) }
        #expect(!drops(2_000) && drops(500))
        // A later time waits for the horizon again, although it has once been further.
        clock.note(WallTime(milliseconds: 3_000))
        #expect(!drops(2_000))
    }

    /// The next compaction drops the values that a failpoint has kept.
    @Test func expiredValuesGoUnlessKept() throws {
        try withEngine("compaction.expired=1*return(kept);compaction.begin=yield") {
            engine, failpoints in
            let past = WallTime(milliseconds: 1)
            let future = WallTime(milliseconds: .max)
            var batch = WriteBatch()
            for (name, end) in [("expired", past), ("lasting", future), ("plain", nil)] {
                let record = RawRecord.encode(Bytes("v".utf8), expiresAt: end)
                batch.put(.raw, Key(Bytes(name.utf8)), record)
            }
            try engine.write(batch, sync: false)
            func names() throws -> [String] {
                var names: [String] = []
                _ = try engine.view().scan(.raw, .all, reverse: false, tier: .disk) { key, _ in
                    names.append(String(decoding: key, as: UTF8.self))
                    return .more
                }
                return names
            }
            try engine.flush()
            engine.compact(.raw, .all)
            #expect(try names() == ["expired", "lasting", "plain"])
            #expect(failpoints.perform(.show(.compactionExpired))[0].hits == 1)
            #expect(failpoints.perform(.show(.compactionBegin))[0].hits == 1)
            engine.compact(.raw, .all)
            #expect(try names() == ["lasting", "plain"])
        }
    }

    /// History: a compaction went by the clock of the moment. Reads that had begun before missed
    /// what had expired since, and a store whose clock was ahead lost what others still had.
    @Test func whatHasJustExpiredIsKept() throws {
        let now = 1_700_000_000_000 as UInt64
        let clock = CompactionClock()
        let isGarbage = clock.isGarbage(FailpointRegistry())
        let old = RawRecord.encode(Bytes("v".utf8), expiresAt: WallTime(milliseconds: 1))
        #expect(!old.withUnsafeBytes(isGarbage), "no time is recorded yet")
        clock.note(WallTime(milliseconds: now))
        advance(clock, toSecond: 0)
        #expect(!old.withUnsafeBytes(isGarbage), "a read may still have the earlier record")
        advance(clock, toSecond: Limits.expiredSecondsKept)
        for (end, isDropped) in [(now, true), (now + 1, false)] {
            let record = RawRecord.encode(Bytes("v".utf8), expiresAt: WallTime(milliseconds: end))
            #expect(record.withUnsafeBytes(isGarbage) == isDropped)
        }
    }

    /// The error is the same whether the flush fails before or after it has written the data.
    @Test(arguments: [("flush.begin", false), ("flush.done", true)])
    func aFlushFails(name: String, isOnDisk: Bool) throws {
        try withEngine("\(name)=1*return(io_error)") { engine, _ in
            var batch = WriteBatch()
            batch.put(.meta, Key(utf8: "k"), Bytes("v".utf8))
            try engine.write(batch, sync: false)
            let error = #expect(throws: StorageError.self) { try engine.flush() }
            #expect(error == .failed("the failpoint \(name) is set to io_error"))
            let found = Lookup.found(Bytes("v".utf8))
            #expect(try engine.persistedGet(.meta, Key(utf8: "k")) == (isOnDisk ? found : .missing))
            try engine.flush()
            #expect(try engine.persistedGet(.meta, Key(utf8: "k")) == found)
        }
    }
}
