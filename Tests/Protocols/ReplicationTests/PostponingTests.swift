// A follower applies the entries of a busy region together, and at once when they are needed.
import Base
import Raft
import Replication
import Storage
import Testing

@Suite struct PostponingTests {
    /// Replica 1 leads and has written that many values. Replica 2 knows that all but the last one
    /// are committed.
    private func hosts(
        after count: Int, of byteCount: Int = 1, in group: GroupID = GroupID(2)
    ) -> [ReplicaHost] {
        var hosts = [1, 2, 3].map { ReplicaHost($0, of: [1, 2, 3], in: group) }
        hosts[0].wait()
        for index in hosts.indices { hosts[index].now = hosts[0].now }
        ReplicaHost.talk(&hosts, [1, 2, 3])
        beat(&hosts)
        for number in 1...count {
            let batch = ReplicaHost.put("\(number)", String(repeating: "v", count: byteCount))
            hosts[0].handle(.propose(ProposalID(UInt64(number)), batch))
            ReplicaHost.talk(&hosts, [1, 2, 3])
        }
        #expect(hosts[0].data.count == count)
        return hosts
    }

    private func beat(_ hosts: inout [ReplicaHost]) {
        hosts[0].wait()
        for index in hosts.indices { hosts[index].now = hosts[0].now }
        ReplicaHost.talk(&hosts, [1, 2, 3])
    }

    @Test func aHeartbeatAppliesAllEntriesAsOneBatch() throws {
        var hosts = hosts(after: 5)
        #expect(hosts[1].data.isEmpty)
        hosts[0].wait()
        hosts[0].handle(.turnEnded)
        let heartbeat = try #require(hosts[0].sent.first { $0.message.to == ReplicaID(2) })
        hosts[1].handle(.received(heartbeat))
        #expect(hosts[1].applies.map(\.batch.count) == [6], "five values and the position")
    }

    @Test func regionOneAppliesAtOnce() {
        #expect(hosts(after: 5, in: .first)[1].data.count == 4)
    }

    @Test func fewAndSmallEntriesWait() {
        let limit = Int(Limits.entriesAppliedLater)
        #expect(hosts(after: limit + 3)[1].data.count == limit)
        #expect(hosts(after: 3, of: Limits.appliedAtOnceBytes / 2)[1].data.count == 2)
    }

    @Test(arguments: [ReplicaEvent.read(ReadID(1)), .deadlineReached, .campaign, .retire])
    func otherEventsEndTheWait(event: ReplicaEvent) {
        var hosts = hosts(after: 5)
        hosts[1].handle(event)
        hosts[1].apply()
        #expect(hosts[1].data.count == 4)
    }

    @Test func aRestartLosesNoPostponedEntry() {
        var hosts = hosts(after: 5)
        hosts[1].restart(keepingData: true)
        beat(&hosts)
        #expect(hosts[1].data == hosts[0].data)
    }
}
