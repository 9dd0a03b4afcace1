// A replica with its log and its data in memory: what is proposed comes out applied, in order, and
// is settled once, whatever happens between.
import Base
import Raft
import Replication
import Storage
import Testing

@Suite struct ReplicaTests {
    private func alone() -> ReplicaHost {
        var host = ReplicaHost(1, of: [1])
        host.wait()
        host.settle()
        return host
    }

    @Test func aGroupOfOneLeadsAfterTwoSyncs() {
        var host = ReplicaHost(1, of: [1])
        #expect(!host.replica.isServing)
        host.wait()
        var syncs = 0
        while !host.replica.isServing {
            host.handle(.turnEnded)
            if !host.appends.isEmpty { syncs += 1 }
            host.sync()
            host.apply()
        }
        #expect(syncs == 2)
        #expect(host.dataApplied == 1)
    }

    @Test func whatIsProposedInOneTurnIsOneWrite() {
        var host = alone()
        for index in 0..<3 as Range<UInt64> {
            host.handle(.propose(ProposalID(index), ReplicaHost.put("k", "\(index)")))
        }
        host.handle(.turnEnded)
        #expect(host.appends.count == 1)
        #expect(host.appends.first?.records.count == 3)
        #expect(host.applies.isEmpty)
        host.sync()
        // One batch for the data as well, with the fact that it is applied.
        #expect(host.applies.count == 1)
        #expect(host.applies.first?.batch.operations.map(\.family) == [.raw, .raw, .raw, .meta])
        #expect(host.settled.isEmpty)
        host.apply()
        #expect(host.settled.map(\.0.number) == [0, 1, 2])
        #expect(host.settled.allSatisfy { if case .applied = $0.1 { true } else { false } })
        #expect(host.value("k") == "2")
        #expect(host.replica.applied == host.replica.raft.trail.lastIndex)
    }

    /// For every point at which a run can be cut, and whatever was flushed: what was settled is
    /// there afterwards.
    @Test func whatWasSettledSurvivesEveryCrash() {
        for steps in 0..<24 {
            for keepsData in [true, false] {
                var host = alone()
                var next: UInt64 = 0
                for step in 0..<steps {
                    switch step % 4 {
                    case 0, 1:
                        host.handle(
                            .propose(ProposalID(next), ReplicaHost.put("k\(next)", "\(next)")))
                        next += 1
                        if step % 4 == 1 { host.handle(.turnEnded) }
                    case 2: host.sync()
                    default: host.apply()
                    }
                }
                let settled = host.settled.map(\.0.number)
                host.restart(keepingData: keepsData)
                host.wait()
                host.settle()
                #expect(host.replica.isServing)
                for number in settled {
                    #expect(host.value("k\(number)") == "\(number)", "\(steps), \(keepsData)")
                }
                host.handle(.propose(ProposalID(99), ReplicaHost.put("after", "x")))
                host.settle()
                #expect(host.value("after") == "x")
            }
        }
    }

    @Test func theLogIsCutBehindWhatIsFlushed() {
        var host = alone()
        for index in 0..<10 as Range<UInt64> {
            host.handle(.propose(ProposalID(index), ReplicaHost.put("k\(index)", "v")))
            host.settle()
        }
        host.handle(.flushed(through: 6))
        #expect(host.bases.map(\.index) == [6])
        #expect(host.bases.first?.snapshot.position.term == 1)
        #expect(host.replica.raft.trail.first == 7)
        host.handle(.flushed(through: 6))
        #expect(host.bases.count == 1)
        host.handle(.propose(ProposalID(10), ReplicaHost.put("k10", "v")))
        host.settle()
        #expect(host.settled.count == 11)
    }

    /// History: (1) the leader proposes and is cut off, (2) another one leads and commits something
    /// else in that place, (3) the first one hears of it. Its client may be told that nothing
    /// happened, and only then.
    @Test func aProposalWhosePlaceIsTakenIsKnownNotToHaveHappened() {
        var hosts = [1, 2, 3].map { ReplicaHost($0, of: [1, 2, 3]) }
        func talk(_ reach: Set<UInt64>) { ReplicaHost.talk(&hosts, reach) }
        hosts[0].wait()
        talk([1, 2, 3])
        #expect(hosts[0].replica.isServing)
        hosts[0].handle(.propose(ProposalID(1), ReplicaHost.put("k", "lost")))
        talk([2, 3])
        #expect(hosts[0].settled.isEmpty)
        for index in hosts.indices { hosts[index].now = hosts[index].now + .seconds(10) }
        hosts[1].wait()
        talk([2, 3])
        #expect(hosts[1].replica.isServing)
        hosts[1].handle(.propose(ProposalID(2), ReplicaHost.put("k", "kept")))
        talk([2, 3])
        #expect(hosts[1].settled.map(\.0.number) == [2])
        #expect(hosts[0].settled.isEmpty)
        // What was sent before is lost: the leader finds out by its heartbeats.
        for _ in 0..<3 {
            hosts[1].wait()
            talk([1, 2, 3])
        }
        #expect(hosts[0].settled.map(\.0.number) == [1])
        #expect(hosts[0].settled.map(\.1) == [.superseded])
        for host in hosts { #expect(host.value("k") == "kept") }
        for host in hosts { #expect(host.log == hosts[0].log) }
    }

    /// The partitioned leader had a longer log than its successor. Its proposals can no longer
    /// commit, and fail without waiting for the log to grow.
    @Test func proposalsBehindTheEndOfALaterTermAreKnownNotToHaveHappened() {
        var hosts = [1, 2, 3].map { ReplicaHost($0, of: [1, 2, 3]) }
        hosts[0].wait()
        ReplicaHost.talk(&hosts, [1, 2, 3])
        for number in 1...5 as ClosedRange<UInt64> {
            hosts[0].handle(.propose(ProposalID(number), ReplicaHost.put("k", "lost")))
            hosts[0].settle()
        }
        hosts[0].sent = []
        for index in hosts.indices { hosts[index].now = hosts[index].now + .seconds(10) }
        hosts[1].wait()
        ReplicaHost.talk(&hosts, [2, 3])
        for _ in 0..<3 {
            hosts[1].wait()
            ReplicaHost.talk(&hosts, [1, 2, 3])
        }
        #expect(hosts[0].settled.map(\.0.number) == [1, 2, 3, 4, 5])
        #expect(hosts[0].settled.allSatisfy { $0.1 == .superseded })
        #expect(hosts[0].replica.applied == hosts[0].replica.raft.trail.lastIndex)
    }

    /// A disk that has lost the end of the log, and a leader that knows it was there. History: the
    /// replica died of an invariant, at each start.
    @Test func whoHasLostWhatItAcknowledgedSaysSo() {
        var hosts = [1, 2, 3].map { ReplicaHost($0, of: [1, 2, 3]) }
        hosts[0].wait()
        for number in 1...5 as ClosedRange<UInt64> {
            ReplicaHost.talk(&hosts, [1, 2, 3])
            hosts[0].handle(.propose(ProposalID(number), ReplicaHost.put("k", "\(number)")))
        }
        ReplicaHost.talk(&hosts, [1, 2, 3])
        hosts[1].log.removeLast(3)
        hosts[1].restart(keepingData: false)
        hosts[1].failures = []
        hosts[0].wait()
        ReplicaHost.talk(&hosts, [1, 2, 3])
        guard case .truncated(let sentence)? = hosts[1].failures?.first else {
            Issue.record("\(String(describing: hosts[1].failures))")
            return
        }
        #expect(sentence.contains("ends at entry 3, and the leader knows that entry 6"))
        #expect(hosts[1].replica.raft.commit == 0, "nothing is taken for committed")
    }

    /// History: (1) a log is cut, (2) another replica leads, (3) it hears of a flush before it
    /// knows how far the others are.
    @Test func aNewLeaderCutsNothingBeforeItKnowsTheOthers() {
        var hosts = [1, 2, 3].map { ReplicaHost($0, of: [1, 2, 3]) }
        hosts[0].wait()
        ReplicaHost.talk(&hosts, [1, 2, 3])
        hosts[0].handle(.propose(ProposalID(1), ReplicaHost.put("k", "1")))
        ReplicaHost.talk(&hosts, [1, 2, 3])
        for index in hosts.indices { hosts[index].handle(.flushed(through: 1)) }
        #expect(hosts.map { $0.replica.raft.trail.base.index } == [1, 1, 1])
        for index in hosts.indices { hosts[index].now = hosts[index].now + .seconds(10) }
        hosts[1].wait()
        ReplicaHost.talk(&hosts, [2, 3])
        hosts[1].handle(.flushed(through: 2))
        #expect(hosts[1].replica.raft.trail.base.index == 1)
        for _ in 0..<3 {
            hosts[1].wait()
            ReplicaHost.talk(&hosts, [1, 2, 3])
        }
        hosts[1].handle(.flushed(through: 2))
        #expect(hosts[1].replica.raft.trail.base.index == 2)
    }

    /// One that was left so far behind that the log is cut past it gets a snapshot, and the cuts
    /// after that one count only what is there.
    @Test func whoLagsTooFarIsSentASnapshot() {
        var hosts = [1, 2, 3].map { ReplicaHost($0, of: [1, 2, 3]) }
        hosts[0].wait()
        ReplicaHost.talk(&hosts, [1, 2, 3])
        let large = String(repeating: "x", count: 600)
        for number in 1...4 as ClosedRange<UInt64> {
            hosts[0].handle(.propose(ProposalID(number), ReplicaHost.put("k", large)))
            ReplicaHost.talk(&hosts, [1, 2])
            hosts[0].handle(.flushed(through: hosts[0].replica.applied))
        }
        #expect(hosts[0].bases.map(\.index) == [1, 3, 4, 5])
        #expect(hosts[0].lagging.isEmpty)
        for _ in 0..<3 {
            hosts[0].wait()
            ReplicaHost.talk(&hosts, [1, 2, 3])
        }
        #expect(hosts[0].lagging.map(\.0.number) == [3])
        #expect(hosts[0].lagging.map(\.1) == [5])
    }

    /// History: the log was truncated during or just after a snapshot transfer, and the receiver
    /// needed another snapshot.
    @Test func whatFollowsASnapshotIsKept() {
        var hosts = [1, 2, 3].map { ReplicaHost($0, of: [1, 2, 3]) }
        hosts[0].wait()
        ReplicaHost.talk(&hosts, [1, 2, 3])
        let large = String(repeating: "x", count: 600)
        var base: LogIndex { hosts[0].replica.raft.trail.base.index }
        /// The third hears nothing of it.
        func write(_ count: Int) {
            for _ in 0..<count {
                hosts[0].handle(.propose(ProposalID(1), ReplicaHost.put("k", large)))
                ReplicaHost.talk(&hosts, [1, 2])
                hosts[0].handle(.flushed(through: hosts[0].replica.applied))
            }
        }
        func thirdHas(_ index: LogIndex) {
            let reply = AppendReply(
                outcome: .accepted(through: index), beat: Beat(round: 1, sentAt: .origin))
            let message = RaftMessage(
                from: ReplicaID(3), to: ReplicaID(1), term: hosts[0].replica.raft.term,
                body: .appendReply(reply))
            hosts[0].handle(.received(PeerMessage(group: GroupID(1), message: message)))
        }
        write(4)
        for _ in 0..<3 {
            hosts[0].wait()
            ReplicaHost.talk(&hosts, [1, 2, 3])
        }
        #expect(hosts[0].lagging.map(\.0.number) == [3])
        let snapshot = hosts[0].replica.applied
        write(5)
        #expect(base == snapshot, "it is on its way")
        hosts[0].handle(.snapshotEnded(to: ReplicaID(3), at: snapshot))
        thirdHas(snapshot)
        write(1)
        #expect(base == snapshot, "it has arrived")
        thirdHas(hosts[0].replica.applied)
        write(1)
        let caughtUp = hosts[0].replica.applied - 1
        #expect(base == caughtUp)
        write(1)
        #expect(base > caughtUp, "it lags like any other")
    }

    /// What is kept beside a snapshot goes when that fails, or when the disk is needed.
    @Test(arguments: [true, false]) func noMoreThanUsualIsKeptWithoutASnapshot(fails: Bool) {
        var hosts = [1, 2, 3].map { ReplicaHost($0, of: [1, 2, 3]) }
        hosts[0].wait()
        ReplicaHost.talk(&hosts, [1, 2, 3])
        let large = String(repeating: "x", count: 600)
        for number in 1...8 as ClosedRange<UInt64> {
            hosts[0].handle(.propose(ProposalID(number), ReplicaHost.put("k", large)))
            ReplicaHost.talk(&hosts, [1, 2])
            hosts[0].handle(.flushed(through: hosts[0].replica.applied))
            guard number == 4 else { continue }
            for _ in 0..<3 {
                hosts[0].wait()
                ReplicaHost.talk(&hosts, [1, 2, 3])
            }
            #expect(hosts[0].lagging.map(\.0.number) == [3])
            if fails {
                hosts[0].handle(.snapshotEnded(to: ReplicaID(3), at: nil))
            } else {
                hosts[0].replica.keptLog.hasPlentyOfDisk = false
            }
        }
        #expect(hosts[0].replica.raft.trail.base.index == hosts[0].replica.applied)
    }

    @Test func theSecondSnapshotThatTheWritesOutrunIsReported() {
        var hosts = [1, 2, 3].map { ReplicaHost($0, of: [1, 2, 3]) }
        hosts[0].replica.keptLog.hasPlentyOfDisk = false
        let put = ReplicaHost.put("k", String(repeating: "x", count: 1_200))
        var reports: [Bool] = []
        hosts[0].wait()
        ReplicaHost.talk(&hosts, [1, 2, 3])
        for _ in 0..<3 {
            hosts[0].handle(.propose(ProposalID(1), put))
            ReplicaHost.talk(&hosts, [1, 2])
            hosts[0].handle(.flushed(through: hosts[0].replica.applied))
            hosts[0].handle(.snapshotEnded(to: ReplicaID(3), at: nil))
            reports.append(hosts[0].replica.keptLog.takeOutrun())
            for _ in 0..<3 {
                hosts[0].wait()
                ReplicaHost.talk(&hosts, [1, 2, 3])
            }
        }
        #expect(reports == [false, false, true])
    }

    /// What comes once more while the disk is slow is of no use, and what is on its way to the disk
    /// has the same name: the host must not take it away.
    @Test func aSnapshotOnItsWayToTheDiskIsNotDiscarded() {
        var host = ReplicaHost(1, of: [1, 2, 3])
        func hear(_ index: LogIndex) {
            let snapshot = SnapshotIdentity(
                position: LogPosition(index: index, term: 1),
                membership: Membership(voters: host.members))
            let message = RaftMessage(
                from: ReplicaID(2), to: host.id, term: 1,
                body: .snapshot(snapshot, Beat(round: 1, sentAt: .origin)))
            host.handle(.received(PeerMessage(group: GroupID(1), message: message)))
            host.handle(.turnEnded)
        }
        for index in [5, 9, 9, 5, 7] as [LogIndex] { hear(index) }
        #expect(host.discarded.map(\.index) == [7])
        for append in host.appends { host.handle(.persisted(append.write.token)) }
        #expect(host.replica.applied == 9)
        for index in [5, 9] as [LogIndex] { hear(index) }
        #expect(host.discarded.map(\.index) == [7, 5, 9])
    }
}
