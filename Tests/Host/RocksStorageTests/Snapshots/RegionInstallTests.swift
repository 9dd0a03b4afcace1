// The snapshot of one region, from the sender's view to the receiver's tables. It replaces the keys
// of this region and no others, also if a crash interrupts the installation.
import Base
import Failpoints
import Foundation
import Injection
import Raft
import Replication
import RocksStorage
import Storage
import Testing

@Suite struct RegionInstallTests {
    private let folder = TemporaryFolder()

    /// The range of each region, and the prefixes of the keys that the test gives it.
    private static let regions: [UInt64: (range: KeyRange, prefixes: [String])] = [
        2: (KeyRange(end: Key(utf8: "rf")), ["g\0\0\0\0\0\0\0\u{2}", "r", "re"]),
        3: (
            KeyRange(start: Key(utf8: "rf"), end: Key(utf8: "rp")),
            ["g\0\0\0\0\0\0\0\u{3}", "rf", "ro"]
        ),
        1: (KeyRange(start: Key(utf8: "rp")), ["l", "o", "rp", "s", "u"]),
    ]

    /// The data of a region at a log index. Two indexes share some keys and no value.
    private func state(of id: UInt64, at index: LogIndex) throws -> WriteBatch {
        let (range, prefixes) = try #require(Self.regions[id])
        let group = GroupID(id)
        var batch = WriteBatch()
        for prefix in prefixes {
            for suffix in [""] + (index..<index + 20).map({ String($0) }) {
                batch.put(.raw, Key(utf8: prefix + suffix), [UInt8(index), 0])
            }
        }
        let region = RegionDescriptor(route: RegionRoute(region: group, epoch: index), range: range)
        batch.put(.meta, RegionDescriptor.key(of: group), region.encoded)
        let identity = SnapshotIdentity(
            position: LogPosition(index: index, term: 1), membership: Membership())
        let applied = AppliedRecord(group: group, snapshot: identity).encoded
        batch.put(.meta, AppliedRecord.key(of: group), applied)
        batch.put(.meta, AppliedRecord.stagedKey(of: group), applied)
        if group == .first { batch.put(.meta, StoreTable.key, [UInt8(index)]) }
        return batch
    }

    private func directory(_ name: String) throws -> DataDirectory {
        var generator = SeededGenerator(seed: 1)
        return try DataDirectory(
            path: folder.path + "/" + name, now: WallTime(milliseconds: 1), using: &generator)
    }

    private func content(_ engine: any KeyValueEngine) throws -> [[Bytes]] {
        var pairs: [[Bytes]] = []
        for family in ColumnFamily.allCases {
            _ = try engine.view().scan(family, .all, reverse: false, tier: .disk) { key, value in
                pairs.append([Bytes(key), Bytes(value)])
                return .more
            }
        }
        return pairs
    }

    private func send(_ group: GroupID, from leader: MemoryEngine, to files: SnapshotFiles) throws {
        let made = try SnapshotSource(
            of: group, from: leader.view(), origin: 1, leaderTerm: 1, chunkBytes: 70)
        var source = try #require(made)
        var arrival = SnapshotArrival(of: group, source.snapshot, origin: 1)
        while let chunk = try source.chunk(arrival.wanted) {
            let batch = try #require(try arrival.take(SnapshotChunk(decoding: chunk.encoded)))
            try files.append(batch, of: arrival.region)
        }
        try files.finish(arrival.record)
    }

    @Test(
        arguments: [1, 2, 3] as [UInt64],
        [nil, .snapshotMarked, .snapshotCleared, .snapshotTakenIn] as [Failpoint?])
    func otherRegionsKeepTheirData(id: UInt64, crash: Failpoint?) throws {
        var options = RocksOptions.small
        if let crash {
            let program = try FailpointProgram("return", for: crash)
            options.failpoints = FailpointRegistry(
                [FailpointSetting(point: crash, program: program)],
                generator: SeededGenerator(seed: 1), tell: { _ in })
        }
        let first = try directory("first")
        let engine = try first.openStore(options).engine
        let (leader, expected) = (MemoryEngine(), MemoryEngine())
        for each: UInt64 in 1...3 {
            // Region 3 is only in the memtables.
            try engine.write(state(of: each, at: 10), sync: each == 2)
            try leader.write(state(of: each, at: 20), sync: false)
            try expected.write(state(of: each, at: each == id ? 20 : 10), sync: false)
        }
        let files = try first.makeSnapshot("new", engine)
        try send(GroupID(id), from: leader, to: files)
        // A complete snapshot of another region that no replica has accepted.
        try send(GroupID(id % 3 + 1), from: leader, to: first.makeSnapshot("unused", engine))
        guard crash != nil else {
            try engine.install(files)
            #expect(try content(engine) == content(expected))
            return
        }
        #expect(throws: StorageError.self) { try engine.install(files) }
        // The copy contains what a crash leaves: the files without the memtables.
        try copyOpenStore(folder.path + "/first", to: folder.path + "/second")
        let second = try directory("second")
        let restarted = try second.openStore(.small).engine
        try second.finishInstall(restarted)
        #expect(try content(restarted) == content(expected))
    }

    /// History: (1) one table had the keys before and after the region, (2) all tables of the
    /// snapshot went to level 0, (3) RocksDB stopped all writes until it had rewritten them.
    @Test(arguments: [false, true]) func tablesGoToTheLastLevel(hasOldData: Bool) throws {
        let first = try directory("first")
        let engine = try first.openStore(.small).engine
        for id: UInt64 in hasOldData ? [1, 2, 3] : [1, 2] {
            try engine.write(state(of: id, at: 10), sync: true)
        }
        #expect(engine.compact(.raw, .all))
        #expect(engine.tableFiles(of: .raw).count == 1)
        let leader = MemoryEngine()
        var batch = try state(of: 3, at: 20)
        var generator = SeededGenerator(seed: 1)
        let value = (0..<8_000).flatMap { _ in withUnsafeBytes(of: generator.next()) { Bytes($0) } }
        for number in 0..<50 { batch.put(.raw, Key(utf8: "rg\(number)"), value + [0]) }
        try leader.write(batch, sync: false)
        let files = try first.makeSnapshot("new", engine)
        try send(GroupID(3), from: leader, to: files)
        try engine.install(files)
        let large = engine.tableFiles(of: .raw).filter { $0.byteCount > 500_000 }
        #expect(large.map(\.level) == [6, 6, 6])
    }

    @Test func eachRegionReportsItsFlushedPositionOnce() throws {
        let engine = try directory("first").openStore(.small).engine
        var positions = FlushedPositions()
        for id: UInt64 in 1...2 { try engine.write(state(of: id, at: 10 + id), sync: false) }
        #expect(try positions.advance(in: engine).isEmpty)
        try engine.flush()
        for id: UInt64 in 2...3 { try engine.write(state(of: id, at: 20 + id), sync: false) }
        #expect(try positions.advance(in: engine) == [GroupID(1): 11, GroupID(2): 12])
        #expect(try positions.advance(in: engine).isEmpty)
        try engine.flush()
        #expect(try positions.advance(in: engine) == [GroupID(2): 22, GroupID(3): 23])
    }
}
