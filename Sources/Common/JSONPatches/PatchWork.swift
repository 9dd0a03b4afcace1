/// Bounds the work of patches and comparisons, and lets their caller end it.
internal import Base

/// The bytes that the patches and comparisons of one evaluation may still scan.
package struct PatchWork: Sendable {
    /// The caller hears of the work in multiples of so many bytes.
    package static let unitBytes = 4 << 10

    private var remaining: Int

    package init(limit: Int = Limits.patchWorkBytes) { remaining = limit }

    /// Accounts for bytes before they are scanned.
    mutating func spend(_ count: Int, _ isWanted: (Int) -> Bool) throws(PatchFailure) {
        guard count <= remaining else { throw PatchFailure(.tooMuchWork) }
        let units = remaining / Self.unitBytes - (remaining - count) / Self.unitBytes
        remaining -= count
        guard units == 0 || isWanted(units * Self.unitBytes) else { throw PatchFailure(.unwanted) }
    }
}

/// `PatchWork.spend` for one caller.
typealias Spend = (_ byteCount: Int) throws(PatchFailure) -> Void
