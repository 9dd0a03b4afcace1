/// What stands in the way of claims, for the coordinators that go on without giving up: those of a
/// batch, an undo and a restore. Holders never reach a client, which may lack the right to them.
package import Base

/// Another row that has claimed cells, or gets them from the probing transaction.
package struct Holder: Hashable, Sendable {
    /// The last of the probe's claims with these cells.
    package let claim: Claim
    package let row: Key
    /// Whether the probing transaction takes the cells from this row.
    package let isLeaving: Bool

    package init(_ row: Key, of claim: Claim, isLeaving: Bool = false) {
        (self.row, self.claim, self.isLeaving) = (row, claim, isLeaving)
    }

    var byteCount: Int { claim.byteCount + row.bytes.count }
}

/// A written key that cannot get its cells in a unique index.
package struct RefusedRow: Hashable, Sendable {
    package let key: Key
    package let index: String
    /// The row that has the cells; nil if that depends on an earlier write of the batch.
    package let holder: Key?

    package init(_ key: Key, in index: String, holder: Key?) {
        (self.key, self.index, self.holder) = (key, index, holder)
    }

    package var failure: TransactionOutcome.Failure { .notUnique(index: index, key: key) }
}
