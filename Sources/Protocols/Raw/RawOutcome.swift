/// The outcomes of commands on raw keys.
package import Base
package import Storage

/// A stored value.
package struct RawValue: Hashable, Sendable {
    package var value: Bytes
    package var expiresAt: WallTime?

    package init(value: Bytes, expiresAt: WallTime? = nil) {
        self.value = value
        self.expiresAt = expiresAt
    }
}

package enum RawOutcome: Hashable, Sendable {
    case found(RawValue)
    case missing
    /// `previous` only if requested: nil inside means that the key was missing.
    case written(previous: RawValue?)
    case deleted(previous: RawValue?)
    /// The condition was false. `actual` is the fingerprint of the current value; nil if there is
    /// none.
    case conditionFailed(actual: Fingerprint?)
    case swapped(previous: RawValue?)
    case notSwapped(previous: RawValue?)
    indirect case page(RawPage)
    case counted(Int)
    /// The number of keys that readers see, and the cost of deleting the range.
    case measured(live: Int, RangeWeight)
    case rangeDeleted(count: Int, dryRun: Bool)
    /// The fingerprint of the value, which has not changed.
    case touched(Fingerprint, expiresAt: WallTime?)
    /// The new number.
    case incremented(Int64, expiresAt: WallTime?)
    /// The current number, if the sum exceeds 64 bits; nil if the value is not a decimal number of
    /// 64 bits.
    case notIncremented(Int64?)

    /// The size of the keys and values in the outcome.
    package var byteCount: Int {
        switch self {
        case .found(let value): value.value.count
        case .page(let page): page.byteCount
        case .written(let previous), .deleted(let previous), .swapped(let previous),
            .notSwapped(let previous):
            previous?.value.count ?? 0
        case .missing, .conditionFailed, .counted, .measured, .rangeDeleted, .touched,
            .incremented, .notIncremented:
            0
        }
    }
}
