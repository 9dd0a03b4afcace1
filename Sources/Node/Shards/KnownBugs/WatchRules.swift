/// The rules of the change feed that a known bug breaks, each named after the correct rule.
internal import Base
internal import KnownBugs
internal import Messages
internal import Transactions

extension RegionRules {
    var watchesCheckSafePoint: Bool { !mutations.has(.watchIgnoresSafePoint) }
    var changesWaitForGrant: Bool { !mutations.has(.changesPassGrant) }
    var changesWaitForLocks: Bool { !mutations.has(.changesPassLocks) }
    var cleanupWaitsForExpiries: Bool { !mutations.has(.cleanupPassesExpiry) }
    var restoresEndArchives: Bool { !mutations.has(.archivePassesRestore) }

    var checksOfChanges: ChangeSearch.Checks {
        var checks = ChangeSearch.Checks()
        checks.ofSafePoint = watchesCheckSafePoint
        checks.ofMark = !mutations.has(.childTrustsEmptyIndex)
        return checks
    }

    /// A leader knows nothing of the timestamps that were issued before it began to remember.
    func floorOfRecentWrites(_ last: Timestamp) -> Timestamp {
        mutations.has(.recentWritesBeginEmpty) ? .zero : last
    }
}
