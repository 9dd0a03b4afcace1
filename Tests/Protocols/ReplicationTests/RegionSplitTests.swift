// The records of splits, and the choice of a split key by size.
import Base
import Raw
import Replication
import Storage
import Testing
import Transactions

@Suite struct RegionSplitTests {
    private let split = RegionSplit(
        of: .whole, border: RawSpace.key(Key(utf8: "m")), child: GroupID(2))

    /// An older program would otherwise apply the split as an ordinary write, and keep all keys.
    @Test func onlyASplitHasVersionTwo() throws {
        let command = CommandRecord.encode(split.command(inheriting: TimeRecord()), isSplit: true)
        #expect(command.starts(with: [8, 2]))
        #expect(try CommandRecord.decode(command).count == 3)
        #expect(throws: DecodeError.self) { try CommandRecord.decode([8, 2]) }
        #expect(throws: DecodeError.self) {
            try CommandRecord.decode([8, 3] + command.dropFirst(2))
        }
    }

    @Test func theRegistryHasFrozenBytes() throws {
        var registry = try RegionRegistry(.missing)
        #expect(registry.lastRegion == .first)
        registry.lastRegion = GroupID(7)
        registry.leaving = [StoreID(3), StoreID(2)]
        #expect(registry.encoded == [8, 1, 16, 7, 24, 3, 24, 2, 0])
        #expect(try RegionRegistry(.found(registry.encoded)) == registry)
        #expect(throws: StorageError.self) { try RegionRegistry(.found([8, 2, 0])) }
    }

    /// Each key counts as one byte.
    private func point(_ keys: [String], in region: RegionDescriptor, above limit: UInt64) throws
        -> Key?
    {
        let stored = keys.map { RawSpace.key(Key(utf8: $0)) }
        let engine = MemoryEngine()
        var batch = WriteBatch()
        for key in stored { batch.put(.raw, key, [0]) }
        try engine.write(batch, sync: false)
        return try SplitPoint.find(in: region, above: limit, view: engine.view()) { range in
            UInt64(stored.count { range.contains($0) })
        }.map { KeySpace.position(of: $0).key }
    }

    @Test func theSplitPointIsTheMedianOfSkewedKeys() throws {
        let prefix = String(repeating: "customers/", count: 20)
        let keys = ["a"] + (100..<300).map { prefix + String($0) } + ["l", "x", "y"]
        #expect(try point(keys, in: split.child, above: 201) == Key(utf8: prefix + "200"))
        #expect(try point(keys, in: split.child, above: 202) == nil)
        #expect(try point(keys, in: split.parent, above: 1) == Key(utf8: "y"))
    }

    @Test func theVersionsOfAKeyStayTogether() throws {
        let stored =
            [RawSpace.key(Key([1])), SafePoint.key]
            + (1...5).flatMap { (key: UInt8) in
                (1...9).map { VersionedSpace.key(Key([key]), at: Timestamp(rawValue: $0)) }
            }
        let engine = MemoryEngine()
        var batch = WriteBatch()
        for key in stored { batch.put(.raw, key, [0]) }
        try engine.write(batch, sync: false)
        let border = try SplitPoint.find(in: .whole, above: 1, view: engine.view()) { range in
            UInt64(stored.count { range.contains($0) })
        }
        #expect(border == KeySpace.versioned.border(at: Key([4])))
    }

    @Test func bothHalvesKeepAKey() throws {
        #expect(try point(["a"], in: .whole, above: 0) == nil)
        #expect(try point(["", "\0"], in: .whole, above: 0) == Key([0]))
    }
}
