/// How many failures a cluster tolerates, by what the leaders of its regions see.
///
/// A copy counts only if it answers its leader and has caught up. History of counting running
/// stores: (1) a store returns, and needs a snapshot, (2) a failure is called tolerated, (3) the
/// operator stops the next store, and writes fail.
///
/// The failure of a leader also needs the links between its followers, and a restart needs files
/// that a running store does not read. Each store reports both about itself.
package import Base
package import Raft
package import Replication

/// Why a running store would not return from a restart.
package struct RestartProblem: Hashable, Sendable {
    /// The fact and the next step.
    package var text: String
    /// Whether new connections fail already, so that no other store would return to it either.
    package var blocksConnections: Bool

    package init(_ text: String, blocksConnections: Bool = false) {
        (self.text, self.blocksConnections) = (text, blocksConnections)
    }
}

/// The copies of the regions that one store leads, or the sum of all stores.
package struct CopyCount: Hashable, Sendable {
    /// The fewest good copies that a region has beyond its majority; nil without a region.
    package var spare: Int?
    /// The regions with a voter that does not count.
    package var weakRegions = 0
    /// The stores with a good copy.
    package var counted: Set<StoreID> = []
    /// The stores without which some region has no majority.
    package var needed: Set<StoreID> = []
    /// For each store, its voters that do not count.
    package var behind: [StoreID: Int] = [:]
    package var coverage = Coverage()
    /// The links that have failed between stores with a common region.
    package var brokenLinks: Set<StoreLink> = []
    package var restartProblems: [StoreID: RestartProblem] = [:]
    /// The stores whose writes have waited long for their storage engine.
    package var stopped: Set<StoreID> = []
    /// The stores that are about to stop; see `StopNotice`.
    package var stopping: Set<StoreID> = []
    package var links: [StoreID: LinkReport] = [:]
    package var leadersOutsideZone = 0
    package var protection = Protection()

    // The store that has asked adds the rest.

    package var leaderZone = ""
    /// The stores that have not answered.
    package var absent: Set<StoreID> = []
    /// Whether the leaders knew all of `brokenLinks` when they counted.
    private var areLinksCounted = true

    package init() {}

    /// Whether each key had one leader, and no leader relies on a silent store. A sleeping region
    /// does not notice that a store hangs.
    package var isComplete: Bool {
        coverage == Coverage(of: .all) && counted.isDisjoint(with: absent) && areLinksCounted
    }

    package func hasAnswered(_ store: StoreID) -> Bool { protection.isEncrypted[store] != nil }

    /// Completes the sum of all answers, and returns the question for another try.
    package mutating func close(_ question: CopyQuestion, silent: Set<StoreID>) -> CopyQuestion {
        var next = question
        next.absent.formUnion(silent)
        absent = next.absent
        brokenLinks = brokenLinks.union(question.brokenLinks).filter {
            !next.absent.contains($0.lower) && !next.absent.contains($0.higher)
        }
        areLinksCounted = brokenLinks.isSubset(of: question.brokenLinks)
        brokenLinks = Set(brokenLinks.sorted().prefix(Limits.brokenLinksMax))
        next.brokenLinks = brokenLinks
        return next
    }

    package mutating func add(
        _ range: KeyRange, _ membership: Membership, ledBy leader: StoreID,
        without broken: Set<StoreLink>, levels: [FailureLevel] = [], keepsUp: (ReplicaID) -> Bool
    ) {
        let reached = membership.everyone.filter {
            keepsUp($0) && !broken.contains(StoreLink(leader, $0.store))
        }
        coverage.checksum &+= Coverage(of: range).checksum
        for voters in [membership.voters, membership.outgoing] where !voters.isEmpty {
            let good = voters.ids.filter(reached.contains).map(\.store)
            spare = min(spare ?? .max, good.count - voters.majority)
            counted.formUnion(good)
            protection.fewestCopies = min(protection.fewestCopies ?? .max, good.count)
            for level in levels {
                protection.judge(level, good: good, majority: voters.majority, without: broken)
            }
            if good.count <= voters.majority { needed.formUnion(good) }
            guard !broken.isEmpty else { continue }
            let electors = broken.connectedCount(of: good.filter { $0 != leader })
            let margin = electors + (good.contains(leader) ? 1 : 0) - voters.majority
            spare = min(spare ?? .max, max(margin, 0))
            if electors < voters.majority { needed.insert(leader) }
        }
        let bad = membership.voters.ids.filter { !reached.contains($0) }
        if !bad.isEmpty { weakRegions += 1 }
        for voter in bad { behind[voter.store, default: 0] += 1 }
    }

    package mutating func add(_ other: CopyCount) {
        coverage.checksum &+= other.coverage.checksum
        if let theirs = other.spare { spare = min(spare ?? .max, theirs) }
        weakRegions += other.weakRegions
        counted.formUnion(other.counted)
        needed.formUnion(other.needed)
        behind.merge(other.behind, uniquingKeysWith: +)
        brokenLinks.formUnion(other.brokenLinks)
        restartProblems.merge(other.restartProblems) { $1 }
        stopped.formUnion(other.stopped)
        stopping.formUnion(other.stopping)
        links.merge(other.links) { $1 }
        leadersOutsideZone += other.leadersOutsideZone
        protection.add(other.protection)
        if leaderZone.isEmpty { leaderZone = other.leaderZone }
    }
}

package struct ClusterHealth: Hashable, Sendable {
    /// The raw values appear in the API.
    package enum State: String, Hashable, Sendable {
        case ok, degraded
        /// Some region has no majority.
        case unavailable
        /// Some region has no leader that has answered.
        case unknown
    }

    package let copies: CopyCount
    package let state: State
    /// Negative if some region has no majority.
    package let toleratedFailures: Int
    package let regionsLackingReplicas: Int

    /// - Parameters:
    ///   - system: the voters of region 1.
    ///   - planned: what the planner concludes from the running stores. Only it knows the regions
    ///     without a leader, and how many copies a region should have.
    package init(_ copies: CopyCount, system: VoterSet, planned: (spare: Int, lacking: Int)?) {
        self.copies = copies
        regionsLackingReplicas = max(copies.weakRegions, planned?.lacking ?? 0)
        let running = system.ids.count { !copies.absent.contains($0.store) }
        var spare = copies.spare ?? .max
        if !copies.isComplete {
            let assumed = planned?.spare ?? (system.isEmpty ? 0 : running - system.majority)
            spare = min(spare, assumed, 0)
        }
        toleratedFailures = spare
        let isAtRisk =
            !copies.brokenLinks.isEmpty || !copies.restartProblems.isEmpty
            || !copies.stopped.isEmpty
        let known: State = regionsLackingReplicas > 0 || isAtRisk ? .degraded : .ok
        state = spare < 0 ? .unavailable : copies.isComplete ? known : .unknown
    }

    /// Why that store must keep running, with the next step; nil if it may stop.
    package func objection(toStopping store: StoreID) -> String? {
        if let problem = copies.restartProblems[store] {
            return "Store \(store) would not return from a restart: \(problem.text)."
        }
        let closed = copies.restartProblems.filter(\.value.blocksConnections)
        if !copies.absent.contains(store), let other = closed.min(by: { $0.key < $1.key }) {
            return "Store \(store) could not connect to store \(other.key) again: "
                + "\(other.value.text)."
        }
        guard state == .unknown || state == .unavailable || copies.needed.contains(store) else {
            return overlap(with: store)
        }
        let fact =
            switch state {
            case .unknown: "Some region has no leader at the moment."
            case .unavailable: "Some region has no majority even now."
            case .ok, .degraded: "Without store \(store), some region would have no majority."
            }
        if let link = copies.brokenLinks.min() {
            return "\(fact) Stores \(link.lower) and \(link.higher) cannot reach each other: "
                + "their logs say why."
        }
        let late = Set(copies.behind.keys).union(copies.isComplete ? [] : copies.absent)
        guard let other = late.subtracting([store]).min() else {
            guard state != .unknown else { return "\(fact) Ask again." }
            return "\(fact) A region needs three voters to spare one. Add nodes or replicas, or "
                + "stop this node without the check and accept the outage."
        }
        guard !copies.absent.contains(other) else {
            return "\(fact) Store \(other) does not answer: start it, or wait for its replacement."
        }
        return "\(fact) Wait for store \(other), which is behind in "
            + "\(copies.behind[other] ?? 0) of its regions."
    }

    /// The objection if too many stores would stop together. It assumes the worst, which is that
    /// they share a region, and lasts only until the others have really stopped.
    private func overlap(with store: StoreID) -> String? {
        let others = copies.stopping.intersection(copies.counted).subtracting([store])
        guard let other = others.min(), copies.counted.contains(store),
            others.count >= toleratedFailures || !copies.brokenLinks.isEmpty
        else { return nil }
        return "Store \(other) is about to stop, and some region may need store \(store) then. Ask "
            + "again after that stop, or call it off with: martlet undrain \(other)"
    }
}
