/// What a write stores, as the limits of its caller count it.
package import Base
internal import Storage

extension Limits {
    /// What an allowance charges for a written key beside its length and its value. It stands for
    /// the bytes that the engine and the change feed add, so that empty values are not free.
    package static let allowanceBytesPerKey = 100
}

package struct WriteCost: Hashable, Sendable {
    /// Keys, whole values without compression, index entries and recorded outcomes.
    package var bytes: Int
    package var keys: Int

    package init(bytes: Int = 0, keys: Int = 0) { (self.bytes, self.keys) = (bytes, keys) }

    /// The bytes that the write takes from an allowance.
    package var total: Int { bytes + keys * Limits.allowanceBytesPerKey }
}

extension TransactionIdentity {
    /// The size of the key under which its outcome is stored.
    package var storedKeyBytes: Int {
        OutcomeSpace.prefix(of: self).bytes.count + VersionGroup.orderCount
    }
}

extension Transaction {
    /// Whether it stores no value, and is more than a read whose results are recorded.
    package var onlyDeletes: Bool {
        freesSpace && (has(.write) || isQuestion || identity?.isOpen == true)
    }
}
