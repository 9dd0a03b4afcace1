// Which region owns a stored key, and that a snapshot cannot contain the keys of another region.
import Base
import QueryEngine
import Raft
import Replication
import Storage
import Testing
import Transactions

@Suite struct RegionSpansTests {
    private static func region(_ id: UInt64, _ start: String, _ end: String?) -> RegionDescriptor {
        RegionDescriptor(
            route: RegionRoute(region: GroupID(id), epoch: 3),
            range: KeyRange(start: Key(utf8: start), end: end.map { Key(utf8: $0) }))
    }

    private let regions = [region(255, "", "rf"), region(256, "rf", "rp"), region(1, "rp", nil)]

    private func owners(_ family: ColumnFamily, _ key: Key) -> [UInt64] {
        regions.flatMap { region in
            region.spans.filter { $0.family == family && $0.range.contains(key) }
                .map { _ in region.route.region.number }
        }
    }

    @Test func everyKeyHasOneOwner() {
        let expected: [String: UInt64] = [
            "la": 1, "oa": 1, "r": 255, "rezz": 255, "rf": 256, "rp": 1, "stime": 1, "ta": 1,
        ]
        for (key, owner) in expected {
            #expect(owners(.raw, Key(utf8: key)) == [owner], "\(key)")
            #expect(RegionDescriptor.whole.dataRanges.contains { $0.contains(Key(utf8: key)) })
        }
        for id: UInt64 in [255, 256] {
            #expect(owners(.raw, RegionDescriptor.ownKey("time", of: GroupID(id))) == [id])
            #expect(owners(.meta, RegionDescriptor.key(of: GroupID(id))) == [id])
        }
        #expect(owners(.meta, StoreTable.key) == [1])
        #expect(owners(.meta, AppliedRecord.key(of: .first)).isEmpty)
    }

    @Test func aSectionMovesWithItsRegionAndCountsForItsWholePrefix() throws {
        let index = try IndexDefinition(
            name: "n", prefix: Key(utf8: "t/"), columns: [.init(name: [0x6E], type: "int64")])
        let border = KeySpace.versioned.border(at: Key(utf8: "t/b/7"))
        let halves = [(GroupID(2), KeyRange(end: border)), (.first, KeyRange(start: border))].map {
            RegionDescriptor(route: RegionRoute(region: $0, epoch: 2), range: $1)
        }
        var batch = WriteBatch()
        var entries: [KeyRange] = []
        for region in halves {
            var sections = IndexSections()
            sections.all = [IndexSection(index, keys: region.versionedRange)]
            sections.store(in: region.route.region.records, into: &batch)
            batch.put(.meta, RegionDescriptor.key(of: region.route.region), region.encoded)
            entries.append(sections.all[0].stored)
            for own in [
                sections.all[0].stored, .init(only: region.route.region.records.sectionsKey),
            ] {
                let owners = halves.filter { $0.dataRanges.contains(where: own.overlaps) }
                #expect(owners == [region])
            }
        }
        let engine = MemoryEngine()
        try engine.write(batch, sync: false)
        func counted(_ prefix: String, in span: KeyRange = .all) throws -> [KeyRange] {
            try SectionSpans(of: [span], in: engine.view())
                .entries(of: VersionedSpace.range(KeyRange(prefix: Key(utf8: prefix))))
        }
        #expect(try counted("t/") == entries)
        #expect(try counted("", in: halves[1].range) == [entries[1]])
        #expect(try counted("t/b/").isEmpty)
    }

    @Test func theRecordKeepsItsBytes() throws {
        let bytes: Bytes = [8, 1, 16, 128, 2, 24, 3, 34, 8, 10, 2, 114, 102, 18, 2, 114, 112]
        #expect(regions[1].encoded == bytes)
        for region in regions { #expect(try RegionDescriptor(decoding: region.encoded) == region) }
        #expect(throws: DecodeError.self) {
            try RegionDescriptor(decoding: Self.region(2, "rb", "ra").encoded)
        }
    }

    @Test func aSnapshotWithForeignKeysIsRefused() throws {
        let group = GroupID(256)
        let identity = SnapshotIdentity(position: .start, membership: Membership())
        func receive(_ region: RegionDescriptor?, _ family: ColumnFamily, _ key: String) throws {
            var batch = WriteBatch()
            if let region { batch.put(.meta, RegionDescriptor.key(of: group), region.encoded) }
            batch.put(family, Key(utf8: key), [0])
            var arrival = SnapshotArrival(of: group, identity, origin: 1)
            _ = try arrival.take(
                SnapshotChunk(
                    group: group, snapshot: identity, origin: 1, leaderTerm: 1, number: 0,
                    isLast: true, content: CommandRecord.encode(batch)))
            #expect(try SnapshotRecord(decoding: arrival.record.encoded).region == region)
        }
        try receive(regions[1], .raw, "rf")
        #expect(throws: DecodeError.self) { try receive(regions[1], .raw, "rp") }
        #expect(throws: DecodeError.self) { try receive(regions[1], .meta, "stores") }
        #expect(throws: DecodeError.self) { try receive(regions[0], .raw, "ra") }
        #expect(throws: DecodeError.self) { try receive(nil, .raw, "rf") }
    }
}
