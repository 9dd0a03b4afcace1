/// The survey of health, in one instant and without messages, and its check.
internal import Base
internal import Node
internal import Placement
internal import Raft
internal import Replication

extension World {
    /// What `/v1/stores` of that node would say.
    @discardableResult
    func surveyHealth(from asker: SimNode) -> ClusterHealth {
        func count(on node: SimNode, absent: Set<StoreID>) -> [CopyCount?] {
            let now = node.clock.now(at: events.now).instant
            return node.cores.map { $0.units.shard.countCopies(absent: absent, at: now) }
        }
        let answering = nodes.filter { node in
            node.isListening && node.cores.allSatisfy { $0.pausedUntil == nil }
                && !count(on: node, absent: []).contains(nil)
        }
        let leaders = answering.flatMap(\.replicas).compactMap(\.status).filter(\.isServing)
        var copies = CopyCount()
        let known = nodes.map(\.store) + leaders.flatMap { $0.membership.everyone.map(\.store) }
        copies.absent = Set(known).subtracting(answering.map(\.store))
        for node in answering {
            for case let part? in count(on: node, absent: copies.absent) { copies.add(part) }
        }
        let health = asker.cores[0].units.shard.health(by: copies, planned: nil)
        for leader in leaders {
            let ends = leader.membership.voters.ids.map { voter in
                node(of: voter.store).flatMap {
                    nodes[$0].replicas.first { $0.group == leader.group }?.status?.last
                }
            }
            let region = ToleratedFailures.Region(leader.group, commit: leader.commit, voters: ends)
            let isTolerated = health.toleratedFailures > 0
            report(tolerance.check(region, isTolerated: isTolerated, at: events.now))
        }
        return health
    }
}
