/// The wrong values of the known bugs in the table of restores.
internal import KnownBugs
internal import Messages
internal import Replication
internal import Transactions

extension RegionRules {
    /// The table checks each file against the clock, and against the files before it.
    func checked(_ change: RestoreChange, after found: Restore?) -> RestoreChange {
        var change = change
        if mutations.has(.futureBackupIsRestored) { change.ignoresClock = true }
        if mutations.has(.chainIsNotChecked), change.since != nil { change.since = found?.loaded }
        return change
    }
}
