// The reads of one turn share a view, until a write or the end of the turn. The simulator writes
// only between turns, whereas a real core applies small entries within them.
import Base
import Commands
import Node
import Storage
import Testing
import Transactions

@Suite struct SharedViewTests {
    private var host = ShardHost()

    private func put(_ key: String) -> Command {
        .transaction(
            Transaction(then: [.put(Key(utf8: key), [1], timeToLive: nil, returnPrevious: false)]))
    }

    /// A count goes to a reader thread, with its view.
    private let count = Command.transaction(Transaction(then: [.count(.all)]))

    /// After this, reads need no entry for their timestamps.
    init() { for command in [put("a"), count] { _ = host.run(command) } }

    private mutating func viewOfCount() throws -> any EngineView {
        let before = host.readCount
        _ = host.send(count)
        try #require(host.readCount == before + 1)
        return try #require(host.reads.last?.2)
    }

    @Test mutating func theEndOfTheTurnEndsIt() throws {
        let views = try [viewOfCount(), viewOfCount()]
        host.endTurn()
        let next = try viewOfCount()
        #expect(views[0] === views[1] && next !== views[0])
    }

    /// The write stands for an entry of any region or core.
    @Test mutating func aWriteEndsIt() throws {
        let (before, key) = (try viewOfCount(), Key(utf8: "other"))
        var batch = WriteBatch()
        batch.put(.meta, key, [1])
        try host.engine.write(batch, sync: false)
        let after = try viewOfCount()
        let found = try [before, after].map { try $0.get(.meta, key, tier: .disk) }
        #expect(found == [.missing, .found([1])])
    }
}
