/// The rules of open transactions that a known bug breaks, each named after the correct rule.
internal import Base
internal import Commands
internal import KnownBugs
internal import Messages
internal import Replication
internal import Transactions

extension RegionRules {
    var commitsNeedTheirLocks: Bool { !mutations.has(.commitNeedsNoLocks) }
    /// A cycle may lead through any holder of a key.
    var searchesAllHolders: Bool { !mutations.has(.searchFollowsOneHolder) }
    var limitsWaitsForCommits: Bool { !mutations.has(.commitWaitHasNoEnd) }
    var keepsOrderOfBatches: Bool { !mutations.has(.batchPassesStoppedWrite) }
    var returnsStoppedHolders: Bool { !mutations.has(.keyLocksStopReads) }
    var returnsStoppedPrewrites: Bool { !mutations.has(.prewritesWaitForKeyLocks) }

    /// A holder whose lock was interrupted goes on only if no other holder has committed.
    var checksLostLocks: Bool { !mutations.has(.lockedReadsAreTrusted) }
    /// A commit leaves a trace of the locks whose keys it does not write, in every mode.
    func traces(_ hold: KeyHold) -> Bool {
        if mutations.has(.sharedLocksLeaveNoTrace) {
            return hold.keys.allSatisfy { $0.mode >= .update }
        }
        return !mutations.has(.unwrittenLocksLeaveNoTrace)
    }
    /// Young transactions wait behind a commit that waits for a range.
    var reservesRanges: Bool { !mutations.has(.rangeWritesReserveNothing) }
}
