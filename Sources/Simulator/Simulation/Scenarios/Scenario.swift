/// A scenario controls a simulated cluster with one command per line. Each command is followed by
/// its observable results: leader changes, responses and membership changes.
///
///     cluster 3 spare 1      stores 1 to 3 begin, 4 is empty; `set NAME N` before it
///     lead 2                 leadership is handed on until store 2 has it
///     await leader 2 3       until one of those serves; without numbers: any
///     await candidate        until a node requests votes
///     await answers          until every client has been answered
///     run 500 / run 80us     advances the time
///     write a=1 at 2         a client asks node 2, as HTTP; also create (if absent), replace (if
///                            present), `swap a 1 2`, erase, read, and `scan at 2`;
///                            `write a=1 for 30 at 2` expires after 30 seconds
///     txn if a=1 then b=2 at 2    a transaction of the versioned space (`VersionedWords`)
///     keep V                 V is the last version that a client was told; `keep V 9`: 9 ms later
///     past V get a at 2      reads at that version; `ahead 500 get a at 2`: at one that is so many
///                            milliseconds ahead of it
///     commit V a=1 at 2      an optimistic transaction that has read at version V
///     outcome K at 2         asks for the outcome of the request that ended with `as K`
///     await step commit 0    until a coordinator sends `timestamp`, or `prewrite`, `commit` or
///                            `rollback` for a part (0 is the primary; `set part-keys 1`). After
///                            `crash` a forwarded step is lost, and after `pause` it arrives.
///                            A resolver sends `status`, and `check` for a part.
///     locks                  how many parts are locked
///     snapshots              how many were installed since the last `snapshots`
///     costs                  the work since the last `costs`; `costs begin` only forgets it
///     versions               how many versions of each key the log has left
///     partition 1 | 2 3      nothing passes from one side to another
///     cut 1 > 2 / cut 1 2    nothing passes that way, or between them; `heal` ends all cuts
///     hold 1 > 2 / hold 1 2  Raft messages on that link wait until `heal` or `partition`
///     crash 1 / start 1      power loss (also `crash leader`), and restart
///     pause 1 / resume 1     stops and resumes its cores
///     wipe 1                 it loses its disk and is another store from then on
///     slow 1 700             each sync of its log takes so long; `slow 1 0`: as before
///     lag 1 700              the same for each write of its data
///     linger 1 60            the turns of its cores do not end for so long
///     fill 1 / clear 1       its disk has room for deletes only, and has room again
///     clock 1 -700           its wall clock is set back, or ahead, by so much
///     add 4 at 1 / remove 2 at 1 / transfer 3 at 1       operator requests
///     flush 1                its data is on disk, and its log may be cut
///     cancel 1               an operator cancels all running requests of that node
///     token grant a at 1     see `World+Tokens`
///     jwt issue a 5          see `World+SignIn`
///     quota set a 10 at 1    see `World+QuotaScenario`
///     health 1               what that node says about the failures that are tolerated
///     expect written         a violation unless the last line of the output ends with these words
///     status                 a line for each node
///
/// `World+RegionScenario`, `World+PlacementScenario`, `World+WatchScenario`, `World+OpenScenario`,
/// `World+BackupScenario`, `World+IndexScenario` and `World+Distances` have further commands.
///
/// At the end of a scenario all faults heal, the members must converge, and all checkers run.
/// Scenarios use the same `World` as seeds, without random faults. Nodes are numbered from 1.
internal import Base
internal import Node
internal import Placement
internal import Raft
internal import Storage
internal import Transactions

package struct Scenario {
    private var shape = Shape()
    private var seed: UInt64 = 1
    private var world: World?
    private var lines: [String] = []
    private var trace: ((String) -> Void)?
    private var clearCrash: ClearCrash?
    private let sink: ((CheckerName) -> Void)?
    /// The checkers that reported a violation.
    package private(set) var checkers: Set<CheckerName> = []

    private init(sink: ((CheckerName) -> Void)?) {
        self.sink = sink
        shape.clients = 0
        shape.flushMilliseconds = 0
        shape.duration = .seconds(3_600)
        shape.electionMilliseconds = 300
    }

    /// The scenario files of each folder. No two files have the same name.
    private static let folders: KeyValuePairs<String, [String]> = [
        "consensus": [
            "elections", "replication", "snapshots", "membership", "reads", "partitions", "disks",
            "clocks",
        ],
        "transactions": [
            "transactions", "versions", "isolation", "idempotency", "open", "sharing", "syncs",
            "conditions",
        ],
        "commits": ["commits", "costs", "shortcuts", "names", "distributed", "async"],
        "regions": ["regions", "placement", "merges", "followers", "distance", "zones"],
        "services": ["watches", "backups", "indexes"],
        "access": ["tokens", "sign-in", "quotas"],
    ]

    /// The names of the scenario files.
    package static let names = folders.flatMap { $0.value }

    /// The path of a file within the directory of the scenarios.
    package static func path(of name: String) -> String {
        guard let folder = folders.first(where: { $0.value.contains(name) }) else {
            fatalError("add the scenario file \(name) to Scenario.folders")
        }
        return "\(folder.key)/\(name).txt"
    }

    /// Splits a file at empty lines. Each scenario has its own cluster.
    package static func split(file text: String) -> [String] {
        var scenarios: [String] = [""]
        for line in text.split(separator: "\n", omittingEmptySubsequences: false) {
            if line.isEmpty {
                if scenarios.last != "" { scenarios.append("") }
            } else {
                scenarios[scenarios.count - 1] += line + "\n"
            }
        }
        return scenarios.filter { !$0.isEmpty }
    }

    /// Runs a scenario and returns its commands, each followed by its output.
    /// - Parameter sink: receives each violation immediately, in case the run ends in a trap.
    package static func play(
        _ text: String, trace: ((String) -> Void)? = nil,
        sink: ((CheckerName) -> Void)? = nil
    ) -> (text: String, checkers: Set<CheckerName>) {
        var scenario = Scenario(sink: sink)
        scenario.trace = trace
        scenario.play(text)
        return (scenario.lines.joined(separator: "\n"), scenario.checkers)
    }

    /// Runs a scenario in which a node crashes at that step; nil if it has no cluster.
    static func report(of text: String, crash: ClearCrash?) -> Report? {
        var scenario = Scenario(sink: nil)
        scenario.clearCrash = crash
        scenario.play(text)
        return scenario.world.map { Report(of: $0) }
    }

    private mutating func play(_ text: String) {
        for line in text.split(separator: "\n") where !line.hasPrefix(" ") {
            lines.append(String(line))
            let words = line.split(separator: " ").map(String.init)
            guard !line.hasPrefix("#") else { continue }
            if !play(words[0], Array(words.dropFirst())) { lines.append("  no such command") }
            collect()
        }
        end()
    }

    // MARK: Commands

    private mutating func play(_ verb: String, _ words: [String]) -> Bool {
        switch (verb, world) {
        case ("set", nil): return set(words[0], Int(words[1]) ?? 0)
        case ("cluster", _):
            end()
            shape.nodes = Int(words[0]) ?? 1
            if words.count > 2, words[1] == "spare" { shape.spares = Int(words[2]) ?? 0 }
            begin()
            return true
        case (_, let world?):
            if let asked = ScenarioSyntax.commands(verb, words) {
                world.submit(asked.commands, at: asked.node)
                return true
            }
            if verb == "token" { return world.playTokens(words) }
            if verb == "jwt" { return world.playSignIn(words) }
            if verb == "quota" { return world.playQuotas(words) }
            if ["txn", "past", "ahead", "commit", "outcome"].contains(verb) {
                return world.submit(verb, words)
            }
            return world.playOpen(verb, words) || world.playBackups(verb, words)
                || world.playWatches(verb, words) || world.playDistances(verb, words)
                || world.playIndexes(verb, words) || world.playPlacement(verb, words)
                || world.playRegions(verb, words) || play(verb, words, in: world)
        default: return false
        }
    }

    private mutating func set(_ name: String, _ value: Int) -> Bool {
        switch name {
        case "seed": seed = UInt64(value)
        case "outdated": shape.splits.outdatedNode = value - 1
        case "unsynced-bytes": shape.unsyncedBytesLimit = value
        case "uncommitted-bytes": shape.uncommittedBytes = value
        case "cores": shape.cores = value
        case "election": shape.electionMilliseconds = Int64(value)
        case "log-bytes": shape.logBytesKept = value
        case "window-entries": shape.windowEntries = value
        case "apply": shape.applyMicroseconds = UInt64(value)
        case "targeted-faults": shape.targetedFaultsOfTen = UInt64(value)
        case "part-keys": shape.commits.keysPerPart = value
        case "bulk-keys": shape.allowBulk(keys: value)
        case "open-keys": shape.limitOpenTransactions(toKeys: value)
        case "handover-bytes": shape.open.handoverBytes = value
        case "replicas":
            shape.placement = PlacementShape()
            shape.placement?.replicas = value
        case "zones":
            shape.placement?.zones = value
            shape.distances.zoneCount = value
        case "tenure": shape.splits.leaderTenure = .milliseconds(value)
        case "replace-after": shape.placement?.replaceAfterSeconds = UInt64(value)
        case "merge-after": shape.placement?.mergeAfterSeconds = UInt64(value)
        case "outcomes-kept": shape.placement?.outcomeKept = .milliseconds(value)
        case "balance": shape.placement?.balances = value != 0
        case "history": shape.historyKept = .milliseconds(value)
        case "cleanup-pause": shape.cleanupPause = .milliseconds(value)
        case "feed-page": shape.watches.limits.pageBytes = value
        case "records-scanned": shape.watches.limits.recordsScanned = value
        case "inherited-bytes": shape.watches.limits.inheritedBytes = value
        case "index-step": shape.readerLimits.visitsPerSectionStep = value
        case "cold": shape.coldOfTen = UInt64(value)
        case "read": shape.readMicroseconds = UInt64(value)
        case "network": shape.networkMicroseconds = UInt64(value)
        default: return false
        }
        return true
    }

    private mutating func begin() {
        var options = WorldOptions(seed: seed)
        options.shape = shape
        options.script = Array(repeating: [], count: 9)
        options.failpoints = []
        options.clearCrash = clearCrash
        options.inheritedFiles = self.world?.backups.taken ?? []
        options.inheritedVersions = self.world?.versioned.named ?? [:]
        let world = World(options)
        world.recorder.begin()
        world.violationSink = sink
        world.trace.sink = trace
        world.begin()
        self.world = world
    }

    private func play(_ verb: String, _ words: [String], in world: World) -> Bool {
        let numbers = words.compactMap { Int($0) }
        var nodes = numbers.filter { (1...world.nodes.count).contains($0) }
            .map { world.nodes[$0 - 1] }
        if verb == "crash", words == ["leader"] {
            guard let leader = world.presentLeader else { return true }
            nodes = [leader]
        }
        switch verb {
        case "lead", "crash", "start", "pause", "resume", "wipe", "cancel", "flush", "fill",
            "clear",
            "health":
            guard let node = nodes.first else { return false }
            act(verb, node, in: world)
        case "add", "remove", "transfer":
            guard nodes.count == 2 else { return false }
            let store = nodes[0].store
            world.ask(
                verb == "add"
                    ? .add(store) : verb == "remove" ? .remove(store) : .transfer(to: store),
                of: nodes[1])
        case "slow", "lag":
            guard let node = nodes.first, numbers.count == 2 else { return false }
            let latency = numbers[1] == 0 ? nil : UInt64(numbers[1]) * 1_000_000
            if verb == "slow" { node.syncTakes = latency } else { node.applyTakes = latency }
        case "linger":
            guard let node = nodes.first, numbers.count == 2 else { return false }
            node.lingersUntil = world.events.now + .milliseconds(numbers[1])
        case "clock":
            guard let node = nodes.first, numbers.count == 2 else { return false }
            node.clock.jump(byMilliseconds: Int64(numbers[1]), at: world.events.now)
        case "keep":
            world.versioned.named[words[0]] =
                world.versioned.lastVersion + UInt64(numbers.first ?? 0) << 18
        case "versions": world.record(world.shownVersions)
        case "costs":
            let costs = world.recorder.costs.take()
            if words.isEmpty { world.record(costs) }
        case "snapshots": world.record("snapshots: \(exchange(&world.tally.snapshots, with: 0))")
        case "locks": world.record("locks: \(world.locks.count)")
        case "await" where words[0] == "step":
            world.waitForStep(words.dropFirst().joined(separator: " "))
        case "run": world.advance(ScenarioSyntax.nanoseconds(words[0]))
        case "await" where words[0] == "leader": world.waitForLeader(numbers.map { $0 - 1 })
        case "await" where words[0] == "candidate": world.waitForCandidate()
        case "await": world.waitFor("answers") { world.clients.areDone && world.versioned.isIdle }
        case "partition": world.partition(words)
        case "cut": world.cutLinks(words)
        case "hold": world.stallLinks(words)
        case "expect":
            let (wanted, line) = (words.joined(separator: " "), world.recorder.lastLine)
            if !line.hasSuffix(wanted) {
                world.violate(.expectation, "\(line); expected: \(wanted)")
            }
        case "heal": world.healAll()
        case "status": for node in world.nodes { world.record(ScenarioSyntax.status(node)) }
        default: return false
        }
        return true
    }

    private func act(_ verb: String, _ node: SimNode, in world: World) {
        switch verb {
        case "lead": world.makeLeader(node)
        case "crash": world.crash(node)
        case "start": world.startIfDown(node)
        case "pause": world.freeze(node, nanoseconds: 3_600_000_000_000)
        case "resume": for core in node.cores { world.resumes(node.place(core.index)) }
        case "wipe": world.wipe(node)
        case "cancel": world.cancelRequests(of: node)
        case "health":
            let health = world.surveyHealth(from: node)
            world.record("\(health.state), \(health.toleratedFailures) tolerated")
        case "fill", "clear": world.fills(node, verb == "fill")
        default: world.flushes(node, node.incarnation)
        }
    }

    // MARK: Output

    private mutating func collect() {
        guard let world else { return }
        lines += world.recorder.takeLines().map { "  " + $0 }
    }

    private mutating func end() {
        guard let world else { return }
        world.recorder.end()
        world.closeTokenCalls()
        world.closeSubjectCalls(where: \.isStreaming)
        world.finishScenario()
        world.checkIndexes()
        world.checkTokensWork()
        world.checkSignIn()
        for violation in world.violations { lines.append("  VIOLATION \(violation)") }
        checkers.formUnion(world.violations.map(\.checker))
    }
}
