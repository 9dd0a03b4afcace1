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

    private func indexedHost() throws -> ShardHost {
        var host = busyHost()
        let order = SectionOrder(
            keys: .all, revision: Timestamp(host.now.wall),
            indexes: [.init(try Part.index(1), .maintained)])
        _ = host.run(.index(.sections(order)))
        return host
    }

    /// A busy host decides one postponed write in each.
    private func pass(turns: Int, on host: inout ShardHost) {
        for _ in 0..<turns {
            host.now = Now(instant: host.now.instant + .milliseconds(1), wall: host.now.wall)
            host.step(.deadlineReached)
            host.settle()
        }
    }

    /// Many small writes with long lists would stall the event loop. So a turn makes a limited
    /// number of entries, and further admitted writes wait in their order.
    @Test func writesThatAreWokenTogetherMakeTheirEntriesInTurnAndInOrder() throws {
        var host = try indexedHost()
        let id = LockID(start: Timestamp(host.now.wall), part: 0, anchor: key)
        let prewrite = Prewrite(id: id, primary: id, work: put, canWait: true)
        _ = host.run(.commitStep(.prewrite(prewrite)))
        let batch = host.send(.transaction(put), .transaction(put))
        pass(turns: 2, on: &host)
        _ = host.run(.commitStep(.finish(id, .rolledBack, outcome: [])))
        pass(turns: 1, on: &host)
        let early = host.replies[batch]
        #expect(early == nil)
        pass(turns: 1, on: &host)
        var versions: [Timestamp] = []
        for case .transaction(let outcome) in host.replies[batch] ?? [] {
            versions.append(outcome.version)
        }
        #expect(versions.count == 2 && versions[0] < versions[1])
    }

    @Test func aSingleWriteWaitsForTheNextTurnButNotForABatch() throws {
        var host = try indexedHost()
        let batch = host.sendAll(Array(repeating: .transaction(put), count: 10))
        let single = host.send(.transaction(put))
        host.settle()
        let early = host.replies[single]
        pass(turns: 2, on: &host)
        let replies = host.replies
        #expect(early == nil && replies[batch] == nil)
        #expect(replies[single]?.first?.isRefused == false)
        host.expire(batch)
        pass(turns: 10, on: &host)
        let isIdle = host.shard.isIdle
        #expect(isIdle)
    }
}
