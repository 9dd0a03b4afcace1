// An entry that a leader's log refuses is not applied: nothing may rest on what it contained.
import Base
import Commands
import Node
import Replication
import Testing
import Transactions

@Suite struct UnrecordedEntryTests {
    private static func put(_ key: String) -> Command {
        let put = Transaction.Operation.put(
            Key(utf8: key), [1], timeToLive: nil, returnPrevious: false)
        return .transaction(Transaction(then: [put]))
    }

    private static let count = Command.transaction(Transaction(then: [.count(.all)]))

    /// A leader that hands over proposes nothing. A snapshot whose timestamp is above the recorded
    /// bound is refused then, because the next leader could commit at a lower one.
    @Test func aVersionReadNeedsTheRecordOfItsTimestamp() throws {
        var group = try GroupHost(1...3)
        let leader = try #require(group.leader)
        leader.send(Self.put("a"))
        try group.settle()
        let target = group.followers[0]
        group.cut = [target.store.number]
        leader.send(Self.put("b"))
        try group.pass(.seconds(3))
        #expect(leader.outcomes.count == 2)
        leader.ask(.transfer(to: target.store))
        try group.settle()
        #expect(leader.results.isEmpty, "it is still handing over")
        leader.send(Self.count)
        try group.settle()
        try leader.answerReads()
        try group.settle()
        #expect(leader.outcomes.last == .refused(.noLeader))
        try group.pass(.seconds(2))
        #expect(leader.results == [.timedOut])
        leader.send(Self.count)
        try group.settle()
        try leader.answerReads()
        try group.settle()
        guard case .transaction(let outcome)? = leader.outcomes.last else {
            Issue.record("\(leader.outcomes)")
            return
        }
        #expect(outcome.results == [.counted(2)])
    }
}
