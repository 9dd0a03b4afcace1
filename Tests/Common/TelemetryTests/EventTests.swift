// The rules that keep frequent events from erasing the history.
import Base
import Telemetry
import Testing

@Suite struct EventTests {
    @Test func thousandsOfElectionsBecomeTwentyEventsAndACount() {
        var ration = EventRation()
        func kept(_ name: String, _ count: Int, second: Int) -> Int {
            (0..<count).count { _ in ration.admit(name, at: .origin + .seconds(second)) }
        }
        #expect(kept("leader_elected", 5_000, second: 0) == 20)
        #expect(kept("peer_lost", 1, second: 0) == 1)
        #expect(ration.takeOmitted(at: .origin + .seconds(59)) == [:])
        #expect(ration.takeOmitted(at: .origin + .seconds(60)) == ["leader_elected": 4_980])
        #expect(kept("leader_elected", 1, second: 60) == 1)
    }

    @Test func aLongStopOfTheWritesIsReportedOnceWithItsEnd() {
        var events = DiskEvents()
        let changes = [0, 4, 0, 5, 60, 0, 0].map { events.observe(waited: .seconds($0)) }
        #expect(changes == [nil, nil, nil, .writesStopped, nil, .writesResumed, nil])
    }

    @Test func aDiskThatStaysBadCausesFewEvents() {
        var (events, syncs) = (DiskEvents(), Histogram(.syncDuration))
        let changes = (0..<200).flatMap { second in
            syncs.observe(second < 30 ? 250_000_001 : 250_000_000)
            let isFull = second < 30 && second % 2 == 1
            return events.observe(isFull: isFull, syncs: syncs, at: .origin + .seconds(second))
        }
        #expect(changes == [.slow(syncs: 1), .full, .freed, .slow(syncs: 29)])
    }
}
