// Which member of a cycle finds it, and how often a waiter searches.
import Base
import Commands
import Coordination
import Testing
import Transactions

@Suite struct DeadlockSearchTests {
    /// A transaction with a higher number is younger, and holds the key with its number.
    private func holder(_ number: UInt8) -> KeyUse {
        KeyUse(OpenID(anchor: .least, random: UInt64(number)), Key([number]))
    }

    private func makeSearch(of number: UInt8, for other: UInt8, hasLocks: Bool = true)
        -> DeadlockSearch?
    {
        DeadlockSearch(
            of: holder(number).id, awaiting: [LockedKey(Key([other]))], hasLocks: hasLocks,
            at: .origin)
    }

    /// Runs one search with these answers, and returns what follows the last one.
    private func run(_ search: inout DeadlockSearch, _ answers: [KeyUse?]) -> DeadlockSearch.Next {
        let now = search.deadline
        var next = DeadlockSearch.Next.ask(search.begin())
        for answer in answers {
            if case .ask(let step) = next {
                next = search.receive(answer.map { [$0] } ?? [], after: step, at: now)
            }
        }
        return next
    }

    @Test func aWaiterWithoutLocksDoesNotSearch() {
        #expect(makeSearch(of: 2, for: 1, hasLocks: false) == nil)
    }

    @Test func theYoungestMemberFindsTheCycle() throws {
        var search = try #require(makeSearch(of: 2, for: 1))
        let waits = [KeyUse(holder(2).id, Key([1])), KeyUse(holder(1).id, Key([2]))]
        #expect(run(&search, [holder(1), waits[1], holder(2)]) == .cycle(waits))
    }

    @Test func anOlderMemberAlertsTheYoungerOneOnceAndPassesAlertsOn() throws {
        var search = try #require(makeSearch(of: 1, for: 2))
        let alert = OpenStep.call(OpenCall(.search, holder(2).id))
        #expect(run(&search, [holder(2)]) == .ask(alert))
        #expect(search.receive([], after: alert, at: .origin) == .pause)
        #expect(run(&search, [holder(2)]) == .pause)
        search.alert(at: .origin)
        #expect(search.deadline == .origin + .milliseconds(20))
        #expect(run(&search, [holder(2)]) == .ask(alert))
    }

    @Test func aLongWaitNeedsFewSearches() throws {
        var search = try #require(makeSearch(of: 2, for: 1))
        for _ in 0..<23 { #expect(run(&search, [holder(1), nil]) == .pause) }
        #expect(search.deadline > .origin + .seconds(60))
    }
}
