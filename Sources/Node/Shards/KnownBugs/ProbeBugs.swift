/// The known bugs of probes. Each hides one kind of row from `Probe.judge`, or narrows the claims.
internal import Base
internal import KnownBugs
internal import QueryEngine
internal import Storage
internal import Transactions

extension RegionRules {
    @inline(__always)
    var hidesYoungerClaims: Bool { !mutations.has(.probeMissesClaims) }

    @inline(__always)
    func injectBug(in found: inout ProbeReport, of probe: Probe, among locks: LockTable) {
        func isOwn(_ rival: ProbeReport.Rival) -> Bool {
            locks.writer(of: rival.row)?.start == probe.start
        }
        if mutations.has(.probeMissesClaims) {
            found.rivals.removeAll { !$0.holds && $0.willHold == true && !isOwn($0) }
        }
        if mutations.has(.probeTrustsPendingDelete) {
            found.rivals.removeAll { $0.willHold == false }
        }
        if mutations.has(.probeIgnoresOwnIntents) {
            found.rivals.removeAll { !$0.holds && isOwn($0) }
        }
        if mutations.has(.probePassesTouch) {
            found.rivals.removeAll { !$0.holds && $0.willHold == nil }
        }
    }
}

extension Region {
    @inline(__always)
    func injectBug(inClaimsOf outcome: inout StepOutcome, on shard: borrowing ShardState) {
        let staysHere = rules.mutations.has(.claimStaysInRegion)
        guard staysHere || rules.mutations.has(.revivedRowMakesNoClaim),
            case .prepared(var part) = outcome
        else { return }
        let view = shard.engine.latest
        for (place, claims) in part.claims.enumerated() {
            let section = leadership?.sections.enforcing.first { $0.definition.id == claims.index }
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
