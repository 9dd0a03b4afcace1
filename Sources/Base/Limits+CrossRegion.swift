/// Limits of raw requests that span regions.
extension Limits {
    /// Number of regions to which one request writes at the same time. Their entries share a sync.
    package static let regionsWrittenAtOnce = 64
    /// Number of regions that one request counts at the same time. Each needs a reader thread.
    package static let regionsCountedAtOnce = 4
}
