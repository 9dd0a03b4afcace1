// The delivery of steps: which are sent again, for how long, and what their owners learn.
import Base
import Commands
import Coordination
import DequeModule
import Node
import Replication
import Testing
import Transactions

private let lock = LockID(start: Timestamp(rawValue: 10), part: 0, anchor: Fixture.key("a"))
private let status = Command.commitStep(.status(lock))
private let prewrite = Command.commitStep(
    .prewrite(Prewrite(id: lock, primary: lock, work: Transaction(then: []), canWait: true)))
private let lost = PendingSteps.unanswered

private func deletion(_ action: DeletionStep.Action) -> Command {
    .rangeDeletion(DeletionStep(action, keys: Fixture.range("a", "z")))
}

/// The steps of a gateway on store 1, while store 2 leads.
private final class Host {
    var steps = PendingSteps(address: UnitAddress(core: 0, unit: .gateway))
    var routing = RoutingTable(store: StoreID(1), core: 0, cores: 1)
    var effects: Effects = []
    var now = Fixture.start
    private(set) var reports: [PendingSteps.Report] = []

    init(_ commands: Command...) {
        routing.follow(LeaderPlace.store(StoreID(2)))
        for command in commands { send(command) }
    }

    func send(_ command: Command, commit: UInt64 = 0) {
        var owner = PendingStep.Owner.commit(HostedCommit.Handle(number: commit))
        if case .rangeDeletion = command { owner = .deletion(HostedDeletion.Handle(number: 0)) }
        steps.send(command, for: owner, until: now + .seconds(30), by: routing, into: &effects)
    }

    var sent: [Envelope] {
        effects.compactMap { if case .send(let envelope) = $0 { envelope } else { nil } }
    }

    var requests: [(number: UInt64, store: StoreID?)] {
        sent.compactMap {
            if case .request(let request) = $0.body { (request.number, $0.to.store) } else { nil }
        }
    }

    var withdrawn: [UInt64] {
        sent.compactMap { if case .expire(let number) = $0.body { number } else { nil } }
    }

    /// The outcomes that the owners have received.
    var outcomes: [Outcome] {
        reports.compactMap {
            switch $0 {
            case .commit(_, .answered(_, let outcome)), .deletion(_, .answered(_, let outcome)):
                outcome
            default: nil
            }
        }
    }

    /// Answers the last request.
    func answer(_ outcome: Outcome) throws {
        let request = try #require(requests.last)
        let handle = try #require(steps.awaiting(request.number, from: request.store)?.handle)
        if let report = steps.receive(outcome, of: handle, by: &routing, at: now) {
            reports.append(report)
        }
    }

    /// Advances the time to the next deadline.
    func wait() {
        now = steps.nextDeadline
        steps.resetDeadline()
        reports += steps.handles.compactMap {
            steps.continueIfDue($0, by: routing, at: now, into: &effects)
        }
    }
}

@Suite struct PendingStepsTests {
    @Test func aStepIsSentAgainUnderANewNumberAndALateReplyIsIgnored() throws {
        let host = Host(status)
        try host.answer(.refused(.noLeader))
        host.wait()
        #expect(host.now == Fixture.start + Limits.leaderRetry)
        let numbers = host.requests.map(\.number)
        try #require(Set(numbers).count == 2 && numbers.allSatisfy(PendingSteps.isStep))
        #expect(host.steps.awaiting(numbers[0], from: StoreID(2))?.handle == nil)
        #expect(host.steps.awaiting(numbers[1], from: StoreID(3))?.handle == nil)
        try host.answer(.commitStep(.undecided))
        #expect(host.outcomes == [.commitStep(.undecided)] && host.steps.isEmpty)
    }

    @Test func aStepWaitsForALeaderForALimitedTime() throws {
        let host = Host(status)
        for _ in 0..<1_000 {
            try host.answer(.refused(.noLeader))
            if host.steps.isEmpty { break }
            host.wait()
        }
        #expect(host.outcomes == [.refused(.noLeader)])
        #expect(host.now == Fixture.start + Limits.leaderWait)
    }

    @Test(arguments: [
        (status, true), (deletion(.apply), true), (prewrite, false), (deletion(.prepare), false),
        (deletion(.tryPrepare), false), (deletion(.commit), false),
    ])
    func afterALostReplyOnlyRepeatableStepsAreSentAgain(_ step: Command, _ isSent: Bool) throws {
        let host = Host(step)
        #expect(host.steps.inFlight(to: StoreID(2)).map(\.command) == [step])
        #expect(host.steps.inFlight(to: StoreID(3)).isEmpty)
        try host.answer(lost)
        #expect(host.outcomes == (isSent ? [] : [lost]) && host.steps.isEmpty == !isSent)
    }

    @Test func aPrewriteDoesNotWaitForRoomInTheLockTable() throws {
        let host = Host(prewrite)
        try host.answer(.refused(.overloaded(resource: .unsyncedWrites)))
        host.wait()
        try host.answer(.refused(.overloaded(resource: .largeTransactions)))
        #expect(host.outcomes == [.refused(.overloaded(resource: .largeTransactions))])
    }

    @Test func atItsDeadlineAStepIsWithdrawnAndItsOutcomeIsUnknown() {
        let host = Host(status)
        host.wait()
        #expect(host.now == Fixture.start + .seconds(30))
        #expect(host.withdrawn == host.requests.map(\.number) && host.outcomes == [lost])
    }

    @Test func aNewLeaderGetsTheRepeatableStepsAtOnce() {
        let host = Host(status, prewrite)
        for leader in [StoreID(2), StoreID(3)] {
            host.routing.follow(LeaderPlace.store(leader))
            host.steps.redirect(in: .first, by: host.routing, into: &host.effects)
        }
        #expect(host.withdrawn == [host.requests[0].number])
        #expect(host.steps.inFlight(to: StoreID(3)).map(\.command) == [status])
        #expect(host.steps.inFlight(to: StoreID(2)).map(\.command) == [prewrite])
    }

    @Test func anOwnerWithdrawsOnlyItsOwnSteps() {
        let host = Host(status)
        host.send(prewrite, commit: 1)
        host.steps.withdrawAll(of: .commit(HostedCommit.Handle(number: 1)), into: &host.effects)
        #expect(host.withdrawn == [host.requests[1].number] && host.reports.isEmpty)
        #expect(host.steps.inFlight(to: StoreID(2)).map(\.command) == [status])
    }

    @Test func aStepWhoseRegionHasSplitReturnsToItsOwner() throws {
        let host = Host(deletion(.prepare))
        try host.answer(.refused(.staleRoute(Fixture.halves)))
        #expect(host.routing.regions.regions == Fixture.halves && host.steps.isEmpty)
        let returned: DeletionStep? =
            if case .deletion(_, .returned(let step))? = host.reports.first { step } else { nil }
        #expect(returned?.keys == Fixture.range("a", "z"))
    }

    @Test func anEarlierProgramIsNotSentAStepThatItCannotRead() {
        let host = Host()
        var levels = ClusterLevel()
        levels[StoreID(2)] = .versions
        host.routing.learn(levels)
        host.send(status)
        let replies = host.sent.compactMap {
            if case .reply(let reply) = $0.body { reply.outcomes } else { nil }
        }
        #expect(host.requests.isEmpty)
        #expect(replies == [[.refused(.notUnderstood(.outdated(StoreID(2))))]])
    }
}
