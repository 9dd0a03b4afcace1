/// Feeds the checkers of indexes, and demands after all faults that their work ends.
internal import Base
internal import Commands
internal import Node
internal import Raft
internal import Replication
internal import Storage
internal import Transactions

extension World {
    private static let lastQueryCount = 8
    /// The time within which the work on indexes must end. It allows for a step whose reply was
    /// dropped, and for builds of one version per step.
    private static let settlingTime = Duration.seconds(60)

    /// Sees every committed entry once, when the first node has applied it.
    func noteSections(in batch: WriteBatch, of group: GroupID, on node: SimNode) {
        guard !indexes.history.indexes.isEmpty else { return }
        countDisturbances()
        do throws(StorageError) {
            let found = try sections.apply(batch, of: group, among: regions.current)
            report(Violation(.indexSections, found))
        } catch {
            violate(.indexSections, "an entry of region \(group) cannot be read: \(error)")
        }
        if sections.takeTurn(of: group, at: events.now) { checkSections(of: group, on: node) }
    }

    private func countDisturbances() {
        indexes.history.countGrowth(of: "crashes", to: tally.crashes)
        indexes.history.countGrowth(of: "merges", to: tally.changes["merged"] ?? 0)
        indexes.history.countGrowth(of: "moves", to: tally.changes["promoted"] ?? 0)
        let restores = backups.restores.count { $0.version != nil }
        indexes.history.countGrowth(of: "restores", to: restores)
    }

    private func checkSections(of group: GroupID, on node: SimNode) {
        guard violations.isEmpty else { return }
        do throws(StorageError) {
            let view = node.disk.engine.latest
            guard let region = try RegionDescriptor.stored(of: group, in: view) else { return }
            let stored = try IndexSections.stored(of: group.records, in: view)
            let found = try SectionContents.fault(of: stored, in: region.versionedRange, view)
            report(Violation(.indexSections, found.map { "node \(node.id), \(group): \($0)" }))
            for section in stored.all where section.isComplete {
                indexes.history.count("sections compared")
            }
        } catch {
            violate(.indexSections, "node \(node.id) cannot read region \(group): \(error)")
        }
    }

    // MARK: The end

    /// Completes every declaration and removal that was begun, and uses the indexes once more.
    func finishIndexes() {
        guard !indexes.clients.isEmpty else { return }
        awaitIndexClients()
        let lives = indexes.history.indexes
        for (place, life) in lives.enumerated()
        where !lives[(place + 1)...].contains(where: { $0.index.name == life.index.name }) {
            let step: CatalogJob.Step = life.removedAfter == nil ? .declare : .remove
            submit(CatalogJob(step, ofIndex: place, in: &indexes.history))
        }
        awaitIndexClients()
        settle { unfinishedSection }
        if liveIndexes.contains(where: \.isUnique), violations.isEmpty {
            let limit = Limits.commitStepTimeout * 2 + .seconds(5)
            race(of: shape.indexes.rivalCount, for: "last", within: limit)
        }
        for _ in 0..<Self.lastQueryCount {
            submit(indexes.workload.drawQuery(after: indexes.history))
        }
        awaitIndexClients()
        // A transaction whose first response was lost stays open for a second.
        if shape.indexes.hasOpenWrites { advance(Duration.milliseconds(1_250).wholeNanoseconds) }
    }

    private var liveIndexes: [SimIndex] {
        indexes.history.indexes.filter { $0.removedAfter == nil }.map(\.index)
    }

    /// Exactly one writer wins. `UniqueRows` would report a second one, or a needless refusal.
    func race(of count: Int, for mail: String, within limit: Duration) {
        for rival in 0..<count {
            let row = indexes.workload.row(.put, "x/b\(rival + 1)", ["city": "a"], mail: mail)
            submit(WriteJob(.transaction, [row], after: indexes.history.told))
            indexes.clients[indexes.clients.count - 1].isRecorded = false
        }
        let start = events.now
        awaitIndexClients()
        let outcomes = indexes.history.writes.suffix(count).map(\.outcome)
        let winners = outcomes.count { if case .committed = $0 { true } else { false } }
        let losers = outcomes.count { if case .duplicate = $0 { true } else { false } }
        let result = "\(count) rivals: \(winners) written, \(losers) unique_violation"
        record(result)
        if winners > 0 { indexes.history.count("races won") }
        if events.now.since(start) > limit || outcomes.allSatisfy({ $0 == .refused }) {
            violate(.progress, "\(result), after \(events.now.since(start))")
        }
    }

    private func awaitIndexClients() {
        settle {
            indexes.clients.compactMap(\.job).first.map { "\($0.request.shown) does not end" }
        }
    }

    private func settle(until unfinished: () -> String?) {
        let end = events.now + Self.settlingTime
        while violations.isEmpty, let work = unfinished() {
            guard events.now < end else {
                return violate(.liveness, "\(work); \(unfinishedSection ?? unfinishedWork)")
            }
            advance(20_000_000)
        }
    }

    /// nil if each region has one finished section of each index with its keys, and no other.
    var unfinishedSection: String? {
        for region in regions.current {
            guard let stored = storedSections(of: region.route.region) else {
                return "\(region.shown) has no leader"
            }
            let wanted = liveIndexes.filter { $0.keys.overlaps(region.versionedRange) }
            let isDone = wanted.allSatisfy { index in
                stored.all.contains {
                    $0.definition.name == index.name && !$0.hasWork
                        && $0.keys == index.keys.intersection(region.versionedRange)
                        && ($0.stage == .enforced || !index.isUnique)
                }
            }
            if !isDone || stored.all.count != wanted.count || stored.border != nil {
                return "\(region.shown) has \(stored.shown) for \(wanted.map(\.name))"
            }
        }
        return nil
    }

    /// Returns the sections of a region as its leader has stored them.
    func storedSections(of group: GroupID) -> IndexSections? {
        guard let node = leader(of: group) else { return nil }
        do throws(StorageError) {
            return try IndexSections.stored(of: group.records, in: node.disk.engine.latest)
        } catch {
            violate(.indexSections, "node \(node.id) cannot read region \(group): \(error)")
            return nil
        }
    }

    /// `ReplicasEqual` has compared the followers with their leaders.
    func checkIndexes() {
        guard !indexes.clients.isEmpty else { return }
        for group in regions.current.map(\.route.region) {
            if let node = leader(of: group) { checkSections(of: group, on: node) }
        }
        let rows = RowReplay(versions.changes)
        report(QueryResults(rows: rows).violations(in: indexes.history.queries))
        report(UniqueRows(rows: rows, history: indexes.history).violations())
        report(MatchingWrites(versions.changes, rows: rows).violations(in: indexes.history.matches))
    }
}
