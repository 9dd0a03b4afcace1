/// The state of a cluster in one line, with the next step, which commands print before a table.
///
/// The line goes to standard error, so that scripts can parse standard output. A healthy state is
/// only reported on a terminal.
internal import Base
internal import CommandSupport
internal import Glibc
internal import Placement
internal import Settings
internal import Terminal

struct ClusterVerdict {
    private let view: ClusterView
    private let options: ConnectionOptions

    init(_ view: ClusterView, _ options: ConnectionOptions) {
        self.view = view
        self.options = options
    }

    /// Prints the line.
    func show() {
        if let diagnosis { return report(diagnosis, format: .text) }
        guard StandardStream.isInteractive(STDOUT_FILENO) else { return }
        writeLine(summary + (hint.map { "\n     try: \($0)" } ?? ""), to: STDERR_FILENO)
    }

    /// The most serious problem, or nil if there is none.
    var diagnosis: Diagnosis? {
        if let reason = view.outsider {
            let member = options.rules.command(
                "stores", at: "\(view.origin)", because: "asks a member, as below")
            return Diagnosis(
                .error, "not_member", TextTable.printable(reason),
                advice: view.isFromMember ? member : nil)
        }
        guard !view.stores.isEmpty else {
            return Diagnosis(
                .warning, "no_leader", "\(view.origin) has not heard from its cluster yet",
                advice: command("stores", "again in a second"))
        }
        let missing = view.stores.filter { !$0.isReachable }
        let tolerated = view.toleratedFailures()
        // A follower that reaches few stores may still follow a leader that reaches a majority.
        if !view.reachesMajority, view.leader == nil || view.leader?.id == view.own {
            return majorityLost(missing)
        }
        if let problem = view.serviceProblem {
            return Diagnosis(
                .error, view.leader == nil ? "no_leader" : "not_serving",
                "requests fail at store \(view.own): \(TextTable.printable(problem))",
                advice: "read its log; martlet stores at another node shows the rest of the cluster"
            )
        }
        guard view.leader != nil else {
            return Diagnosis(
                .warning, "no_leader",
                missing.isEmpty
                    ? "no store leads at the moment, though enough are reachable"
                    : "store \(view.own) knows no leader, and cannot reach \(Self.list(missing))",
                advice: command("stores", "again in a second"))
        }
        let full = view.stores.filter { $0.isDiskFull && $0.isReachable }
        guard full.isEmpty else { return disksFull(full, missing, tolerated) }
        let ofRegions = problemOfRegions(missing, tolerated)
        if ofRegions?.severity == .error || !missing.isEmpty { return ofRegions }
        let stopped = view.stores.filter(\.areWritesStopped)
        guard stopped.isEmpty else {
            return Diagnosis(
                .warning, "writes_stopped",
                "writes wait for flushes and compactions at \(Self.list(stopped))",
                advice: command("top --callers", "reduce the load, or check the disk there"))
        }
        return risk(tolerated) ?? ofRegions
    }

    /// A problem that the next failure or restart would bring out.
    private func risk(_ tolerated: Int) -> Diagnosis? {
        for store in view.stores {
            guard let problem = store.restartProblem else { continue }
            return Diagnosis(
                .warning, "restart_problem",
                "\(Self.list([store])) would not return from a restart: "
                    + TextTable.printable(problem), advice: "keep that node running until then")
        }
        guard let store = view.stores.first(where: { !$0.cutOffFrom.isEmpty }) else { return nil }
        let others = view.stores.filter { store.cutOffFrom.contains("\($0.id)") }
        return Diagnosis(
            .warning, "link_broken",
            "\(Self.list([store])) is cut off from \(Self.list(others)); "
                + Self.tolerated(tolerated),
            advice: "repair the network between them; peer_unreachable in their logs has the cause")
    }

    private func problemOfRegions(_ missing: [ClusterView.Store], _ tolerated: Int) -> Diagnosis? {
        guard view.isActive == (view.placement != nil) else {
            return Diagnosis(
                .warning, "no_leader",
                "the leader of region 1 has not answered, so store \(view.own) shows what it knows",
                advice: command("stores", "again in a second"))
        }
        let absent = missing.isEmpty ? "" : "; missing: \(Self.list(missing))"
        let behind = view.stores.filter { $0.isReachable && $0.regionsBehind > 0 }
        if tolerated < 0, missing.isEmpty, !behind.isEmpty {
            return Diagnosis(
                .error, "no_leader",
                "writes wait in regions without a majority; not caught up: \(Self.list(behind))",
                advice: "wait; if they stay behind, read their logs and their /readyz")
        }
        guard tolerated >= 0 else {
            return Diagnosis(
                .error, "no_leader", "requests fail for regions without a majority" + absent,
                advice: "start those again as before, and nothing is lost; only if they are lost "
                    + "for good: martlet recover --help")
        }
        guard view.health != .unknown || tolerated > 0 else {
            return Diagnosis(
                .warning, "no_leader", "the leaders of some regions have not answered" + absent,
                advice: command("stores", "again in a few seconds; stop no node until then"))
        }
        var facts = missing.isEmpty ? [] : ["store \(view.own) cannot reach \(Self.list(missing))"]
        if !behind.isEmpty { facts.append("not caught up: \(Self.list(behind))") }
        if view.isActive, view.regionsLackingReplicas > 0 {
            facts.append("\(counted(view.regionsLackingReplicas, "region")) with too few copies")
        }
        guard !facts.isEmpty else { return nil }
        let otherwise =
            behind.isEmpty
            ? command("moves", "shows the repairs, and what blocks them")
            : "wait for it; if it stays behind, read its log and its /readyz"
        return Diagnosis(
            .warning, missing.isEmpty ? "replicas_lacking" : "stores_unreachable",
            facts.joined(separator: "; ") + "; writes go on, and \(Self.tolerated(tolerated))",
            advice: missing.first.map(advice(onAbsent:)) ?? otherwise)
    }

    private func advice(onAbsent store: ClusterView.Store) -> String {
        let removal = "stores --remove \(store.id)"
        guard let placement = view.placement, let placed = store.placement else {
            return "start it again as before; only if it is lost for good: "
                + command(removal, "then let a new one join")
        }
        guard placed.regions != 0 else {
            return "no region needs it any more; unless it is to return: "
                + command(removal, "forgets it")
        }
        var repair = "any spare store gets its copies after replace_after_seconds"
        if let seconds = placed.replacedInSeconds {
            repair = "any spare store gets its copies in \(seconds) s"
        }
        if placed.state == "dead" { repair = "martlet moves shows the repair" }
        if placement.isRepairPaused { repair = "repairs wait, because so many stores are absent" }
        return "start it again as before; \(repair); if it is lost for good: "
            + command(removal, "ends that wait")
    }

    /// Most voters are down, or this store is cut off from them.
    private func majorityLost(_ missing: [ClusterView.Store]) -> Diagnosis {
        let voters = view.voters.count
        let missing = missing.filter(\.isSystemVoter)
        return Diagnosis(
            .error, "no_leader",
            "writes fail because no store can lead: store \(view.own) reaches "
                + "\(voters - missing.count) of \(voters) voters, and \(voters / 2 + 1) are needed"
                + "; missing: \(Self.list(missing))",
            advice: "start those again as before, and nothing is lost; if their addresses have "
                + "changed, start them with --join \(ownAddress); only if most are lost for good: "
                + "martlet recover --help")
    }

    /// Reports reachable stores that have no space for further writes.
    private func disksFull(
        _ full: [ClusterView.Store], _ missing: [ClusterView.Store], _ tolerated: Int
    ) -> Diagnosis {
        var fact = full.count == 1 ? "the disk of " : "the disks of "
        fact += Self.list(full) + (full.count == 1 ? " is full" : " are full")
        if !missing.isEmpty {
            fact += ", and store \(view.own) cannot reach \(Self.list(missing))"
        }
        guard tolerated >= 0 else {
            return Diagnosis(
                .error, "disk_full", "writes fail: \(fact)",
                advice: "make room there; reads and deletes go on")
        }
        return Diagnosis(
            .warning, "disk_full",
            "\(fact); writes go on, and \(Self.tolerated(tolerated))",
            advice: "make room there, and the store catches up automatically")
    }

    /// The address at which other stores reach the store that answered.
    private var ownAddress: String {
        let address = view.stores.first { $0.id == view.own }?.address ?? ""
        return address.isEmpty ? "\(view.origin)" : address
    }

    /// How to gain capacity, if more than three stores have the same data.
    private var hint: String? {
        let count = view.stores.count
        let copies = view.survival?.count("fewest_copies") ?? view.placement?.replicas ?? count
        guard count > 3, copies >= count else { return nil }
        return command("settings --replicas 3", "more capacity; one store may then fail")
    }

    private var summary: String {
        if let placement = view.placement {
            let copies =
                view.survival?.count("fewest_copies")
                ?? min(placement.replicas ?? .max, view.stores.count)
            return "ok: \(counted(view.stores.count, "store")), "
                + "\(counted(placement.regions, "region")) with \(copies) "
                + "\(copies == 1 ? "copy" : "copies"); "
                + Self.tolerated(view.toleratedFailures())
                + (placement.moves == 0 ? "" : "; \(counted(placement.moves, "move")) in progress")
        }
        let count = view.voters.count
        if count == 1, view.stores.count == 1 { return "ok: one store; no other has its data" }
        let learners = view.stores.count - count
        return "ok: \(count) voters, all reachable; " + Self.tolerated(view.toleratedFailures())
            + (learners == 0 ? "" : "; \(learners) more receiving data")
    }

    static func tolerated(_ failures: Int) -> String {
        switch failures {
        case ..<1: "no further voter may fail"
        case 1: "one further voter may fail"
        default: "\(failures) further voters may fail"
        }
    }

    private static func list(_ stores: [ClusterView.Store]) -> String {
        stores.map { store in
            "store \(store.id)" + (store.address.isEmpty ? "" : " (\(store.address))")
        }.joined(separator: ", ")
    }

    private func command(_ words: String, _ reason: String) -> String {
        options.rules.command(words, at: options.url, because: reason)
    }
}
