// The engine's comparison of cached records, with a cache that ignores the state of a view.
import Base
import Storage
import Testing

@Suite struct ViewRecordsTests {
    /// Answers every view with the same record.
    final class CarelessCache: RecordCache, @unchecked Sendable {
        var settledState: UInt64 = 0
        func known(_: RecordName, from _: UInt64, in _: UInt64) -> Lookup? { .found([1]) }
        func keep(_: Bytes?, of _: RecordName, in _: UInt64) {}
        func beginWrite(_: WriteBatch?) {}
        func endWrite(refused _: WriteBatch?) { settledState += 1 }
    }

    @Test func onlyARecordThatTheViewLacksIsReported() throws {
        let (engine, key) = (MemoryEngine(records: CarelessCache()), Key(Bytes("a".utf8)))
        let earlier = engine.view()
        var batch = WriteBatch()
        batch.put(.raw, key, [1])
        try engine.write(batch, sync: false)
        _ = try engine.view().get(.raw, key, tier: .disk)
        #expect(engine.wronglyCachedKey == nil)
        _ = try earlier.get(.raw, key, tier: .disk)
        #expect(engine.wronglyCachedKey == key)
    }
}
