// What the blocks of tables cost: space for rows and their history, and calls for a long scan.
import Base
import Foundation
import RocksStorage
import Storage
import Testing

@Suite struct BlockTests {
    private var generator = SeededGenerator(seed: 1)

    private mutating func noise(_ count: Int) -> Bytes {
        (0..<count).map { _ in UInt8.random(in: 0...255, using: &generator) }
    }

    private static func key(_ number: Int, version: UInt64 = 0) -> Key {
        var bytes = Bytes("t".utf8)
        bytes.appendUInt64(UInt64(number))
        bytes.appendUInt64(version)
        return Key(bytes)
    }

    private func flushedBytes(_ subject: RocksSubject) throws -> Int {
        try subject.rocks.flush()
        return Int(try #require(subject.rocks.statistics().families[.raw]?.tableBytes))
    }

    @Test(arguments: [1_000, 3_000, 6_000])
    mutating func similarVersionsShareTheirBytes(size: Int) throws {
        let subject = try RocksSubject()
        for number in 0..<20 {
            var batch = WriteBatch()
            let document = noise(size)
            for version: UInt64 in 0..<20 {
                batch.put(.raw, Self.key(number, version: version), document + noise(8))
            }
            try subject.engine.write(batch, sync: false)
        }
        #expect(try flushedBytes(subject) < 20 * 20 * size / 3)
    }

    @Test mutating func rowsShareTheirNames() throws {
        let subject = try RocksSubject()
        let names = noise(900)
        var batch = WriteBatch()
        for number in 0..<600 { batch.put(.raw, Self.key(number), names + noise(100)) }
        try subject.engine.write(batch, sync: false)
        #expect(try flushedBytes(subject) < 600 * 1_000 / 4)
    }

    // RocksDB stops reading ahead in a table once it has read a dictionary from its end.
    @Test mutating func aLongScanReadsAhead() throws {
        func readCalls() throws -> Int {
            let text = try String(contentsOfFile: "/proc/thread-self/io", encoding: .utf8)
            let line = text.split(separator: "\n").first { $0.hasPrefix("syscr") }
            return try #require(line?.split(separator: " ").last.flatMap { Int($0) })
        }
        let subject = try RocksSubject()
        let (count, pool) = (120_000, noise(1 << 20))
        for first in stride(from: 0, to: count, by: 1_000) {
            var batch = WriteBatch()
            for number in first..<first + 1_000 {
                let start = Int.random(in: 0..<pool.count - 300, using: &generator)
                batch.put(.raw, Self.key(number), Bytes(pool[start..<start + 300]))
            }
            try subject.engine.write(batch, sync: false)
        }
        try subject.rocks.flush()
        subject.rocks.compact(.raw, .all)
        // A small machine leaves the read-ahead to the kernel.
        let ample = MachineResources(memoryBytes: 2 << 30, cores: 2, fileDescriptors: 1024)
        subject.options = RocksOptions(for: ample, diskBytes: 64 << 20)
        subject.options.dataKeys = RocksOptions.small.dataKeys
        try subject.reopen()
        var (visits, before) = (0, 0)
        let afterCaching = 2 * Limits.bytesPerPage / 300
        var failure: (any Error)?
        _ = try subject.engine.view().scan(.raw, .all, reverse: false, tier: .disk) { _, _ in
            visits += 1
            do { if visits == afterCaching { before = try readCalls() } } catch { failure = error }
            return .more
        }
        #expect(failure == nil && visits == count)
        // A block has thirteen of these records.
        #expect(try readCalls() - before < (count - afterCaching) / 13 / 5)
    }
}
