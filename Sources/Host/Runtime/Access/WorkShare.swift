/// Limits a kind of work to a fraction of the time. The work is charged afterwards, because its
/// cost is not known before.
package import Base

package struct WorkShare: Sendable {
    /// The work that an unused share allows at once: some hundred signatures.
    package static let burstNanoseconds: UInt64 = 40_000_000

    private let divisor: UInt64
    /// When the work so far will have been paid for.
    private var paidAt = Instant.origin

    package init(oneIn divisor: Int) { self.divisor = UInt64(divisor) }

    /// The earliest start of further work.
    package var nextStart: Instant {
        let credit = Self.burstNanoseconds * divisor
        return Instant(nanoseconds: max(paidAt.nanoseconds, credit) - credit)
    }

    package mutating func charge(nanoseconds: UInt64, at now: Instant) {
        paidAt = Instant(nanoseconds: max(paidAt, now).nanoseconds + nanoseconds * divisor)
    }
}
