/// The state of a region for a report, fetched from the core that has its replica.
internal import Node
internal import Raft
internal import Replication

struct InspectedRegion: Sendable {
    var status: GroupStatus
    var matchIndexes: [ReplicaID: LogIndex]

    /// Visits the cores of these regions one after the other.
    /// - Parameter done: called on the hub's loop with the regions that have data, in the given
    ///   order. It is not called if the node stops first.
    static func collect(
        _ groups: [GroupID], on hub: PeerHub, done: @escaping @Sendable ([Self]) -> Void
    ) {
        let cores = hub.switchboard.all
        guard !cores.isEmpty else { return }
        let work = Dictionary(grouping: groups) { $0.core(of: cores.count) }
        visit(work.map { (cores[$0.key], $0.value) }[...], found: [:]) { found in
            hub.later { _ in done(groups.compactMap { found[$0] }) }
        }
    }

    private static func visit(
        _ work: ArraySlice<(Core, [GroupID])>, found: [GroupID: Self],
        done: @escaping @Sendable ([GroupID: Self]) -> Void
    ) {
        guard let (core, groups) = work.first else { return done(found) }
        core.inspectLater { shard in
            var found = found
            for group in groups {
                guard let status = shard.status(of: group), status.region.isInitialized else {
                    continue
                }
                found[group] = Self(status: status, matchIndexes: shard.matchIndexes(of: group))
            }
            visit(work.dropFirst(), found: found, done: done)
        }
    }
}
