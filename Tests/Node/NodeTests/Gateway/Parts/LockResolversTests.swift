// One resolver for each overdue lock, from the report to the verdict.
import Base
import Commands
import Coordination
import Node
import Testing
import Transactions

@Suite struct LockResolversTests {
    private var resolvers = LockResolvers()
    private let primary = LockID(start: Timestamp(rawValue: 10), part: 0, anchor: Fixture.key("a"))
    private let lock = LockID(start: Timestamp(rawValue: 10), part: 1, anchor: Fixture.key("b"))

    @Test mutating func repeatedReportsAreIgnoredUntilTheLockIsResolved() {
        let rolledBack = Outcome.commitStep(.finished(.rolledBack))
        let finish = CommitStep.finish(lock, .rolledBack, outcome: [])
        var begun = [resolvers.begin(lock, primary: primary)]
        var found = [resolvers.next(for: lock, after: .status(primary), rolledBack)]
        begun.append(resolvers.begin(lock, primary: primary))
        found.append(resolvers.next(for: lock, after: finish, rolledBack))
        begun.append(resolvers.begin(lock, primary: primary))
        #expect(found == [.send(finish), .resolved])
        #expect(begun == [.status(primary), nil, .status(primary)])
    }

    @Test(arguments: [Outcome.refused(.noLeader), .commitStep(.undecided)])
    mutating func withoutAVerdictTheNextReportBeginsAgain(_ outcome: Outcome) {
        _ = resolvers.begin(lock, primary: primary)
        let next = resolvers.next(for: lock, after: .status(primary), outcome)
        let again = resolvers.begin(lock, primary: primary)
        #expect(next == .postponed && again == .status(primary))
    }
}
