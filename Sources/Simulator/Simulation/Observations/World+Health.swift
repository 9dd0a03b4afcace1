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
        func count(on node: SimNode, _ question: CopyQuestion) -> [CopyCount?] {
            let now = node.clock.now(at: events.now).instant
            return node.cores.map { $0.units.shard.countCopies(question, at: now) }
        }
        let answering = nodes.filter { node in
            node.isListening && node.cores.allSatisfy { $0.pausedUntil == nil }
                && !count(on: node, CopyQuestion(absent: [])).contains(nil)
        }
        let leaders = answering.flatMap(\.replicas).compactMap(\.status).filter(\.isServing)
        let known = nodes.map(\.store) + leaders.flatMap { $0.membership.everyone.map(\.store) }
        var question = CopyQuestion(absent: Set(known).subtracting(answering.map(\.store)))
        let broken = cuts(among: answering.map(\.id)).map {
            StoreLink(answering[$0.from].store, answering[$0.to].store)
        }
        var copies = CopyCount()
        // The first try finds the broken links, and the second one counts without them.
        for _ in 0..<(broken.isEmpty ? 1 : 2) {
            copies = CopyCount()
            copies.brokenLinks = Set(broken)
            for node in answering {
                for case let part? in count(on: node, question) { copies.add(part) }
            }
            question = copies.close(question, silent: [])
        }
        let health = asker.cores[0].units.shard.health(by: copies, planned: nil)
        for leader in leaders {
            let voters = leader.membership.voters.ids.map { node(of: $0.store) }
            let ends = voters.map { voter in
                voter.flatMap {
                    nodes[$0].replicas.first { $0.group == leader.group }?.status?.last
                }
            }
            let region = ToleratedFailures.Region(
                leader.group, commit: leader.commit, voters: ends, cuts: cuts(among: voters))
            let isTolerated = health.toleratedFailures > 0
            report(tolerance.check(region, isTolerated: isTolerated, at: events.now))
        }
        return health
    }

    /// The links that pass nothing, between positions in this list of nodes.
    private func cuts(among ids: [Int?]) -> Set<Link> {
        var cuts: Set<Link> = []
        for case (let from, let one?) in ids.enumerated() {
            for case (let to, let other?) in ids.enumerated()
            where from != to && !network.passes(Link(from: one, to: other)) {
                cuts.insert(Link(from: from, to: to))
            }
        }
        return cuts
    }
}
