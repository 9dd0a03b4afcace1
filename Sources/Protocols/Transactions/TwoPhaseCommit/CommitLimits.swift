/// Decides by the size of a transaction within one region whether it commits in one phase.
///
/// Any transaction up to the size of a part does. A commit of plain puts and deletes may be several
/// times as large, because a reader thread can encode it. Such a *bulk commit* writes each key once
/// instead of three times. It never waits at its leader, which returns it for two phases instead.
internal import Base
internal import JSONPatches

package struct CommitLimits: Hashable, Sendable {
    /// The size of a part.
    package var keys = Limits.keysPerPart
    package var bytes = Limits.bytesPerPart
    /// The keys of the largest bulk commit.
    package var bulkKeys = Limits.keysPerBulkCommit
    /// The timeout of a step for which no client waits.
    package var stepTimeout = Limits.commitStepTimeout
    package var open = OpenLimits()

    package init() {}

    package init(keys: Int, bytes: Int = Limits.bytesPerPart, bulkKeys: Int = 0) {
        (self.keys, self.bytes, self.bulkKeys) = (keys, bytes, bulkKeys)
    }

    /// Only optimistic and open transactions have a commit. The manual promises that `/v1/locks`
    /// shows the locks of a large `/v1/txn`.
    package func fitsOneEntry(_ transaction: Transaction) -> Bool {
        let isCommit = transaction.readSet != nil || transaction.hold != nil
        return isCommit && size(ofPlain: transaction) != nil
    }

    /// The bytes that a bulk commit counts at its leader; nil for any other transaction. Small keys
    /// count as much as those of the largest one.
    // Hot path: every versioned write.
    package func bulkBytes(of transaction: Transaction) -> Int? {
        guard transaction.keyCount > 1, let size = size(ofPlain: transaction),
            size.keys > keys || size.bytes > bytes
        else { return nil }
        return max(size.bytes, size.keys * Limits.bytesPerBulkCommit / bulkKeys)
    }

    /// nil if it is too large, or has other work than plain writes and their conditions. The limits
    /// of such work apply to each part.
    private func size(ofPlain transaction: Transaction) -> (keys: Int, bytes: Int)? {
        let count = transaction.keyCount
        guard count <= bulkKeys, transaction.hold?.purpose != .take, !transaction.isJoint,
            !transaction.comparesRanges,
            let then = transaction.then.plainBytes, let otherwise = transaction.otherwise.plainBytes
        else { return nil }
        var size = then + otherwise
        for comparison in transaction.comparisons {
            if case .member = comparison.expectation { return nil }
            size += comparison.key.bytes.count
        }
        if let read = transaction.readSet {
            for key in read.keys { size += key.bytes.count }
            for range in read.ranges { size += range.byteCount }
        }
        for lock in transaction.hold?.keys ?? [] { size += lock.key.bytes.count }
        return size <= Limits.bytesPerBulkCommit ? (count, size) : nil
    }
}

extension Transaction {
    /// A key may be named twice, as in a put and its lock, and still counts once.
    @inline(__always)
    fileprivate var keyCount: Int {
        let (writes, locks) = (then.count + otherwise.count, hold?.keys.count ?? 0)
        let checks = comparisons.count + (readSet.map { $0.keys.count + $0.ranges.count } ?? 0)
        return max(writes, (writes + locks + checks) / 2)
    }
}

extension [Transaction.Operation] {
    /// The size of the keys and values; nil unless all are puts and deletes that read nothing.
    fileprivate var plainBytes: Int? {
        var size = 0
        for operation in self {
            switch operation {
            case .put(let key, let value, _, returnPrevious: false),
                .putExpiring(let key, let value, _):
                size += key.bytes.count + value.count
            case .delete(let key, returnPrevious: false): size += key.bytes.count
            default: return nil
            }
        }
        return size
    }
}
