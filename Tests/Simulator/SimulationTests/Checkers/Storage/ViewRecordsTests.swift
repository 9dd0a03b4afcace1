// The checker of cached records, in front of a cache that ignores the state of a view.
import Base
import Simulation
import Storage
import Testing

@Suite struct ViewRecordsTests {
    /// Answers every view with the same record.
    final class CarelessCache: RecordCache, @unchecked Sendable {
        var settledState: UInt64 = 0
        func known(_: RecordName, from _: UInt64, in _: UInt64) -> Lookup? { .found([1]) }
        func keep(_: Bytes?, of _: RecordName, in _: UInt64) {}
        func beginWrite(_: WriteBatch?) {}
        func endWrite() { settledState += 1 }
    }

    /// Reads a key through a view from before a write of the key `a`.
    func fault(reading name: String) throws -> String? {
        let checker = ViewRecords(CarelessCache())
        let engine = MemoryEngine(records: checker)
        let view = engine.view()
        var batch = WriteBatch()
        batch.put(.raw, Key(Bytes("a".utf8)), [1])
        try engine.write(batch, sync: false)
        _ = try engine.view().get(.raw, Key(Bytes(name.utf8)), tier: .disk)
        #expect(checker.fault == nil)
        _ = try view.get(.raw, Key(Bytes(name.utf8)), tier: .disk)
        return checker.fault
    }

    @Test func onlyTheRecordOfALaterWriteIsReported() throws {
        #expect(try fault(reading: "a") != nil)
        #expect(try fault(reading: "b") == nil)
    }
}
