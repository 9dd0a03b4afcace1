/// The known bugs of declared indexes (docs/dev/indexes.md).
package enum IndexBug: CaseIterable, Sendable {
    /// A change of sections does not wait for the writes that were decided before it.
    case writeSpansSectionChange
    /// The builder indexes only the newest version of each key.
    case builderSkipsOldVersions
    /// Building and cleanup do not take turns, so an entry outlives its version.
    case builderRacesCleanup
    /// A region accepts definitions with a lower revision than it has seen.
    case oldRevisionIsAccepted
    /// A region splits before the sections above the border are built.
    case splitSkipsSections
    /// The sections of a merged region count as complete, although the first one has to grow.
    case mergedSectionIsComplete
    /// Each step of a query takes a new version, like the first.
    case stepsTakeOwnVersions
    /// A query takes its sections as built, although its view is from before that.
    case sectionsAreAheadOfView
    /// A section stays marked as free of odd entries when it gets one.
    case oddEntryKeepsMark
    /// A probe does not see the claims of other transactions.
    case probeMissesClaims
    /// A probe takes a value as free although the change of its holder may still roll back.
    case probeTrustsPendingDelete
    /// A probe does not see the intents of its own transaction.
    case probeIgnoresOwnIntents
    /// A probe judges an expiry without waiting for the log entries before its timestamp.
    case probePassesTouch
    /// A unique index is checked for duplicates before all regions enforce it.
    case checkPrecedesEnforcement
    /// A row that begins to meet the conditions of an index claims nothing if its columns stay.
    case revivedRowMakesNoClaim
    /// A claim in a folder asks only its own region, although the folder is split.
    case claimStaysInRegion
    /// A comparison of a range holds only the first key of that range.
    case comparedRangeIsNotHeld
    /// A comparison of a range holds if the first step of its query finds no row.
    case conditionEndsWithStep
    /// A write by a condition commits although a row that it has matched has expired by then.
    case matchOutlivesRow
}
