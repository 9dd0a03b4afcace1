/// Known bugs switched on one at a time: which checker finds each, and how many worlds it takes.
internal import Base
package import KnownBugs
package import Placement
package import Raft

/// A bug in a unit of the node, in its consensus core, or in its host.
package enum KnownBug: Hashable, Sendable, CustomStringConvertible {
    case node(Mutation)
    case shortcut(ShortcutBug)
    case index(IndexBug)
    case raft(RaftMutation)
    case planner(PlacementMutation)
    case host(HostBug)
    /// A host bug in a cluster of several nodes.
    case hostOfCluster(HostBug)

    /// Only builds with `MARTLET_MUTATIONS` have those of the node and the core.
    package static var all: [KnownBug] {
        let clusters = HostBug.ofClusters + HostBug.alsoInClusters
        #if MARTLET_MUTATIONS
            var ofNode = Mutation.allCases.map(KnownBug.node)
            ofNode += ShortcutBug.allCases.map(KnownBug.shortcut)
            ofNode += IndexBug.allCases.map(KnownBug.index)
            ofNode += RaftMutation.allCases.map { .raft($0) } + ofPlanner.map { .planner($0) }
        #else
            let ofNode: [KnownBug] = []
        #endif
        return ofNode + ofOneHost + clusters.map { .hostOfCluster($0) }
    }

    /// `splitsUnreported` needs a lost report beside a request for an id that arrives, and then a
    /// second fault. The planner's own tests find it.
    private static let ofPlanner = PlacementMutation.allCases.filter { $0 != .splitsUnreported }

    /// The host bugs of a single node.
    package static var ofOneHost: [KnownBug] {
        HostBug.allCases.filter { !HostBug.ofClusters.contains($0) }.map { .host($0) }
    }

    package var description: String {
        switch self {
        case .node(let mutation): mutation.isOfCluster ? "cluster.\(mutation)" : "\(mutation)"
        case .shortcut(let bug): "shortcut.\(bug)"
        case .index(let bug): "index.\(bug)"
        case .raft(let mutation): "raft.\(mutation)"
        case .planner(let mutation): "planner.\(mutation)"
        case .host(let bug): "\(bug)"
        case .hostOfCluster(let bug): "cluster.\(bug)"
        }
    }

    /// The row in docs/dev/bugs-of-other-systems.md.
    package var row: Int? {
        switch self {
        case .node(let mutation): mutation.row
        case .raft(let mutation): mutation.row
        case .planner, .shortcut, .index: nil
        case .host(let bug), .hostOfCluster(let bug): bug.row
        }
    }

    /// Whether the bug needs several nodes.
    package var isOfCluster: Bool {
        switch self {
        case .raft, .planner, .hostOfCluster, .shortcut, .index: true
        case .node(let mutation): mutation.isOfCluster || mutation.isOfRegions
        case .host: false
        }
    }

    /// Whether the bug needs a split.
    package var isOfRegions: Bool {
        switch self {
        case .node(let mutation): mutation.isOfRegions
        case .hostOfCluster(let bug): HostBug.ofRegions.contains(bug)
        case .shortcut, .index: true
        case .raft, .planner, .host: false
        }
    }

    /// Whether the bug needs a replica to move.
    package var isOfPlacement: Bool {
        switch self {
        case .hostOfCluster(let bug): HostBug.ofPlacement.contains(bug)
        case .node(let mutation): mutation.isOfPlacement
        case .planner: true
        case .raft, .host, .shortcut, .index: false
        }
    }

    /// Whether only a watch shows the bug.
    package var isOfWatches: Bool {
        switch self {
        case .node(let mutation): mutation.isOfWatches
        case .hostOfCluster(let bug): bug == .recoveryKeepsHistory
        case .shortcut(let bug): bug == .groupNamesFirstMember
        case .raft, .planner, .host, .index: false
        }
    }

    /// Whether only a backup or its restore shows the bug.
    package var isOfBackups: Bool {
        if case .node(let mutation) = self { mutation.isOfRestores } else { false }
    }

    /// Whether only a versioned read on a replica shows the bug.
    package var isOfReplicaReads: Bool {
        if case .node(let mutation) = self { mutation.isOfReplicaReads } else { false }
    }

    /// Whether the bug needs open transactions.
    package var isOfOpen: Bool {
        self == .shortcut(.commitWaitHasNoEnd) || self == .shortcut(.batchPassesStoppedWrite)
            || Mutation.ofOpenTransactions.contains { self == .node($0) }
    }

    /// Whether a world that shows the bug takes many times as long as others.
    package var hasSlowWorlds: Bool {
        isOfPlacement || isOfWatches || isOfBackups || isOfTokens || isOfReplicaReads || isOfOpen
            || isOfIndexes || isOfSignIn || isOfToldVersions
    }

    /// The scenario files that may find the bug.
    package var scenarioNames: [String] {
        if steadyLoad == .sharedRates { return ["sharing"] }
        if case .shortcut = self, !isOfOpen { return ["syncs", "distance", "names"] }
        if isOfIndexes { return ["indexes"] }
        if isOfTokens { return ["tokens"] }
        if isOfSignIn { return ["sign-in"] }
        if isOfQuotas { return ["quotas"] }
        if isOfOpen { return ["open"] }
        if isOfMerges { return ["merges"] }
        if isOfBackups { return ["backups"] }
        if isOfReplicaReads { return ["followers"] }
        return isOfWatches ? ["watches"] : isOfPlacement ? ["placement"] : Scenario.names
    }

    private var needsTwoPhases: Bool {
        if case .node(let mutation) = self { mutation.needsTwoPhases } else { false }
    }

    /// The load under which the bug shows in a steady world; nil for a bug of ordinary worlds.
    var steadyLoad: SteadyLoad? {
        switch self {
        case .node(.holdsAreExtended), .node(.firstCleanupIsLate): .pastReads
        case .node(.outcomesAgeByOwnClock), .node(.outcomeRoundsStartAnew): .payments
        case .node(.expiryRecordIsConflict): .leases
        case .host(.longReadsTakeAllThreads), .node(.prewritesWaitForAll): .reports
        case .node(.finishIsDiscarded): .purges
        case .node(.entriesAreUnbounded): .touches
        case .node(.expiriesRestartForever): .expiringPurges
        case .node(.waitersReserveNothing): .contention
        case .shortcut(.writerPassesSecondReader), .shortcut(.readersStarveWriter): .sharedRates
        case .node(.inlineWorkIsUnbounded): .folders
        case .node(.readsHaveUnknownOutcome): .anyRequests
        default: nil
        }
    }

    /// Simulations run longer if they need elections or expiry. Most clusters have three or five
    /// nodes.
    package func options(seed: UInt64) -> WorldOptions {
        guard !isOfIndexes else { return optionsOfIndexes(seed: seed) }
        guard !isOfMerges else { return optionsOfMerges(seed: seed) }
        guard !isOfToldVersions else { return optionsOfToldVersions(seed: seed) }
        guard !isOfWatches, !isOfBackups, !isOfReplicaReads, !isOfOpen else {
            return optionsOfServices(seed: seed)
        }
        var (isOfExpiry, isOfVersions) = (false, false)
        if case .node(let mutation) = self {
            isOfExpiry = mutation.isOfExpiry
            isOfVersions = mutation.isOfVersions
        }
        if case .shortcut = self { isOfVersions = true }
        if case .host(let bug) = self { isOfVersions = HostBug.ofRecords.contains(bug) }
        let seconds: Int64 = isOfCluster ? 4 : isOfExpiry || needsTwoPhases ? 3 : 1
        var options = WorldOptions(seed: seed, duration: .seconds(seconds))
        // Enough clients for frequent conflicts.
        if isOfVersions { options.versionedClients = 12 }
        if self == .shortcut(.repetitionMeetsHolder) { options.openClients = 6 }
        // Stopped coordinators would only delay the search for other bugs.
        if !needsTwoPhases { options.keysPerPart = Limits.keysPerPart }
        options.splits = isOfRegions ? SplitShape.countMax : 0
        options.versionedSplits = isOfVersions ? SplitShape.countMax : 0
        if isOfCluster { options.nodes = [3, 5, 3, 5, 2, 3, 2, 4][Int(seed % 8)] }
        if isOfPlacement {
            (options.hasPlacement, options.nodes) = (true, 4 + Int(seed % 3))
            // Timestamps of several regions meet in one gateway only under an undisturbed load.
            options.isCalm = isOfVersions ? true : nil
            options.splits = isOfVersions ? SplitShape.countMax : nil
        }
        if let steadyLoad {
            (options.isSteady, options.load) = (true, steadyLoad)
            options.nodes = isOfCluster ? 3 : 1
        }
        switchOn(in: &options)
        return options
    }

    /// Every fourth world has one node.
    private func optionsOfServices(seed: UInt64) -> WorldOptions {
        var options = WorldOptions(seed: seed, duration: .seconds(3))
        options.nodes = seed.isMultiple(of: 4) ? 1 : 3
        (options.watchers, options.versionedClients) = (isOfWatches ? 6 : 0, 6)
        options.takesBackups = isOfBackups
        options.readsReplicas = isOfReplicaReads
        if isOfOpen { (options.openClients, options.versionedClients) = (6, 2) }
        (options.splits, options.versionedSplits) = (SplitShape.countMax, SplitShape.countMax)
        switchOn(in: &options)
        return options
    }

    package func switchOn(in options: inout WorldOptions) {
        switch self {
        case .node(let mutation):
            #if MARTLET_MUTATIONS
                options.mutations = Mutations(mutation)
            #else
                invariant(false, "\(mutation) is not in this build")
            #endif
        case .raft(let mutation):
            #if MARTLET_MUTATIONS
                options.raftMutations = RaftMutations(mutation)
            #else
                invariant(false, "\(mutation) is not in this build")
            #endif
        case .shortcut(let bug):
            #if MARTLET_MUTATIONS
                options.mutations.shortcut = bug
            #else
                invariant(false, "\(bug) is not in this build")
            #endif
        case .index(let bug):
            #if MARTLET_MUTATIONS
                options.mutations.index = bug
            #else
                invariant(false, "\(bug) is not in this build")
            #endif
        case .planner(let mutation):
            #if MARTLET_MUTATIONS
                options.plannerMutations = PlacementMutations(mutation)
            #else
                invariant(false, "\(mutation) is not in this build")
            #endif
        case .host(let bug), .hostOfCluster(let bug): options.hostBug = bug
        }
    }
}

/// The result of one seed with a known bug.
package struct Trial: Sendable {
    package var seed: UInt64
    /// The checkers that reported a violation.
    package var checkers: Set<CheckerName> = []
    /// The run ended in a broken invariant. This alone does not count as detection.
    package var isTrapped = false

    package init(seed: UInt64) { self.seed = seed }

    /// How many generated scenarios each seed runs for a bug that needs several nodes.
    private static let scenarios: UInt64 = 8

    /// - Parameter sink: receives each violation immediately, in case the run ends in a trap.
    package static func run(
        _ bug: KnownBug, seed: UInt64, sink: ((CheckerName) -> Void)? = nil
    ) -> Trial {
        var trial = Trial(seed: seed)
        if let scenario = bug.generatedScenario(seed: seed) {
            trial.checkers = Scenario.play(scenario, bug: bug, sink: sink).checkers
            return trial
        }
        if bug.isOfCluster, bug.steadyLoad == nil, !bug.hasSlowWorlds {
            for number in seed * scenarios..<(seed + 1) * scenarios where trial.checkers.isEmpty {
                let scenario =
                    bug.isOfRegions
                    ? GeneratedSplits.text(seed: number) : GeneratedScenario.text(seed: number)
                trial.checkers = Scenario.play(scenario, bug: bug, sink: sink).checkers
            }
            guard trial.checkers.isEmpty else { return trial }
        }
        let report = Report.runOnce(bug.options(seed: seed), sink: sink)
        trial.checkers = Set(report.violations.map(\.checker))
        for checker in trial.checkers { sink?(checker) }
        return trial
    }
}

package struct BugSearch: Sendable {
    package var bug: KnownBug
    /// For each detection, the number of seeds since the previous one.
    package private(set) var seedsToKill: [UInt64] = []
    /// Worlds tried in all.
    package private(set) var seedsTried: UInt64 = 0
    /// For each checker, the number of runs in which it reported a violation.
    package private(set) var checkers: [CheckerName: Int] = [:]
    /// Worlds that ended in a broken invariant before any checker reported a violation.
    package private(set) var trapped = 0
    private var lastKill: UInt64 = 0

    /// The fixed test that detected a bug which no seed did: `Overload`, `CrashSweep` or a
    /// scenario.
    package private(set) var script: String?

    package var isScripted: Bool { script != nil }
    package var isKilled: Bool { !seedsToKill.isEmpty || isScripted }

    package init(of bug: KnownBug) { self.bug = bug }

    package mutating func add(_ trial: Trial) {
        seedsTried = trial.seed
        if trial.isTrapped, trial.checkers.isEmpty { trapped += 1 }
        guard !trial.checkers.isEmpty else { return }
        seedsToKill.append(trial.seed - lastKill)
        lastKill = trial.seed
        for checker in trial.checkers { checkers[checker, default: 0] += 1 }
    }

    /// Records the result of a fixed test, if the bug is still undetected.
    package mutating func add(script: String, _ found: Set<CheckerName>) {
        guard seedsToKill.isEmpty, self.script == nil, !found.isEmpty else { return }
        self.script = script
        for checker in found { checkers[checker] = 1 }
    }

    /// Runs the fixed tests for a single-node bug that no seed detected.
    package mutating func tryScripts() {
        guard seedsToKill.isEmpty, !bug.isOfCluster else { return }
        var options = Overload.options
        bug.switchOn(in: &options)
        add(script: "overload", Set(Report.run(options).violations.map(\.checker)))
        guard !isScripted else { return }
        let reports = CrashSweep.run(seed: 1, bug: bug).bad
        add(script: "crash sweep", Set(reports.flatMap(\.violations).map(\.checker)))
    }

    // MARK: The table

    private static let columns = (name: 34, number: 8)

    package static var header: String {
        padded("bug", columns.name) + right("row") + right("median") + right("p95") + right("kills")
            + "  found by (worlds)"
    }

    package var row: String {
        let row = bug.row.map(String.init) ?? "-"
        let name =
            BugSearch.padded(bug.description, BugSearch.columns.name) + BugSearch.right(row)
        guard isKilled else {
            return name + "  SURVIVED \(seedsTried) worlds, \(trapped) of them trapped"
        }
        let found = CheckerName.allCases.compactMap { name in
            checkers[name].map { (name: name, count: $0) }
        }
        let names = found.sorted { $0.count > $1.count }.map { "\($0.name) \($0.count)" }
            .joined(separator: ", ")
        if let script {
            return name + BugSearch.right("-") + BugSearch.right("-") + BugSearch.right("0") + "  "
                + names + " (\(script))"
        }
        let sorted = seedsToKill.sorted()
        // Nearest rank.
        let median = sorted[(sorted.count - 1) / 2]
        let p95 = sorted[(sorted.count * 95 + 99) / 100 - 1]
        return name + BugSearch.right("\(median)") + BugSearch.right("\(p95)")
            + BugSearch.right("\(seedsToKill.count)") + "  " + names
    }

    private static func padded(_ text: String, _ width: Int) -> String {
        text + String(repeating: " ", count: max(1, width - text.count))
    }

    private static func right(_ text: String) -> String {
        String(repeating: " ", count: max(1, columns.number - text.count)) + text
    }
}
