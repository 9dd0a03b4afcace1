// The steps of a range delete across regions in its primary, by themselves.
import Base
import Commands
import Node
import Replication
import Storage
import Testing

@Suite struct RangeIntentTests {
    private static let id = DeletionID(region: GroupID(2), number: 1)
    private static let overdue = Instant.origin + Limits.lockTimeToLive
    private var intent = RangeIntent(DeletionRecord(), at: .origin)

    private static func step(_ action: DeletionStep.Action) -> DeletionStep {
        DeletionStep(
            action, id: action.isPrepare ? nil : id, keys: Part.keys("a", "m"),
            of: Part.keys("a", "z"))
    }

    @discardableResult
    private mutating func prepare(isApplied: Bool = true) -> DeletionOutcome? {
        let change = intent.prepare(Self.step(.prepare), in: GroupID(2), live: 3, .none)
        if isApplied { _ = intent.applied(at: .origin) }
        return change?.outcome
    }

    @Test mutating func anIntentCountsOnceItsEntryIsApplied() {
        #expect(prepare(isApplied: false) == .prepared(Self.id, live: 3, .none))
        #expect(intent.keys == nil)
        #expect(intent.applied(at: .origin) == true)
        #expect(intent.keys == Part.keys("a", "m"))
        #expect(prepare() == nil, "a region has one intent at a time")
        #expect(intent.answer(Self.step(.tryPrepare), at: .origin) == .busy)
    }

    @Test mutating func onlyAnOverdueIntentWithoutADecisionIsCancelled() {
        prepare()
        #expect(intent.answer(Self.step(.status), at: .origin) == .undecided)
        #expect(intent.takeOverdue(at: Self.overdue)?.id == Self.id)
        #expect(intent.answer(Self.step(.status), at: Self.overdue) == nil)
        #expect(intent.decide(Self.step(.commit)).outcome == .committed)
        #expect(intent.applied(at: .origin) == false)
        #expect(intent.answer(Self.step(.status), at: Self.overdue) == .committed)
    }

    @Test mutating func aHeartbeatExtendsTheIntent() {
        prepare()
        _ = intent.answer(Self.step(.heartbeat), at: Part.instant(500))
        #expect(intent.deadline == Self.overdue + .milliseconds(500))
    }

    @Test(arguments: [DeletionStep.Action.apply, .cancel])
    mutating func onlyAnApplyDeletesKeysAndMarksTheBorder(action: DeletionStep.Action) {
        prepare()
        let change = intent.decide(Self.step(action))
        #expect(change.record.intent == nil && (change.deleted != nil) == (action == .apply))
        #expect(change.record.marks == BorderMarks(end: action == .apply ? Self.id : nil))
    }

    @Test mutating func theAbsenceOfAnIntentNeedsAnEntry() {
        #expect(intent.answer(Self.step(.apply), at: .origin) == nil)
        #expect(intent.decide(Self.step(.apply)).outcome == .absent)
    }
}
