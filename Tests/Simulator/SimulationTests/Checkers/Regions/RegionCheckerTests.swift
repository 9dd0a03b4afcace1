// The checkers of regions, on hand-written histories with and without a violation.
import Base
import Raw
import Replication
import Simulation
import Storage
import Testing

private func stored(_ key: String) -> Key { RawSpace.key(Key(utf8: key)) }

private func region(_ id: UInt64, _ start: String?, _ end: String?, epoch: UInt64 = 2)
    -> RegionDescriptor
{
    RegionDescriptor(
        route: RegionRoute(region: GroupID(id), epoch: epoch),
        range: KeyRange(start: start.map(stored) ?? .least, end: end.map(stored)))
}

private let left = region(2, nil, "m")
private let right = region(1, "m", nil)

@Suite struct RegionCheckerTests {
    @Test(arguments: [
        ([region(2, nil, "k"), right], "gap"), ([region(2, nil, "n"), right], "overlap"),
        ([region(2, "a", "m"), right], "gap"), ([left, region(1, "m", "z")], "highest"),
        ([region(1, nil, "m"), right], "same id"),
        ([left, region(1, "m", nil, epoch: 1)], "epoch"),
    ])
    func aSplitCoversItsParentExactly(halves: [RegionDescriptor], reason: String) {
        var coverage = RegionCoverage()
        let found = coverage.split(.first, into: halves)
        #expect(found?.contains(reason) == true)
    }

    @Test func aRegionWritesOnlyItsOwnKeys() {
        var coverage = RegionCoverage()
        var (put, delete) = (WriteBatch(), WriteBatch())
        put.put(.raw, stored("a"), [0])
        delete.deleteRange(.raw, KeyRange(start: stored("a"), end: stored("n")))
        #expect(coverage.check(put, of: .first) == nil)
        #expect(coverage.check(delete, of: .first) == nil)
        let found = coverage.split(.first, into: [right, left])
        #expect(found == nil)
        #expect(coverage.check(put, of: GroupID(2)) == nil)
        #expect(coverage.check(put, of: .first) != nil)
        #expect(coverage.check(delete, of: GroupID(2)) != nil)
    }

    @Test func theRegionsOfAStoreDoNotOverlap() {
        #expect(RegionCoverage.check(store: [left, right, .empty(GroupID(3))]) == nil)
        #expect(RegionCoverage.check(store: [right]) == nil)
        #expect(RegionCoverage.check(store: [.whole, left]) != nil)
    }

    /// Each word is an entry of the left (l) or right (r) region, for a delete of all keys.
    @Test(
        arguments: [
            ("l:close r:close l:decide r:apply r:write l:apply", nil),
            ("l:close r:close l:cancel r:cancel", nil),
            ("l:close l:decide", "open keys"), ("l:close r:close r:write", "closed"),
            ("l:close r:close r:apply", "undecided"),
            ("l:close r:close l:decide r:cancel", "cancels"),
        ] as [(String, String?)])
    func allRegionsFollowTheDecisionOfADelete(entries: String, reason: String?) throws {
        var intents = RangeIntents()
        var found: [String] = []
        for entry in entries.split(separator: " ") {
            let (region, action) = (entry.first == "l" ? left : right, entry.dropFirst(2))
            var (batch, record) = (WriteBatch(), DeletionRecord())
            if action == "close" || action == "decide" {
                record.intent = DeletionIntent(
                    id: DeletionID(region: GroupID(2), number: 1), keys: region.rawRange,
                    whole: .all, weight: .none)
                record.intent?.isCommitted = action == "decide"
            }
            if action == "apply" { batch.deleteRange(.raw, RawSpace.range(region.rawRange)) }
            let key = action == "write" ? stored("z") : DeletionRecord.key(of: region.route.region)
            batch.put(.raw, key, record.encoded)
            if let text = try intents.apply(batch, of: region.route.region) { found.append(text) }
        }
        #expect(found.map { $0.contains(reason ?? "") } == (reason == nil ? [] : [true]))
    }

    @Test func aParentDoesNotServeBesideItsChild() {
        #expect(SingleServer.check([(0, right), (1, left)]) == nil)
        #expect(SingleServer.check([(0, .whole), (1, left)]) != nil)
    }
}
