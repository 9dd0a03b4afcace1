/// Feeds the checkers of regions from the logs and from the state of the nodes.
internal import Base
internal import Node
internal import Raft
internal import Replication
internal import Storage

extension World {
    /// The descriptors that an entry writes; empty unless it is a split.
    private func descriptors(in batch: WriteBatch) -> [RegionDescriptor] {
        batch.operations.compactMap { operation in
            guard operation.family == .meta,
                batch.arena[operation.key].starts(with: RegionDescriptor.keys.start.bytes)
            else { return nil }
            do throws(DecodeError) {
                return try RegionDescriptor(decoding: Bytes(batch.arena[operation.value]))
            } catch {
                violate(.regionCoverage, "a descriptor cannot be read: \(error)")
                return nil
            }
        }
    }

    /// Sees every entry that a node submits to its log.
    func noteLogged(_ batch: WriteBatch, of group: GroupID, _ node: SimNode) {
        guard !descriptors(in: batch).isEmpty else { return }
        if node.level < .regions {
            violate(.programLevels, "node \(node.id) receives a split that its program cannot read")
        }
        if node[group].status?.role == .leader {
            scheduleSplitFault(node)
        } else {
            splits.hasReachedFollower = true
        }
    }

    /// Sees every committed entry once, in the order of its group.
    func noteRegions(in batch: WriteBatch, of group: GroupWatch) {
        guard splits.hasBegun else { return }
        do throws(DecodeError) {
            if let found = try intents.apply(batch, of: group.id) { violate(.rangeDeletes, found) }
        } catch {
            violate(.rangeDeletes, "an intent cannot be read: \(error)")
        }
        let halves = descriptors(in: batch)
        guard !halves.isEmpty else {
            if let found = regions.check(batch, of: group.id) { violate(.regionCoverage, found) }
            return
        }
        if let found = regions.split(group.id, into: halves) { violate(.regionCoverage, found) }
        for half in halves where half.route.region != group.id {
            let child = self[half.route.region]
            child.ordered = group.ordered
            child.recordedTime = group.expiredTime
            child.expiredTime = group.expiredTime
            noteSafePoint(in: batch, ofChild: child.id)
            if half.versionedRange.isEmpty, let border = half.rawRange.end {
                history.borders.append((border, events.now))
            }
        }
        faultTimes.append((.split, events.now))
        operation.count("splits")
        note(-1, .named("regions"), halves.map(\.shown).joined(separator: " and "))
    }

    func checkRanges(of node: SimNode) {
        if let found = RegionCoverage.check(store: node.replicas.compactMap(\.status?.region)) {
            violate(.regionCoverage, "node \(node.id) \(found)")
        }
    }

    /// A lease begins or grows only in a turn of its node, so a check after each turn is complete.
    func checkLeases(of node: SimNode) {
        guard node.replicas.contains(where: { $0.status?.role == .leader }) else { return }
        var leases: [(node: Int, region: RegionDescriptor)] = []
        for node in nodes {
            for replica in node.replicas where replica.status?.role == .leader {
                let now = node.clock.now(at: events.now).instant
                guard let core = node.core(of: replica.group),
                    let region = core.units.shard.leasedRegion(replica.group, at: now)
                else { continue }
                leases.append((node.id, region))
            }
        }
        guard let found = SingleServer.check(leases), violations.last?.message != found else {
            return
        }
        violate(.singleServer, found)
    }
}
