// When a large region is split.
import Base
import Node
import Replication
import Storage
import Testing

struct SizeChecksTests {
    @Test(arguments: [true, false]) func anUpgradeAloneCausesNoSplit(maySplit: Bool) throws {
        let host = ShardHost()
        var checks = SizeChecks(maySplit: maySplit)
        let visit = try checks.begin(on: host.shard, at: .origin)?.examined(
            in: host.engine.latest, clock: { .origin }, border: { _ in Key(utf8: "rm") },
            bytes: { _ in 1 })
        let events = checks.end(try #require(visit), on: host.shard, at: .origin)
        #expect(events.count == (maySplit ? 1 : 0))
    }
}
