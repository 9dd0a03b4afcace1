/// The limits of what a node holds for its clients, on a machine with a given memory.
///
/// Each keeps room for the largest legal request.
package import Base
internal import QuerySyntax
package import Transactions

extension MemoryScale {
    package var requestBytes: Int {
        applied(to: Limits.requestBytes, least: Limits.heldBytesPerCoreMin)
    }

    package var responseBytes: Int {
        applied(to: Limits.responseBytes, least: Limits.heldBytesPerCoreMin)
    }

    package var unsyncedBytes: Int { likeRequests(Limits.unsyncedBytes) }

    package var lockWaitBytes: Int { likeRequests(Limits.lockWaitBytes) }

    package var unansweredBytes: Int {
        applied(to: Limits.unansweredBytes, least: Limits.batchAnswerBytes)
    }

    /// The memory of open transactions. It has its full size from half of the ample memory on.
    package var openBytes: Int {
        let full = Limits.openBytesPerNode
        return min(full, applied(to: 2 * full, least: Self.openBytesOfLargest))
    }

    /// The largest open transaction, with the memory of its keys and locks.
    package static let openBytesOfLargest = Limits.openBytesPerNode / 3

    /// At least a quarter of the usual number, so that long queries leave room for short ones.
    package var groupingQueriesPerCore: Int {
        applied(to: Limits.groupingQueriesPerCore, least: Limits.groupingQueriesPerCore / 4)
    }

    package var feed: FeedLimits {
        var limits = FeedLimits()
        limits.heldBytes = responseBytes / 2
        limits.roundBytes = applied(to: limits.roundBytes, least: limits.largeBytes)
        limits.backlogBytes = 2 * limits.roundBytes
        return limits
    }

    /// For a limit that relies on its ratio to `requestBytes`.
    private func likeRequests(_ bytes: Int) -> Int { bytes * requestBytes / Limits.requestBytes }
}
