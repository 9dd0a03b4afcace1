// The record of a request, the table of callers, the slow log and the shares of the read queue.
import API
import Base
import ClusterAdmin
import Node
import Placement
import Replication
import Testing

@Suite struct CostPartsTests {
    private func time(_ milliseconds: Int) -> Instant { .origin + .milliseconds(milliseconds) }

    private func call(_ since: Int, sent: Int? = nil, region: UInt64 = 1) -> TimedCall {
        TimedCall(
            since: time(since), sentAt: time(sent ?? since), rest: .network,
            region: GroupID(region), store: StoreID(2))
    }

    private func cost(_ phase: RequestPhase, _ milliseconds: Int) -> CallCost {
        var cost = CallCost()
        cost[phase] = UInt32(milliseconds * 1_000)
        return cost
    }

    @Test func theLastOfParallelCallsSuppliesThePhases() {
        var record = CostRecord(at: time(0))
        record.add(call(1), cost(.sync, 40), until: time(41))
        record.add(call(1, sent: 4, region: 7), cost(.lock, 45), until: time(51))
        record.add(call(51), cost(.apply, 5), until: time(56))
        #expect(
            record.cost(at: time(56)).serverTiming
                == "total;dur=56, retry;dur=3, network;dur=2, lock;dur=45, apply;dur=5, "
                + "other;dur=1, work;desc=0, store;desc=2, region;desc=7")
    }

    @Test func phasesAddUpWhateverIsReported() {
        var (generator, record, now) = (SeededGenerator(seed: 1), CostRecord(at: time(0)), 0)
        func draw(_ most: Int) -> Int { Int(generator.next() % UInt64(most + 1)) }
        for _ in 0..<1_000 {
            now += draw(9)
            let since = max(0, now - draw(20))
            let reported = cost(RequestPhase.allCases[draw(11)], draw(30))
            record.add(call(since, sent: since + draw(now - since)), reported, until: time(now))
            #expect(record.cost(at: time(now)).phases.total == now * 1_000)
        }
    }

    @Test func aFullTableMakesRoomAfterTenMinutes() {
        var table = CallerTable()
        for number in 0..<CallerTable.namesMax + 5 {
            table.count(requests: 1, work: 10, at: table.place(of: "\(number)", hint: 0), time(0))
        }
        #expect(table.recent(at: time(0))["(other)"] == .init(requests: 5, work: 50))
        #expect(table.recent(at: time(7_500))["3"]?.work == 5)
        #expect(table.recent(at: time(10_000)).isEmpty)
        table.sweep(at: time(590_000)) { [] }
        #expect(table.place(of: "new", hint: 0) == CallerTable.others)
        table.sweep(at: time(600_000)) { [1] }
        #expect(table.place(of: "new", hint: 0) != CallerTable.others)
        #expect(table.name(at: 1) == "0" && table.name(at: 2) == nil)
    }

    @Test func theSlowLogIsBounded() {
        var (log, lines, periods) = (SlowRequests(), 0, 0)
        let start = WallTime(milliseconds: 0)
        for number in 0..<2_000 {
            let id = RunningRequestID(
                store: StoreID(1), start: start, core: 0, number: UInt64(number))
            var request = RequestSummary(
                id: id, requestID: [], startedAt: start, method: .get, route: .count)
            request.cost.phases[.other] = number == 1_500 ? 9_000 : 1_000
            let (isLogged, beginsPeriod) = log.add(request, at: time(number))
            log.amend(id, by: cost(.sync, 8))
            (lines, periods) = (lines + (isLogged ? 1 : 0), periods + (beginsPeriod ? 1 : 0))
        }
        let period = log.endPeriod()
        #expect((lines, periods, log.all.count, period?.count ?? 0) == (20, 1, 1_000, 2_000))
        #expect(
            period?.slowest.cost.serverTiming == "total;dur=9, sync;dur=8, other;dur=1, work;desc=0"
        )
    }

    @Test func aThrottledTokenLeavesTheOthersInTheSlowLog() {
        var log = SlowRequests()
        for number in 0..<2_000 as Range<UInt64> {
            let start = WallTime(milliseconds: number)
            let id = RunningRequestID(store: StoreID(1), start: start, core: 0, number: number)
            var request = RequestSummary(
                id: id, requestID: [], startedAt: start, method: .get, route: .count)
            request.cost.phases[number == 7 ? .sync : .throttle] = 500_000
            _ = log.add(request, at: .origin)
        }
        #expect(log.all.map(\.startedAt.milliseconds) == [7] + Array(1_900..<2_000))
    }

    @Test func aFullQueueDropsFromTheTokenWithTheMostReads() {
        var shares = ReadShares()
        let (greedy, modest) = (Payer(number: 5), Payer(number: 6))
        for read in 0..<5 as Range<UInt64> {
            shares.add(
                read, of: read == 0 ? modest : greedy, RequestName(NodeHost.gatewayAddress, read),
                in: (.first, 0), canDrop: read < 4)
        }
        #expect([greedy, modest, modest].map { shares.drop(for: $0) } == [nil, 3, nil])
        #expect([2, 3].map { shares.remove($0)?.isDropped } == [false, true])
    }
}
