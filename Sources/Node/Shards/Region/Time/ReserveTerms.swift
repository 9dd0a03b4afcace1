/// How far a reserve of timestamps reaches, and when it is renewed.
///
/// The next leader waits for the end of a reserve. An election takes longer than a lease, but the
/// only voter leads as soon as it has restarted. Its reserve is therefore as short as its disk
/// allows.

package struct ReserveTerms: Hashable, Sendable {
    /// The entries whose time the only voter allows for a renewal: the one in flight, the renewal,
    /// and one for variations.
    private static let entriesPerRenewal = 3

    package let length: Duration
    /// The age of a record at which the next one is due.
    package let period: Duration
    /// If false, renewals only join the entries of writes.
    package let hasOwnEntries: Bool

    /// The figures in the comments are those for the usual lease of 720 ms.
    /// - Parameters:
    ///   - entryTime: how long an entry of the only voter takes; nil if there are several voters.
    ///   - servesOtherRegions: if false, only the commits of region 1 advance the timestamps.
    package init(lease: Duration, entryTime: Duration?, servesOtherRegions: Bool) {
        // Renewals with entries of their own come every 300 ms, or 200 ms for the only voter.
        let pause = entryTime == nil ? lease * 5 / 12 : lease * 5 / 18
        // What is left of a reserve when its renewal is due: at least 40 ms.
        let needed = entryTime.map { max($0 * Self.entriesPerRenewal, lease / 18) } ?? lease
        let margin = min(needed, lease - pause)
        period = servesOtherRegions ? pause : min(pause, margin / 2)
        (length, hasOwnEntries) = (period + margin, servesOtherRegions)
    }
}
