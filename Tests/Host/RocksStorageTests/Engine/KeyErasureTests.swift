// The erasure of keys without a region: its neighbours and open views keep theirs, and the space
// comes back. Also the size of a region, and the space that a snapshot reserves.
import Base
import Replication
import RocksStorage
import Storage
import Testing

@Suite struct KeyErasureTests {
    private let range = KeyRange(start: Key(utf8: "rm"), end: Key(utf8: "rn"))

    /// Several tables of the range, and the neighbours' nearest keys.
    private func filled() throws -> RocksSubject {
        let subject = try RocksSubject()
        var generator = SeededGenerator(seed: 1)
        let value = (0..<8_000).flatMap { _ in withUnsafeBytes(of: generator.next()) { Bytes($0) } }
        var batch = WriteBatch()
        for number in 10..<90 { batch.put(.raw, Key(utf8: "rm\(number)"), value + [0]) }
        for key in ["rl", "rm", "rn"] { batch.put(.raw, Key(utf8: key), [1, 0]) }
        try subject.rocks.write(batch, sync: true)
        _ = try subject.rocks.lookAtDisk()
        #expect(subject.rocks.compact(.raw, .all))
        return subject
    }

    private func keys(_ view: any EngineView) throws -> [String] {
        var keys: [String] = []
        _ = try view.scan(.raw, .all, reverse: false, tier: .disk) { key, _ in
            keys.append(String(decoding: key, as: UTF8.self))
            return .more
        }
        return keys
    }

    private func tableBytes(_ engine: RocksEngine) -> UInt64 {
        engine.tableFiles(of: .raw).reduce(0) { $0 + $1.byteCount }
    }

    private func finish(_ erasure: inout KeyErasure) throws -> Int {
        for count in 0..<100 {
            if erasure.isDone { return count }
            try erasure.step()
        }
        Issue.record("the erasure does not end")
        return 0
    }

    @Test func wholeTablesAreDroppedAndTheRestIsCompacted() throws {
        let subject = try filled()
        let engine = subject.rocks
        let before = tableBytes(engine)
        var batch = WriteBatch()
        batch.put(.raw, Key(utf8: "rz"), [2, 0])
        try engine.write(batch, sync: false)
        var erasure = KeyErasure(of: [range], in: engine)
        try erasure.step()
        #expect(tableBytes(engine) < before / 2)
        // What has given up the keys is on disk before they are gone.
        #expect(try engine.persistedGet(.raw, Key(utf8: "rz")) == .found([2, 0]))
        _ = try finish(&erasure)
        #expect(try keys(engine.view()) == ["rl", "rn", "rz"])
        try erasure.reclaim()
        #expect(tableBytes(engine) < 16 << 10)
    }

    @Test func anOlderViewKeepsAllKeys() throws {
        let subject = try filled()
        let view = subject.rocks.view()
        let before = try keys(view)
        var erasure = KeyErasure(of: [range], in: subject.rocks)
        _ = try finish(&erasure)
        try erasure.reclaim()
        #expect(try keys(subject.rocks.view()) == ["rl", "rn"])
        #expect(try keys(view) == before && before.count == 83)
    }

    @Test func manyKeysAreDeletedInPortions() throws {
        let subject = try RocksSubject()
        var batch = WriteBatch()
        for number in 0...2 * Limits.keysClearedAtOnce {
            batch.put(.raw, Key(utf8: "rm\(number)"), [0])
        }
        try subject.rocks.write(batch, sync: false)
        var erasure = KeyErasure(of: [range], in: subject.rocks)
        #expect(try finish(&erasure) >= 4)
        #expect(try keys(subject.rocks.view()).isEmpty)
    }

    @Test func theSizeOfARegionIncludesTheMemtables() throws {
        let subject = try RocksSubject()
        let region = RegionDescriptor(
            route: RegionRoute(region: GroupID(2), epoch: 2), range: range)
        var batch = WriteBatch()
        for key in ["rl", "rm", "rn"] { batch.put(.raw, Key(utf8: key), [1, 2, 0]) }
        try subject.rocks.write(batch, sync: false)
        #expect(try subject.rocks.bytes(of: region) == 5)
        let large = try filled()
        #expect((4_500_000...5_500_000).contains(try large.rocks.bytes(of: region)))
    }

    @Test func snapshotsThatFitOnlyAloneAreNotAcceptedTogether() throws {
        let folder = TemporaryFolder()
        var generator = SeededGenerator(seed: 1)
        let directory = try DataDirectory(
            path: folder.path + "/store", now: WallTime(milliseconds: 1), using: &generator)
        var options = RocksOptions.small
        options.quota = DirectoryQuota(64 << 20, of: directory)
        let engine = try directory.openStore(options).engine
        let space = try engine.lookAtDisk().space
        #expect(space.capacityBytes == 64 << 20)
        #expect((60 << 20..<64 << 20).contains(space.freeBytes))
        let first = try directory.makeSnapshot("first", engine)
        let second = try directory.makeSnapshot("second", engine)
        try first.reserve(40 << 20, beside: [])
        for size: UInt64 in [40 << 20, .max] {
            #expect(throws: StorageError.self) { try second.reserve(size, beside: [first]) }
        }
        try second.reserve(10 << 20, beside: [first])
        withExtendedLifetime(folder) {}
    }
}
