/// The host of `LeaderReach`, which tells the gateways whether this node serves its clients. It
/// sends nothing while all connections work.
internal import Base
internal import Logging
internal import Node
internal import Peers
internal import Placement
internal import Replication

extension Surveyor {
    func checkReach() {
        guard let first = peers.switchboard.all.first, !peers.isOnProbation else { return }
        // Without its clients the node would close these connections as unused, and forget them.
        for store in reach.hiddenLeaders { peers.clients[store]?.use(until: Clocks.monotonic()) }
        // A follower hears its leader on the connection that the leader opens.
        let unheard = first.inspect { $0.neighbours }.filter {
            !peers.reaches($0) || peers.table.streams(of: $0).isEmpty
        }
        let broken = stores.filter { peers.clients[$0]?.isBroken == true && !peers.reaches($0) }
        let missing = Set(unheard + broken)
        guard !missing.isEmpty else {
            reach.note(followers: [:], at: Clocks.monotonic())
            return judgeService()
        }
        let reached = peers.clients.filter { $0.value.isOpen && !missing.contains($0.key) }
        let witnesses = reach.witnesses(among: reached.keys.sorted())
        begin(.leaders(among: missing), among: witnesses, wait: Limits.reachCheckPause) { [self] in
            reach.note(followers: $0.sum.followers, at: Clocks.monotonic())
            judgeService()
        }
    }

    func judgeService() {
        guard let first = peers.switchboard.all.first, peers.isStarted else { return }
        let (leader, now) = (first.inspect { $0.firstLeader }, Clocks.monotonic())
        reach.note(reachesFirstLeader: leader.map(reader.reaches) ?? false, at: now)
        let problem = restart.expiry ?? reach.problem(at: now)
        guard problem != serviceProblem else { return }
        serviceProblem = problem
        peers.tellGateways(.outOfService(problem))
        guard let problem else {
            return peers.logger.notice(
                "this node serves its clients again", metadata: ["event": "serving_again"])
        }
        peers.logger.warning("\(problem)", metadata: ["event": "not_serving"])
    }

    /// The answer to `Survey.Question.leaders`.
    func leaders(among asked: Set<StoreID>, on first: Core) -> Survey.Answer {
        var answer = Survey.Answer()
        for store in asked where peers.clients[store]?.isOpen == true {
            guard !peers.table.streams(of: store).isEmpty, first.inspect({ $0.follows(store) })
            else { continue }
            answer.followers[store] = reader.own
        }
        return answer
    }
}
