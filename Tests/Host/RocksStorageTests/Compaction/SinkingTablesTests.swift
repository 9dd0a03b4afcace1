// Ascending keys leave the base level before the next compaction of level 0 would rewrite them.
import Base
import ProcessSupport
import RocksStorage
import Storage
import Testing

@Suite struct SinkingTablesTests {
    private var generator = SeededGenerator(seed: 1)

    /// Writes a table of incompressible values of 8 KiB, with a record that precedes all of them.
    private mutating func flush(_ numbers: some Sequence<Int>, to engine: RocksEngine) throws {
        var batch = WriteBatch()
        batch.put(.raw, Key([0]), [1])
        for number in numbers {
            let words = (0..<1_024).map { _ in generator.next() }
            let key = Key([1, UInt8(number >> 8), UInt8(number & 0xFF)])
            batch.put(.raw, key, words.withUnsafeBytes { Bytes($0) })
        }
        try engine.write(batch, sync: true)
    }

    @Test(arguments: [true, false])
    mutating func onlyTablesWithLittleBelowThemSink(isAscending: Bool) async throws {
        let subject = try RocksSubject()
        let engine = subject.rocks
        try flush(0..<800, to: engine)
        #expect(engine.compact(.raw, .all))
        try #require(engine.baseLevel(of: .raw) == 5)
        for table in 0..<4 {
            let numbers = table * 20..<(table + 1) * 20
            try flush(numbers.map { isAscending ? 800 + $0 : 10 * $0 }, to: engine)
        }
        func bytes(onLevel level: Int) -> UInt64 {
            engine.tableFiles(of: .raw).filter { $0.level == level }.reduce(0) { $0 + $1.byteCount }
        }
        try await waitUntil("the end of the compactions") {
            bytes(onLevel: 0) == 0 && engine.statistics().runningCompactions == 0
                && (!isAscending || bytes(onLevel: 5) < 8 << 10)
        }
        #expect(bytes(onLevel: isAscending ? 6 : 5) >= (isAscending ? 880 : 80) << 13)
    }
}
