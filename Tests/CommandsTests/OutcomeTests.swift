// The reduced form of an outcome whose keys and values do not fit into a response.
import Base
import Regions
import Testing

@Suite struct RawOutcomeTests {
    private static let value = RawValue(value: Bytes("v".utf8))
    private static let full = RawOutcome.refused(.overloaded(resource: .peerRequests))

    @Test(arguments: [
        RawOutcome.missing, .written(previous: nil), .deleted(previous: nil), .counted(7),
        .swapped(previous: nil), .conditionFailed(actual: nil), .refused(.noLeader),
        .rangeDeleted(count: 2, dryRun: false), .incremented(7, expiresAt: nil),
    ]) func whatIsSmallIsLeft(outcome: RawOutcome) {
        #expect(outcome.withoutBytes == outcome)
    }

    /// An earlier program would close the connection for an outcome that it does not know.
    @Test func anEarlierProgramIsToldWhatItKnows() {
        let store = StoreID(2)
        let refused = RawOutcome.refused(.notUnderstood(.outdated(store)))
        #expect(refused.readable(at: .first) == .refused(.noLeader))
        #expect(refused.readable(at: .counters) == refused)
        #expect(Self.full.readable(at: .first) == Self.full)
        for outcome in [RawOutcome.incremented(7, expiresAt: nil), refused] {
            #expect(outcome.readable(at: .first).level == .first)
        }
    }

    @Test(arguments: [RawOutcome.found(value), .notSwapped(previous: value)])
    func whatChangedNothingIsAskedAgain(outcome: RawOutcome) {
        #expect(outcome.withoutBytes == Self.full)
    }

    @Test(arguments: [
        RawOutcome.written(previous: value), .deleted(previous: value), .swapped(previous: value),
    ]) func whatHappenedIsNotSaidToHaveFailed(outcome: RawOutcome) {
        guard case .refused(.outcomeUnknown) = outcome.withoutBytes else {
            Issue.record("\(outcome.withoutBytes)")
            return
        }
    }
}
