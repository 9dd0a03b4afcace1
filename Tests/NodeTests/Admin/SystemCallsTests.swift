// When a request of an operator is repeated, and how it ends.
import API
import Base
import Node
import Placement
import Raft
import Replication
import Testing

struct OperatorCallsTests {
    private final class Host {
        var calls = OperatorCalls()
        var now = Instant.origin

        @discardableResult
        func step(_ event: OperatorCalls.Event) -> [OperatorCalls.Effect] {
            var effects: [OperatorCalls.Effect] = []
            calls.step(event, at: now, into: &effects)
            return effects
        }

        func wait() throws -> [OperatorCalls.Effect] {
            now = try #require(calls.nextDeadline)
            return step(.deadlineReached)
        }
    }

    private let host = Host()
    private let move = AdminRequest.move(GroupID(2), from: StoreID(1), to: StoreID(4))
    private let wait = Duration.seconds(10)

    @Test func aChangeInProgressIsRepeatedThroughAnElection() throws {
        #expect(host.step(.began(id: 7, move, wait: wait)) == [.ask(number: 1, move)])
        #expect(host.step(.answered(number: 1, .inProgress("Copying."))) == [])
        #expect(try host.wait() == [.ask(number: 2, move)])
        #expect(host.step(.answered(number: 2, .unanswered)) == [])
        #expect(try host.wait() == [.ask(number: 3, move)])
        #expect(host.step(.answered(number: 3, .done)) == [.ended(id: 7, .done)])
        #expect(host.calls.nextDeadline == nil)
    }

    @Test func aCallEndsOnceWithWhatIsKnown() throws {
        host.step(.began(id: 1, move, wait: wait))
        host.step(.began(id: 2, .overview, wait: wait))
        host.step(.answered(number: 1, .inProgress("Copying.")))
        _ = try host.wait()
        #expect(
            try host.wait() == [.ended(id: 1, .inProgress("Copying.")), .ended(id: 2, .unanswered)])
        #expect(host.step(.answered(number: 3, .done)) == [])
    }

    @Test func aBusyPlannerIsReportedAsBusyAndNotAsUnknown() throws {
        let busy = AdminAnswer.refused(.busy, "Try again.")
        var effects = host.step(.began(id: 1, move, wait: .seconds(1)))
        for number in 1...10 as ClosedRange<UInt64> where effects == [.ask(number: number, move)] {
            effects = host.step(.answered(number: number, busy))
            if effects.isEmpty { effects = try host.wait() }
        }
        #expect(effects == [.ended(id: 1, busy)])
        #expect(host.now > Instant.origin + .milliseconds(500))
    }

    @Test(arguments: [nil, ClusterOverview.Store.State.up])
    func aRemovalIsOnlyObservedOnceItHasBegun(end: ClusterOverview.Store.State?) throws {
        func overview(_ state: ClusterOverview.Store.State?) -> AdminAnswer {
            var overview = ClusterOverview(leader: StoreID(1))
            if let state {
                overview.stores = [.init(StoreID(4))]
                overview.stores[0].state = state
            }
            return .overview(overview)
        }
        host.step(.began(id: 1, .remove(StoreID(4)), wait: wait))
        host.step(.answered(number: 1, .inProgress("Copying.")))
        #expect(try host.wait() == [.ask(number: 2, .overview)])
        #expect(host.step(.answered(number: 2, overview(.leaving))) == [])
        #expect(try host.wait() == [.ask(number: 3, .overview)])
        let cancelled = AdminAnswer.refused(
            .conflict, "The removal of store 4 was cancelled by an undrain.")
        #expect(
            host.step(.answered(number: 3, overview(end)))
                == [.ended(id: 1, end == nil ? .done : cancelled)])
    }

    @Test func theCallsAreBounded() {
        for id in 0..<UInt64(Limits.adminCallsMax) { host.step(.began(id: id, move, wait: wait)) }
        guard case .ended(9_999, let answer)? = host.step(.began(id: 9_999, move, wait: wait)).first
        else {
            Issue.record("it was accepted")
            return
        }
        #expect(answer.problem(of: move).retry == "same_request")
    }

    @Test func onlyAChangeHasAnUnknownOutcome() {
        let join = AdminRequest.join(address: "http://a", nonce: nil)
        #expect(AdminAnswer.unanswered.problem(of: .overview).code == .noLeader)
        #expect(AdminAnswer.unanswered.problem(of: move).code == .outcomeUnknown)
        #expect(AdminAnswer.inProgress("A.").problem(of: move).code == .outcomeUnknown)
        #expect(AdminAnswer.inProgress("A.").problem(of: join).code == .changeInProgress)
        #expect(AdminAnswer.notActive.problem(of: move).code == .membershipConflict)
    }
}
