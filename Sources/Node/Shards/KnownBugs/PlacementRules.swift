/// The rules of moves and destruction that a known bug leaves out, like those of `RegionRules`.

internal import KnownBugs
internal import Messages
internal import Raft
internal import Replication
internal import Transactions

extension RegionRules {
    var countsOnlyCurrentCopies: Bool { !mutations.has(.runningStoresCount) }
    var countsBrokenLinks: Bool { !mutations.has(.onlyLinksOfLeadersCount) }
    var keepsTombstones: Bool { !mutations.has(.destroyedReplicaReturns) }
    var snapshotsWaitForErasure: Bool { !mutations.has(.erasureMeetsSnapshot) }
    var splitsRespectTombstones: Bool { !mutations.has(.splitRevivesChild) }
    var erasesSkippedKeys: Bool { !mutations.has(.skippedKeysStay) }
    var namesReplicasInReports: Bool { !mutations.has(.staleReplicasAreNotNamed) }
    var checksOrders: Bool { !mutations.has(.ordersAreUnchecked) }
    var startsAtClusterTime: Bool { !mutations.has(.leaderIgnoresClusterTime) }
    var arrivalsSuspendExpiry: Bool { !mutations.has(.arrivalKeepsFilterTime) }
    var frozenRegionsRefuse: Bool { !mutations.has(.frozenRegionServesReads) }
    var seedsWaitForErasure: Bool { !mutations.has(.seedMeetsOldKeys) }

    func isRemoved(_ replica: ReplicaID, by membership: Membership) -> Bool {
        mutations.has(.outdatedMapDestroys)
            ? !membership.contains(replica) : membership.provesRemoval(of: replica)
    }

    func unlockedInCluster(below reported: Timestamp) -> Timestamp {
        mutations.has(.otherStoresHaveNoLocks) ? .newest : reported
    }
}
