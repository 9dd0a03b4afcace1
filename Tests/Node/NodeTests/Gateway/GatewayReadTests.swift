// Where a gateway sends reads with a consistency option, and its fallback if a replica refuses.
import API
import Base
import Commands
import Node
import Raw
import Replication
import Testing

@Suite struct GatewayReadTests {
    private let other = StoreID(2)
    private let stale = Outcome.refused(.replicaTooStale("old"))
    private let one = Outcome.raw(.found(RawValue(value: [1])))

    private func field(_ host: borrowing LoneGateway, _ name: ResponseHeaderName) -> String? {
        host.responses.last?[name].map { String(decoding: $0, as: UTF8.self) }
    }

    @Test func whatTheRequestSaysTravels() {
        var host = LoneGateway()
        host.ask(.get, "/v1/raw/kv/a?consistency=stale")
        host.ask(.get, "/v1/raw/kv/a?consistency=stale&max_staleness_seconds=3&replica=follower")
        host.ask(.get, "/v1/raw/kv/a?min_version=7")
        host.ask(.get, "/v1/raw/kv/a")
        #expect(
            host.rules == [
                ReadRule(replica: .any, ageMillisecondsMax: 10_000),
                ReadRule(replica: .follower, ageMillisecondsMax: 3_000),
                ReadRule(replica: .leader, minVersion: 7), nil,
            ])
    }

    @Test func aStaleReadStaysHereAndSaysWhatItGot() {
        var host = LoneGateway()
        host.leads(.store(other))
        host.ask(.get, "/v1/raw/kv/a?consistency=stale")
        host.answer(
            one, stamp: ReplicaStamp(role: .follower, version: 12, ageMilliseconds: 340))
        #expect(host.targets == [nil])
        #expect(field(host, .servedBy) == "store=1 role=follower")
        #expect(field(host, .readVersion) == "12")
        #expect(field(host, .staleness) == "340")
        host.ask(.get, "/v1/raw/entry?key=a&consistency=stale")
        host.answer(one, stamp: ReplicaStamp(role: .follower, version: 12, ageMilliseconds: 0))
        let text = String(decoding: host.responses.last?.body ?? [], as: UTF8.self)
        #expect(text.contains(#""version":"12","staleness_ms":0}"#), "\(text)")
    }

    @Test func whatIsTooOldHereIsAskedOfWhoLeads() {
        var host = LoneGateway()
        host.leads(.store(other))
        host.ask(.get, "/v1/raw/kv/a?consistency=stale")
        host.answer(stale)
        host.answer(one, from: other, stamp: ReplicaStamp(role: .leader, version: 3))
        #expect(host.targets == [nil, other])
        #expect(host.statuses == [200])
        // A follower read is not served by the leader.
        host.ask(.get, "/v1/raw/kv/a?consistency=stale&replica=follower")
        host.answer(stale)
        #expect(host.statuses == [200, 503])
        #expect(host.responses.last?.problem == .replicaTooStale)
    }

    @Test func whoLeadsSendsToAFollower() {
        var host = LoneGateway()
        host.ask(.get, "/v1/raw/kv/a?replica=follower")
        host.answer(.refused(.notFollower(elsewhere: other)))
        host.answer(one, from: other, stamp: ReplicaStamp(role: .follower, version: 3))
        #expect(host.targets == [nil, other])
        #expect(field(host, .servedBy) == "store=2 role=follower")
        host.ask(.get, "/v1/raw/kv/a?replica=follower")
        host.answer(.refused(.notFollower(elsewhere: nil)))
        #expect(host.statuses == [200, 503])
        #expect(host.responses.last?.problem == .noFollower)
    }

    /// The number of redirections is limited.
    @Test func detoursEnd() {
        var host = LoneGateway()
        host.ask(.get, "/v1/raw/kv/a?replica=follower")
        var from: StoreID?
        for _ in 0..<20 where host.statuses.isEmpty {
            let next = from == nil ? other : StoreID(1)
            host.answer(.refused(.notFollower(elsewhere: next)), from: from)
            from = host.targets.last ?? nil
        }
        #expect(host.statuses == [503])
        let isIdle = host.isIdle
        #expect(isIdle)
    }

    /// History: a leader lost its paused followers, and a follower read failed only after six
    /// seconds: it waited three for a follower and three for a leader.
    @Test func whoWaitedForAFollowerHasWaitedForALeader() {
        var host = LoneGateway()
        for _ in 0..<2 {
            host.ask(.get, "/v1/raw/kv/a?replica=follower")
            host.answer(.refused(.notFollower(elsewhere: other)))
        }
        // The others are there: one of them is asked.
        host.now.instant = host.now.instant + Limits.peerSilence
        host.step(.peerLost(other))
        #expect(host.statuses.isEmpty)
        host.wait()
        #expect(host.targets == [nil, other, nil, other, nil, nil])
        host.answer(one)
        #expect(host.statuses == [200])
        host.ask(.get, "/v1/raw/kv/a?replica=follower")
        host.answer(.refused(.notFollower(elsewhere: other)))
        host.leads(.unknown)
        host.now.instant = host.now.instant + Limits.peerSilence
        host.step(.peerLost(other))
        #expect(host.statuses == [200, 503])
        #expect(host.responses.last?.problem == .noLeader)
    }

    /// A follower that says after a while that it finds no leader is not asked for as long again.
    @Test func whoWaitedForALeaderIsDone() {
        var host = LoneGateway()
        host.leads(.store(other))
        host.ask(.get, "/v1/raw/kv/a?replica=follower")
        host.now.instant = host.now.instant + Limits.leaderWait
        host.answer(.refused(.noLeader))
        #expect(host.statuses == [503])
        #expect(host.responses.last?.problem == .noLeader)
        // With `replica=any` the leader is the last store to be asked.
        host.ask(.get, "/v1/raw/kv/a?replica=any")
        host.now.instant = host.now.instant + Limits.leaderWait
        host.answer(.refused(.noLeader))
        host.answer(.refused(.noLeader), from: other)
        #expect(host.targets == [nil, nil, other])
        #expect(host.statuses == [503, 503])
    }

    /// No read of a batch sees an older state than the one before it, even on another store.
    @Test func aBatchOnlyGoesForward() {
        var host = LoneGateway()
        let ops = Array(repeating: #"{"op":"get","key":"a"}"#, count: 20).joined(separator: ",")
        host.ask(.post, "/v1/raw/batch?consistency=stale", #"{"ops":[\#(ops)]}"#)
        host.answer(
            Array(repeating: one, count: 16),
            stamp: ReplicaStamp(role: .leader, version: 9, ageMilliseconds: 0))
        #expect(host.rules.map { $0?.minVersion } == [0, 9])
    }

    @Test func writesTakeNoneOfIt() {
        var host = LoneGateway()
        host.ask(.put, "/v1/raw/kv/a?consistency=stale", "1")
        host.ask(.delete, "/v1/raw/kv/a?replica=any")
        let put = #"{"ops":[{"op":"get","key":"a"},{"op":"put","key":"a","value":"1"}]}"#
        host.ask(.post, "/v1/raw/batch?min_version=4", put)
        host.ask(.get, "/v1/raw/kv/a?max_staleness_seconds=3")
        host.ask(.get, "/v1/raw/kv/a?consistency=weak")
        host.ask(.get, "/v1/raw/kv/a?replica=leader&replica=any")
        host.ask(.get, "/v1/raw/kv/a?min_version=-1")
        host.ask(.get, "/v1/raw/kv/a?timeout_ms=0")
        host.ask(.get, "/v1/status?consistency=stale")
        #expect(host.statuses == Array(repeating: 400, count: 9))
        #expect(host.targets.isEmpty)
    }

    @Test func timeoutIsTheDeadline() {
        var host = LoneGateway()
        let begin = host.now.instant
        host.ask(.put, "/v1/raw/kv/a?timeout_ms=250", "1")
        #expect(host.gateway.nextDeadline == begin + .milliseconds(250))
    }

    @Test func aWriteSaysItsVersion() {
        var host = LoneGateway()
        host.ask(.put, "/v1/raw/kv/a", "1")
        host.answer(.raw(.written(previous: nil)), stamp: ReplicaStamp(role: .leader, version: 41))
        let text = String(decoding: host.responses.last?.body ?? [], as: UTF8.self)
        #expect(text.contains(#""version":"41"}"#), "\(text)")
    }
}
