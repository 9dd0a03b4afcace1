/// The known bugs of the values that a shard stores about its regions.
internal import Base
internal import KnownBugs
internal import Replication

extension RegionRules {
    var summariesFollowEachStep: Bool { !mutations.has(.summaryWaitsForEndOfTurn) }
}

extension Region {
    @inline(__always)
    mutating func injectBugInStatus() {
        guard settings.mutations.has(.statusKeepsEndedLease), status.leaseEnd == nil,
            standing.leaseEnd > .origin
        else { return }
        status.leaseEnd = standing.leaseEnd
    }
}
