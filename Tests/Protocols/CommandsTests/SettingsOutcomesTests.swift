// Which region has the outcomes of named changes of the settings, and which one deletes them.
import Base
import Replication
import Storage
import Testing
import Transactions

@Suite struct SettingsOutcomesTests {
    private let version = Timestamp(WallTime(milliseconds: 1_000))
    private let identity = TransactionIdentity(anchor: SettingsOutcomes.anchor, name: [0x20])

    @Test func theyStayInRegionOneAndTheVerdictsAtTheirAnchorDoNot() {
        let split = RegionSplit(of: .whole, border: KeySpace.systemBorder, child: GroupID(2))
        func owners(of key: Key) -> [Bool] {
            [.whole, split.parent, split.child].map { $0.dataRanges.contains { $0.contains(key) } }
        }
        let lock = LockID(start: version, part: 0, anchor: SettingsOutcomes.anchor)
        #expect(owners(of: OutcomeSpace.key(identity, at: version)) == [true, true, false])
        #expect(owners(of: lock.verdictKey) == [true, false, true])
    }

    @Test func noRequestForKeysHasTheirAnchor() {
        let delete = Transaction(then: [.delete(SettingsOutcomes.anchor, returnPrevious: false)])
        #expect(delete.anchor < SettingsOutcomes.anchor)
    }

    @Test(arguments: [(KeyRange.all, true, 1), (KeyRange(end: .least), true, 1), (.all, false, 0)])
    func onlyRegionOneDeletesThem(_ keys: KeyRange, _ isFirst: Bool, _ count: Int) throws {
        let engine = MemoryEngine()
        var batch = WriteBatch()
        batch.put(.raw, OutcomeSpace.key(identity, at: version), RecordedOutcome.taken)
        try engine.write(batch, sync: false)
        var scope = GarbageSearch.Scope()
        scope.keys = keys
        let later = WallTime(milliseconds: 2_000)
        let search = OutcomeSearch(
            safePoint: .zero, ages: .init(outcomes: later, primaries: later), scope: scope,
            hasSettings: isFirst)
        let finding = try search.step(from: .start, over: engine.view()) { .zero }
        #expect(finding.keys.count == count)
    }
}
