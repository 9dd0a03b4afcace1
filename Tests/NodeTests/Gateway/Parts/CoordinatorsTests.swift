// Which coordinators of two-phase commits run, when they end, and the deadlines of their steps.
import Base
import Commands
import Coordination
import Node
import Testing
import Transactions

@Suite struct HostedCommitsTests {
    private var commits = HostedCommits(limits: CommitLimits(keys: 1, bytes: 100))
    private let now = Fixture.start
    private let deadline = Fixture.start + .seconds(30)

    /// A transaction of two parts.
    private mutating func admit(keyBytes: Int = 1) throws -> HostedCommits.Admission {
        let keys = ["a", "b"].map { Fixture.key(String(repeating: $0, count: keyBytes)) }
        let transaction = Transaction(then: keys.map { .delete($0, returnPrevious: false) })
        let plan = try #require(CommitPlan(transaction, limits: commits.limits))
        return commits.admit(plan, of: Fixture.handle(7), until: deadline)
    }

    private mutating func start() throws -> HostedCommit.Handle {
        _ = try admit()
        let handle = try #require(commits.handles.last)
        _ = commits.step(handle, .started, at: now)
        return handle
    }

    @Test mutating func largeTransactionsRunOneAtATimeAndSmallOnesPassThem() throws {
        let admissions = try [200, 200, 200, 1].map { try admit(keyBytes: $0) }
        let all = commits.handles
        #expect(admissions == [.ready(all[0]), .waiting(all[1]), .waiting(all[2]), .ready(all[3])])
        _ = commits.step(all[0], .started, at: now)
        let timer = commits.step(all[1], .deadlineReached, at: now)
        #expect(timer == nil)
        // A waiting transaction leaves without starting the one behind it.
        let left = commits.step(all[1], .abandoned, at: now)
        var conclusion = commits.conclude(all[1])
        #expect(left?.effects == [.answer(.refused(.deadlineExceeded))])
        #expect(conclusion?.restartCount == 0 && conclusion?.next == nil)
        _ = commits.step(all[0], .abandoned, at: now)
        conclusion = commits.conclude(all[0])
        #expect(conclusion?.next == all[2] && commits.handles == [all[2], all[3]])
    }

    @Test mutating func theNumberOfCoordinatorsIsBounded() throws {
        let first = try start()
        for _ in 1..<Limits.coordinatorsPerCore { _ = try admit() }
        let refused = try admit()
        _ = commits.step(first, .abandoned, at: now)
        _ = commits.conclude(first)
        let admitted = try admit()
        #expect(refused == .overloaded && admitted != .overloaded)
    }

    @Test mutating func aCoordinatorOutlivesItsAnswerUntilItsLocksAreRemoved() throws {
        let handle = try start()
        let timestamp = Outcome.commitStep(.timestamp(Timestamp(rawValue: 10)))
        _ = commits.step(handle, .answered(.timestamp, timestamp), at: now)
        #expect(commits.nextDeadline == now + Limits.lockHeartbeat)
        let abandoned = commits.step(handle, .abandoned, at: now)
        let progress = try #require(abandoned)
        #expect(progress.effects.first == .answer(.refused(.deadlineExceeded)))
        #expect(progress.exchange == Fixture.handle(7))
        _ = commits.conclude(handle)
        #expect(!commits.isEmpty)
        for case .send(let step) in progress.effects {
            _ = commits.step(handle, .answered(step, .commitStep(.finished(.rolledBack))), at: now)
        }
        _ = commits.conclude(handle)
        #expect(commits.isEmpty)
    }

    @Test mutating func onlyStepsForWhichTheClientWaitsGetItsTime() throws {
        let stepped = commits.step(try start(), .abandoned, at: now)
        let progress = try #require(stepped)
        let version = Timestamp(rawValue: 10)
        let locks = [0, 1].map { LockID(start: version, part: $0, anchor: Fixture.key("a")) }
        let prewrite = CommitStep.prewrite(
            Prewrite(id: locks[0], primary: locks[0], work: Transaction(then: []), canWait: true))
        let decision = CommitStep.finish(locks[0], .committed(version), outcome: [])
        for step in [.timestamp, prewrite, decision] {
            #expect(progress.deadline(of: step, at: now) == deadline)
        }
        let others: [CommitStep] = [
            .heartbeat(locks[0]), .finish(locks[0], .rolledBack, outcome: []),
            .finish(locks[1], .committed(version), outcome: []),
        ]
        for step in others {
            #expect(progress.deadline(of: step, at: now) == now + Limits.commitStepTimeout)
        }
        // Shortly before the client's deadline, only a prewrite ends with it.
        #expect(progress.deadline(of: prewrite, at: deadline) == deadline)
        #expect(progress.deadline(of: decision, at: deadline) > deadline)
    }
}
