// The coordinators and resolvers of range deletes: their bounds, their ends and their deadlines.
import Base
import Commands
import Coordination
import Node
import Replication
import Storage
import Testing

@Suite struct HostedDeletionsTests {
    private var deletions = HostedDeletions()
    private let now = Fixture.start
    private let deadline = Fixture.start + .seconds(30)
    private let whole = Fixture.range("a", "z")

    private mutating func admitClient() -> HostedDeletion.Handle? {
        deletions.admit(whole, of: Fixture.handle(7), until: deadline)
    }

    private mutating func admitResolver(_ number: UInt64 = 1) -> HostedDeletion.Handle? {
        let intent = DeletionIntent(
            id: DeletionID(region: .first, number: number), keys: Fixture.range("m", "z"),
            whole: whole, weight: .none)
        return deletions.admit(resolving: intent, at: now)
    }

    /// Passes an event, and returns the one step that the coordinator sends.
    private mutating func step(
        _ handle: HostedDeletion.Handle?, _ event: CrossRegionDeletion.Event
    ) throws -> (step: DeletionStep, deadline: Instant)? {
        let stepped = deletions.step(try #require(handle), event, by: Fixture.splitMap, at: now)
        let progress = try #require(stepped)
        guard case .send(let step)? = progress.effects.first else { return nil }
        return (step, progress.deadline(of: step, at: now))
    }

    @Test mutating func clientsAndResolversHaveSeparateBounds() {
        let attempts = 0...UInt64(Limits.coordinatorsPerCore)
        let clients = attempts.compactMap { _ in admitClient() }
        let resolvers = attempts.compactMap { admitResolver($0) }
        #expect(clients.count == Limits.coordinatorsPerCore && resolvers.count == clients.count)
        #expect(deletions.exchange(of: clients[0]) == Fixture.handle(7))
        #expect(deletions.exchange(of: resolvers[0]) == nil)
    }

    @Test mutating func anIntentHasOneResolverAtATime() throws {
        let (first, second) = (admitResolver(), admitResolver())
        #expect(second == nil)
        let sent = try step(first, .deadlineReached)
        let status = try #require(sent)
        #expect(status.step.action == .status)
        #expect(status.deadline == now + Limits.commitStepTimeout)
        _ = try step(first, .answered(status.step, .rangeDeletion(.undecided)))
        #expect(deletions.isEmpty)
        let third = admitResolver()
        #expect(third != nil)
    }

    @Test mutating func aPrepareWaitsAsLongAsTheClientAndIsFollowedByHeartbeats() throws {
        let handle = admitClient()
        let sent = try step(handle, .deadlineReached)
        let prepare = try #require(sent)
        #expect(prepare.step.action == .prepare && prepare.deadline == deadline)
        #expect(deletions.nextDeadline == .distantFuture)
        let id = DeletionID(region: .first, number: 1)
        _ = try step(handle, .answered(prepare.step, .rangeDeletion(.prepared(id, live: 0, .none))))
        deletions.resetDeadline()
        _ = try step(handle, .deadlineReached)
        #expect(deletions.nextDeadline == now + Limits.lockHeartbeat)
    }
}
