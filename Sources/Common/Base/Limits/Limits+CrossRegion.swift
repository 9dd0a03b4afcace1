/// Limits of raw requests that span regions.
extension Limits {
    /// Number of regions to which one request writes at the same time. Their entries share a sync.
    package static let regionsWrittenAtOnce = 64
    /// Number of regions that one request counts at the same time. Each needs a reader thread.
    package static let regionsCountedAtOnce = 4
    /// How often a range delete is attempted, and its commit sent. Only the first attempt can fail
    /// because of another delete; the others need the loss of a leader.
    package static let deletionAttempts = 5
    /// Number of steps of range deletes that wait at one region. Each is examined after every step.
    package static let deletionStepsWaiting = 1_024
    /// Time between two attempts to read or split a range that a delete has closed: a few syncs.
    package static let closedRangeRetry = Duration.milliseconds(5)
}
