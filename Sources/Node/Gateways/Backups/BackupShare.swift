/// Keeps a backup from emptying the buckets of its token, which an archive's segments need too.
///
/// A page costs a fraction of a second, and is read when the buckets are nearly full. So a backup
/// gets all of the rate that other requests leave. History with usual pages: (1) one costs 20
/// seconds, (2) the next is read as soon as that debt is paid, (3) no other request ever passes.
internal import API
package import Base
package import TokenRules

package struct BackupShare: Sendable {
    /// A page takes a quarter of a bucket, so the two backups of an archive leave nearly half.
    private static let pagesPerSecond: UInt64 = 4
    /// How long before its buckets are full a backup goes on, so that the read wastes no rate.
    private static let lead = Duration.milliseconds(100)
    /// The longest pause: half of the default timeout of commands. A longer debt of work waits in
    /// the `Throttle`.
    private static let pauseMax = Duration.seconds(5)

    private let token: Token
    private let bytesPerSecond: UInt64?
    private let entriesMax: Int
    /// The size of the next page.
    package private(set) var entryLimit: Int

    /// Returns nil if the backup has no limit to keep.
    /// - Parameter isOfArchive: other backups ignore the limit of bytes, like every open stream.
    package init?(of token: Token?, isOfArchive: Bool) {
        bytesPerSecond = isOfArchive ? token?.terms.bytesPerSecond : nil
        guard let token, bytesPerSecond != nil || token.terms.workPerSecond != nil else {
            return nil
        }
        self.token = token
        // An entry with one version costs up to one unit of work.
        let affordable = (token.terms.workPerSecond ?? .max) / Self.pagesPerSecond
        entriesMax = max(1, min(Int(clamping: affordable), Limits.entriesPerBackupPage))
        entryLimit = bytesPerSecond == nil ? entriesMax : 1
    }

    /// Whether a page may be read while another waits to be sent. Not under a limit of bytes,
    /// because bytes are charged only when they are sent.
    var readsAhead: Bool { bytesPerSecond == nil }

    /// When the next page may be read.
    package func nextRead(by meter: TokenMeter, at now: Instant) -> Instant {
        let work = token.terms.workPerSecond.map { meter.fullAt(.work, rate: $0, of: token) }
        let bytes = bytesPerSecond.map { meter.fullAt(.bytes, rate: $0, of: token) }
        let fullAt = max(work ?? now, bytes ?? now)
        guard fullAt > now + Self.lead else { return now }
        return now + min(fullAt.since(now) - Self.lead, Self.pauseMax)
    }

    /// Fits the next page to the size of the last. It at most doubles, because values differ.
    package mutating func noteBlock(byteCount: Int) {
        guard let rate = bytesPerSecond else { return }
        let budget = Int(min(rate / Self.pagesPerSecond, 2 * UInt64(byteCount)))
        entryLimit = max(1, min(entryLimit * budget / max(byteCount, 1), entriesMax))
    }
}
