/// The rules of versioned reads on replicas that a known bug breaks, each named after the correct
/// rule.
internal import Commands
internal import KnownBugs
internal import Messages

extension RegionRules {
    var closingWaitsForGrant: Bool { !mutations.has(.closingPassesGrant) }

    var checksOfReplicaReads: ReplicaRead.Checks {
        var checks = ReplicaRead.Checks()
        checks.ofClosedVersion = !mutations.has(.replicaReadsOpenVersion)
        checks.ofLocks = !mutations.has(.replicaSkipsLocks)
        checks.ofNewest = !mutations.has(.replicaHidesNewerCommits)
        return checks
    }
}
