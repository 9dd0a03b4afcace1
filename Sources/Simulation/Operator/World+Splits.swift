/// Splits regions, and injects the faults that concern a single region.
///
/// Splits do not wait for each other or for membership changes. They have their own random stream,
/// so this file does not affect the trace of a world without splits.
internal import Base
internal import Node
internal import Raft
internal import Replication
internal import Storage

struct SplitShape: Sendable {
    /// Each region adds its own heartbeats and elections to the cost of a run.
    static let countMax = 5

    /// The raw keys and the versioned keys at which regions split.
    var keys: [Key] = []
    var versionedKeys: [Key] = []
    /// The mean pause between two requests of the operator.
    var everyMilliseconds: UInt64 = 5
    /// Probability, in tenths, of a targeted fault on a node that proposes or applies a split.
    var targetedFaultsOfTen: UInt64 = 0
    /// Whether single regions are cut off, and their leaders transferred.
    var hasRegionFaults = false
    /// nil disables the balancing of leaders.
    var leaderTenure: Duration?
    /// A member that begins with a program from before regions.
    var outdatedNode: Int?

    init() {}

    var borders: [Key] {
        versionedKeys.map(KeySpace.versioned.border) + keys.map(KeySpace.raw.border)
    }

    /// Replaces all but one of the raw keys, by default in half of the worlds that split.
    mutating func drawVersionedKeys(count: Int?, from generator: inout SeededGenerator) {
        guard !keys.isEmpty, count.map({ $0 > 0 }) ?? generator.chance(1, in: 2) else { return }
        // Borders inside of each workload, and between two of them.
        let possible = [
            "bank/account/2", "bank/line/", "list/1", "seat/1", "v/1", "v/1/", "v/3", "v/4", "w",
        ]
        versionedKeys = possible.shuffled(using: &generator).prefix(count ?? keys.count).map {
            Key(utf8: $0)
        }
        keys = [keys[0]]
    }

    init(for shape: Shape, count: Int?, from generator: inout SeededGenerator) {
        let drawn =
            generator.chance(1, in: 2) ? Int.random(in: 1...Self.countMax, using: &generator) : 0
        // Borders at a key in use and directly after it, and the least and a very high border.
        let used: [Key] = SimKeys.all.prefix(shape.keys) + [SimKeys.counter]
        let extremes = [Key([0]), Key([0xFF, 0xFF])]
        let possible = Set(used + used.map(\.successor) + extremes).sorted()
        keys = Array(possible.shuffled(using: &generator).prefix(count ?? drawn))
        guard !keys.isEmpty else { return }
        let pauses: ClosedRange<UInt64> = generator.chance(1, in: 4) ? 5...30 : 50...400
        everyMilliseconds = UInt64.random(in: pauses, using: &generator)
        if generator.chance(1, in: 2) { targetedFaultsOfTen = 1 + generator.next() % 4 }
        guard shape.nodes + shape.spares > 1 else { return }
        hasRegionFaults = generator.chance(2, in: 3)
        if generator.chance(1, in: 2) { leaderTenure = .milliseconds(shape.electionMilliseconds) }
        if shape.nodes > 1, generator.chance(1, in: 8) { outdatedNode = shape.nodes - 1 }
    }
}

struct SimSplits {
    var generator: SeededGenerator
    /// True from the first request for a split.
    var hasBegun = false
    /// Whether a follower has received a split since a scenario began to wait for that.
    var hasReachedFollower = false
    /// The splits and transfers whose result is outstanding.
    var asked: [SimOperator.Asked] = []
    /// The replicas that can neither send nor receive, while other regions of their node can.
    var cuts: [(group: GroupID, node: Int, until: Instant)] = []
}

extension World {
    func beginSplits() {
        if let id = shape.splits.outdatedNode {
            nodes[id].level = ProgramLevel(ProgramLevel.regions.number - 1)
        }
        if !shape.splits.keys.isEmpty { scheduleRegionChange() }
    }

    private func scheduleRegionChange() {
        events.schedule(
            .regionsChange,
            after: splits.generator.next() % (shape.splits.everyMilliseconds * 2_000_000))
    }

    private func isBorder(_ border: Key) -> Bool {
        regions.current.contains { $0.range.start == border }
    }

    /// A fixed workload repeats its splits until all have succeeded.
    var areSplitsDone: Bool {
        splits.asked.isEmpty && (options.script == nil || shape.splits.borders.allSatisfy(isBorder))
    }

    func changeRegions() {
        let wanted = shape.splits.borders.filter { !isBorder($0) }
        guard options.script == nil ? events.now < healsAt : !wanted.isEmpty else { return }
        scheduleRegionChange()
        if let old = nodes.first(where: { $0.level < .current }), splits.hasBegun,
            splits.generator.chance(1, in: 4)
        {
            upgrade(old)
        }
        for key in wanted.prefix(splits.generator.chance(1, in: 4) ? 2 : 1) { split(border: key) }
        // On average there is at most one such fault in each election timeout.
        guard shape.splits.hasRegionFaults, groups.count > 1,
            splits.generator.chance(
                shape.splits.everyMilliseconds, in: UInt64(shape.electionMilliseconds)),
            let group = groups.randomElement(using: &splits.generator)?.id,
            let node = nodes.randomElement(using: &splits.generator)
        else { return }
        if splits.generator.chance(1, in: 2) {
            cut(group, at: node, for: splits.generator.next() % (4 * electionNanoseconds))
        } else {
            ask(.transfer(to: node.store), in: group)
        }
    }

    // MARK: Requests

    func split(border: Key) {
        let group = group(withStored: border).id
        // An older program has no such request.
        guard leader(of: group)?.level == .current else { return }
        if !splits.hasBegun {
            splits.hasBegun = true
            announceLevels()
        }
        ask(.split(border: border), in: group)
    }

    func ask(_ change: GroupChange, in group: GroupID) {
        guard let node = leader(of: group) else { return }
        let id = operation.newID()
        splits.asked.append(
            SimOperator.Asked(id: id, change: change, node: node.id, at: events.now))
        note(-1, .named("operator"), "asks node \(node.id): \(change)" + group.suffix)
        arrives(node.place(0), .shard, .change(group, id, change, nil))
    }

    func regionChanged(_ id: GroupChangeID, _ result: GroupChangeResult) {
        guard let place = splits.asked.firstIndex(where: { $0.id == id }),
            case .split(let border) = splits.asked.remove(at: place).change
        else { return }
        let key = KeySpace.position(of: border).key
        record("operator: split at \(key.shown): \(result)")
        if result == .done, !isBorder(border) {
            violate(.answers, "the split at \(key.shown) is reported as done before it is applied")
        }
    }

    // MARK: Program levels

    /// Tells every shard the levels of the running nodes, as their greetings would.
    func announceLevels() {
        guard splits.hasBegun else { return }
        var levels = ClusterLevel()
        for node in nodes where node.isUp {
            levels[node.store] = rules.announcedLevel(of: node)
        }
        for node in nodes { arrives(node.place(0), .shard, .levels(levels)) }
    }

    func upgrade(_ node: SimNode) {
        crash(node, downNanoseconds: electionNanoseconds / 10)
        node.level = .current
    }

    // MARK: Faults

    func scheduleSplitFault(_ node: SimNode) {
        guard splits.generator.chance(shape.splits.targetedFaultsOfTen, in: 10) else { return }
        let isRestart = nodes.count == 1 || splits.generator.chance(1, in: 2)
        let span = 2_000 * (shape.networkMicroseconds + shape.syncMicroseconds)
        events.schedule(
            .targetedFault(
                node: node.id, incarnation: node.incarnation,
                among: isRestart ? TargetedFault.writing : TargetedFault.usual),
            after: splits.generator.next() % span)
    }

    func cut(_ group: GroupID, at node: SimNode, for nanoseconds: UInt64) {
        note(node.id, .named("network"), "cuts off region \(group)")
        splits.cuts.append((group, node.id, events.now + .nanoseconds(nanoseconds)))
    }

    /// Whether the messages and snapshots of this group pass a link that works.
    func passes(_ group: GroupID, _ link: Link) -> Bool {
        guard rules.receives(group, on: nodes[link.to]) else { return false }
        return !splits.cuts.contains {
            $0.group == group && events.now < $0.until
                && ($0.node == link.from || $0.node == link.to)
        }
    }
}
