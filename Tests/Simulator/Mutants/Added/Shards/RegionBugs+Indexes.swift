/// The known bugs of sections and probes. Each bug of a probe hides one kind of row from
/// `Probe.judge`, or narrows the claims.
internal import Base
internal import Commands
internal import Messages
internal import QueryEngine
internal import Replication
internal import Storage
internal import Transactions

extension RegionBugs {
    static func inject(in step: inout SectionStep) {
        guard Bug.isOn(.builderSkipsOldVersions), !step.freesSpace else { return }
        let (batch, section) = (step.batch, step.before)
        var newest: [Key: Timestamp] = [:]
        let kept = batch.arena.withUnsafeBytes { bytes in
            batch.operations.filter { put in
                let key = UnsafeRawBufferPointer(rebasing: bytes[put.key])
                let record = UnsafeRawBufferPointer(rebasing: bytes[put.value])
                let found = Result { try section.entry(key, record) }
                guard case .success(let entry) = found else { return true }
                newest[entry.row] = newest[entry.row] ?? entry.version
                return newest[entry.row] == entry.version
            }
        }
        step.batch = WriteBatch(operations: kept, arena: batch.arena)
    }

    static func inject(inPrepared sections: inout IndexSections) {
        guard Bug.isOn(.splitSkipsSections) else { return }
        for place in sections.all.indices where sections.all[place].keys.start == sections.border {
            sections.all[place].backlog = nil
        }
    }

    static func inject(in found: inout ProbeReport, of probe: Probe, among locks: LockTable) {
        func isOwn(_ rival: ProbeReport.Rival) -> Bool {
            locks.writer(of: rival.row)?.start == probe.start
        }
        if Bug.isOn(.probeMissesClaims) {
            found.rivals.removeAll { !$0.holds && $0.willHold == true && !isOwn($0) }
        }
        if Bug.isOn(.probeTrustsPendingDelete) {
            found.rivals.removeAll { $0.willHold == false }
        }
        if Bug.isOn(.probeIgnoresOwnIntents) {
            found.rivals.removeAll { !$0.holds && isOwn($0) }
        }
        if Bug.isOn(.probePassesTouch) {
            found.rivals.removeAll { !$0.holds && $0.willHold == nil }
        }
    }
}

extension Region {
    mutating func injectBug(inSectionsOf time: inout ReadTime, on shard: inout ShardState) {
        if Bug.isOn(.sectionsAreAheadOfView) {
            var built = sections
            for place in built.all.indices { built.all[place].backlog = nil }
            time.sections = KnownSections(built, record: sections.encoded)
        }
        guard Bug.isOn(.oddEntryKeepsMark), let runs = shard.view().deletedRuns
        else { return }
        for odd in sections.all.map({ $0.entries(cells: IndexSection.oddCells) }) {
            let mark = DeletedRun(start: odd.start, end: odd.end ?? odd.start, version: 0)
            runs.shared.use { $0.report(mark, in: runs.state) }
        }
    }

    func injectBug(inClaimsOf outcome: inout StepOutcome, on shard: borrowing ShardState) {
        let staysHere = Bug.isOn(.claimStaysInRegion)
        guard staysHere || Bug.isOn(.revivedRowMakesNoClaim),
            case .prepared(var part) = outcome
        else { return }
        let view = shard.engine.latest
        for (place, claims) in part.claims.enumerated() {
            let section = leader?.sections.enforcing.first { $0.definition.id == claims.index }
            guard let section else { continue }
            if !staysHere {
                part.claims[place].all.removeAll { section.definition.hasColumns(of: $0, in: view) }
            } else if section.definition.columns.isPerFolder {
                part.claims[place].keys = claims.keys.intersection(section.keys)
            }
        }
        part.claims.removeAll { $0.all.isEmpty }
        outcome = .prepared(part)
    }
}

extension IndexDefinition {
    /// Whether the stored row would have the claimed cells, if the index had no conditions.
    fileprivate func hasColumns(of claim: Claim, in view: any EngineView) -> Bool {
        let committed = Timestamp(rawValue: Timestamp.newest.rawValue - 1)
        let reader = VersionReader(view, at: committed, wall: Timestamp.zero.wall, tier: .disk)
        let hasCells = Result {
            guard case .found(let row) = try reader.get(claim.row) else { return false }
            let whole = try IndexDefinition(
                name: name, prefix: prefix, columns: columns.declared,
                isPerFolder: columns.isPerFolder)
            return whole.uniqueCells(of: row.value, at: claim.row) == claim.cells
        }
        if case .success(true) = hasCells { return !columns.conditions.isEmpty }
        return false
    }
}
