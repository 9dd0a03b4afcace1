// A run of two writes in two regions, whose parts end in any order.
import Base
import Commands
import Coordination
import Node
import QueryEngine
import QuerySyntax
import Raw
import Replication
import Testing
import Transactions

@Suite struct HostedRunsTests {
    private var runs = HostedRuns()
    private let run: HostedRun.Handle
    private var sentCount: UInt64 = 0
    private let written = Outcome.raw(.written(previous: nil))
    private let writes = ["a", "z"].map {
        Command.raw(.put(RawPut(key: Fixture.key($0), value: [])))
    }

    init() { run = runs.begin(writes, of: Fixture.handle(7)) }

    /// Sends the parts that are ready, as the exchanges 1, 2 and so on.
    @discardableResult
    private mutating func sendParts() -> [[Command]] {
        var sent: [[Command]] = []
        while let part = runs.nextPart(of: run, by: Fixture.splitMap) {
            sentCount += 1
            runs.sent(part, of: run, as: Fixture.handle(sentCount))
            sent.append(part.commands)
        }
        return sent
    }

    private mutating func end(
        _ part: UInt64, _ outcome: Outcome, _ end: HostedRuns.PartEnd = .answered
    ) -> HostedRuns.Conclusion? {
        runs.receive([outcome], end, in: run) { $0.number == part }
        return runs.conclude(run)
    }

    @Test mutating func theOutcomesAreInTheOrderOfTheCommands() {
        let sent = sendParts()
        #expect(sent == writes.map { [$0] })
        let early = end(2, written)
        #expect(early == nil && runs.partsInFlight(of: run) == [Fixture.handle(1)])
        let conclusion = end(1, .refused(.noLeader))
        #expect(conclusion?.outcomes == [.refused(.noLeader), written])
        #expect(conclusion?.exchange == Fixture.handle(7) && conclusion?.endsRequest == false)
        #expect(runs.exchange(of: run) == nil)
    }

    @Test mutating func aWriteThatMayStillBeAppliedEndsTheRequest() {
        sendParts()
        _ = end(1, .refused(.outcomeUnknown("lost")), .cutShort)
        let conclusion = end(2, written)
        #expect(conclusion?.endsRequest == true)
    }

    @Test mutating func queriesWaitForAPlaceInTheirOrder() {
        let step = QueryStep(.listColumns(keyLimit: 1), over: .all)
        let query = [Command.transaction(Transaction(then: [.query(step)]))]
        var all: [HostedRun.Handle] = []
        for _ in 0..<10_000 where runs.hasRoom(for: query) {
            all.append(runs.begin(query, of: Fixture.handle(8)))
        }
        let places = Limits.groupingQueriesPerCore
        #expect(all.count == places + Limits.waitingQueryBytesPerCore / step.byteCount)
        #expect(runs.hasRoom(for: writes))
        // A waiting query that leaves frees no place.
        for (left, expected) in [(all[places], nil), (all[0], Optional(all[places + 1]))] {
            let part = runs.nextPart(of: all[places + 1], by: Fixture.splitMap)
            runs.abandon(left)
            let (conclusion, admitted) = (runs.conclude(left), runs.admitNext())
            #expect(conclusion?.outcomes == [.refused(.deadlineExceeded)])
            #expect(part == nil && admitted == expected && runs.hasRoom(for: query))
        }
        let part = runs.nextPart(of: all[places + 1], by: Fixture.splitMap)
        #expect(part != nil && runs.isWaiting(all[places + 2]))
    }

    @Test mutating func aReturnedPartIsSentAgain() {
        sendParts()
        _ = end(1, written)
        let early = end(2, .refused(.staleRoute([])), .returned)
        let sent = sendParts()
        let conclusion = end(3, written)
        #expect(
            early == nil && sent == [[writes[1]]] && conclusion?.outcomes == [written, written])
    }

    @Test mutating func anAbandonedRunSendsNothingButWaitsForItsParts() {
        sendParts()
        runs.abandon(run)
        let early = end(2, .refused(.staleRoute([])), .returned)
        let sent = sendParts()
        let conclusion = end(1, written)
        #expect(early == nil && sent.isEmpty)
        #expect(conclusion?.outcomes == [written, .refused(.deadlineExceeded)])
    }
}
