/// Shows freezes and committed merges to the observers, and does the host's work for a merge.
internal import Base
internal import Node
internal import Placement
internal import Raft
internal import RegionPlanning
internal import Replication
internal import Storage

extension World {
    /// Sees each committed freeze and thaw.
    func noteFreeze(_ region: RegionDescriptor) {
        let group = region.route.region
        regions.merged.freezes[group] = groups.lastCommitted(of: group)?.index
        tally.countChange(region.isFrozen ? "frozen" : "thawed")
        note(-1, .named("regions"), region.shown + (region.isFrozen ? " is frozen" : " is thawed"))
        if let node = leader(of: group) { targetStepOfMove(on: node) }
    }

    /// Sees each committed entry of region 1.
    func noteMerges(in batch: WriteBatch) {
        for put in batch.operations where put.kind == .put && put.family == .raw {
            guard batch.arena[put.key].starts(with: StoredMerges.allSeeds.start.bytes) else {
                continue
            }
            do throws(DecodeError) {
                noteMerge(try StoredMerges.seed(decoding: Bytes(batch.arena[put.value])))
            } catch {
                violate(.atomicity, "the seed of a merge cannot be read: \(error)")
            }
        }
    }

    private func noteMerge(_ seed: MergeSeed) {
        let (sources, group) = (seed.sources, seed.group)
        report(regions.merge(seed.parts.map(\.region), into: seed.region))
        let past = MergedRegions.Past(
            index: sources.compactMap { regions.merged.freezes[$0] }.reduce(0, max),
            expired: time.noteMerge(of: sources, into: group),
            safePoint: versions.noteMerge(of: sources, into: group))
        regions.merged.pasts[group] = past
        groups.begin(group, after: seed.start().position.index)
        members.noteMerge(of: sources, into: group, seed.membership, at: events.now)
        tally.countChange("merged")
        note(-1, .named("regions"), "\(sources) merge into \(seed.region.shown)")
        if let node = leader(of: .first) { targetStepOfMove(on: node) }
    }

    // MARK: The host

    func secure(_ frozen: [RegionDescriptor], on node: SimNode) {
        do throws(StorageError) {
            begin(.secure(try MergePart.read(frozen, in: node.disk.engine.view())), on: node)
        } catch {
            violate(.durability, "node \(node.id) cannot read its frozen regions: \(error)")
        }
    }

    func plant(_ seed: MergeSeed, inheritedBytes: Int, on node: SimNode) {
        do throws(StorageError) {
            let data = try seed.data(in: node.disk.engine.view(), inheritedBytes: inheritedBytes)
            let found = try regions.merged.check(data, of: seed.group)
            report(
                Violation(.regionCoverage, found.map { "the merged region \(seed.group) \($0)" }))
            begin(.plant(seed, data), on: node)
        } catch {
            violate(.atomicity, "the seed of region \(seed.group) cannot be read: \(error)")
        }
    }

    /// A seed overwrites no key of another replica than its sources.
    func checkPlanted(_ step: ClearStep, of seed: MergeSeed, on node: SimNode) {
        let running = node.replicas.compactMap(\.status?.region).filter {
            $0.isInitialized && (seed.hasKeys || !seed.sources.contains($0.route.region))
        }
        let found = Claims.check(deletion: step.batch, beside: running)
        report(Violation(.claims, found.map { "for region \(seed.group), node \(node.id) \($0)" }))
    }
}
