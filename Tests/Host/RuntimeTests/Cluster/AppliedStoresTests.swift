// The table of stores, which event loops ask for: they must not read a disk for it.
import Base
import Replication
import Runtime
import Storage
import Synchronization
import Testing

/// An engine in memory that counts what is read.
private final class CountedEngine: KeyValueEngine {
    private let engine = MemoryEngine()
    private let reads = Mutex(0)

    var readCount: Int { reads.withLock { $0 } }

    func get(
        _ family: ColumnFamily, _ key: Key, tier: ReadTier
    ) throws(StorageError) -> Lookup {
        reads.withLock { $0 += 1 }
        return try engine.get(family, key, tier: tier)
    }

    func view() -> any EngineView { engine.view() }

    func write(_ batch: WriteBatch, sync: Bool) throws(StorageError) {
        try engine.write(batch, sync: sync)
    }
}

@Suite struct AppliedStoresTests {
    /// History: each greeting of a store that was no member read the data on an event loop.
    @Test func onlyAWriteOfTheTableIsReadAgain() throws {
        let engine = CountedEngine()
        let stores = AppliedStores(engine)
        let readCount = engine.readCount
        func write(_ family: ColumnFamily, _ key: Key, _ value: Bytes) throws {
            var batch = WriteBatch()
            batch.put(family, key, value)
            try engine.write(batch, sync: false)
            stores.note(batch)
        }
        #expect(try stores.table == StoreTable())
        try write(.raw, StoreTable.key, [1])
        try write(.meta, Key(utf8: "others"), [1])
        #expect(try stores.table == StoreTable())
        #expect(engine.readCount == readCount)
        var table = StoreTable()
        table[StoreID(3)] = "http://c:3"
        try write(.meta, StoreTable.key, table.encoded)
        #expect(try stores.table == table)
        #expect(try stores.table.hasRemoved(StoreID(1)))
        #expect(engine.readCount == readCount + 1)
    }
}
