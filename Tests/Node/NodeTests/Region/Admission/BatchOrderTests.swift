// No write of a batch overtakes an earlier one of its key, wherever that one waits.
import Base
import Commands
import Node
import Testing
import Transactions

@Suite struct BatchOrderTests {
    private let key = Part.key("p/k")
    private var put: Transaction {
        Transaction(then: [.put(key, Bytes("{}".utf8), timeToLive: nil, returnPrevious: false)])
    }

    private func busyHost() -> ShardHost {
        var settings = ShardSettings()
        settings.conditionBytesPerTurn = 0
        return ShardHost(settings: settings)
    }

    @Test func blindWritesNeedNoReaderThreadInABusyTurn() {
        var host = busyHost()
        let before = host.readCount
        _ = host.send(.transaction(put), .transaction(put))
        let after = host.readCount
        #expect(after == before)
    }

    @Test func aRawWriteStaysBehindOneThatHasWaitedForARange() {
        var host = ShardHost()
        // This key shares the latch of `k`, and keeps it until the range is open again.
        let others = (0..<4 * Limits.writesPerGroup).map { number -> Command in
            .swap("x8560", number == 0 ? nil : "\(number - 1)", "\(number)")
        }
        _ = host.send(.swap("k", nil, "old"))
        let batch = host.sendAll([.put("k", "first")] + others + [.put("k", "last")])
        _ = host.send(.deleteRange("k", "l"))
        host.settle()
        let (last, value) = (host.replies[batch]?.last, host.run(.get("k")))
        #expect(last == .refused(.rangeChanging))
        #expect(value == .found("first"))
    }

    @Test func aPostponedWriteStaysBehindOneThatWaitsAtTheGate() throws {
        var host = busyHost()
        let start = Timestamp(host.now.wall)
        let order = SectionOrder(
            keys: .all, revision: start, indexes: [.init(try Part.index(1), .maintained)])
        _ = host.run(.index(.sections(order)))
        let id = LockID(start: start, part: 0, anchor: key)
        let prewrite = Prewrite(id: id, primary: id, work: put, canWait: true)
        _ = host.run(.commitStep(.prewrite(prewrite)))
        let batch = host.send(.transaction(put), .transaction(put))
        for _ in 0..<2 {
            host.now = Now(instant: host.now.instant + .milliseconds(1), wall: host.now.wall)
            host.step(.deadlineReached)
        }
        _ = host.run(.commitStep(.finish(id, .rolledBack, outcome: [])))
        let outcomes = host.replies[batch]
        #expect(outcomes?.first?.isRefused == false)
        #expect(outcomes?.last == .commitStep(.held(key)))
    }
}
