/// The rules of open transactions that a known bug breaks, each named after the correct rule.
internal import Base
internal import Commands
internal import Messages
internal import Replication
internal import Transactions

extension RegionRules {
    /// The keys that a transaction may write, and those whose locks its commit needs.
    func keysThatLocksStop(_ work: Transaction) -> Transaction.Footprint {
        guard !mutations.has(.keyLocksStopReads) else { return work.footprint }
        var writes = Transaction(then: (work.then + work.otherwise).filter(\.isWrite))
        if !mutations.has(.commitNeedsNoLocks) { writes.hold = work.hold }
        return writes.footprint
    }

    /// A write waits at the leader only if its transaction has no other locks.
    func waitsWithoutCoordinator(_ command: Command) -> Bool {
        guard command.holdOfWork?.purpose ?? .wait == .wait else {
            return mutations.has(.keyLocksStopReads)
        }
        return command.kind == .transaction || mutations.has(.prewritesWaitForKeyLocks)
    }

    /// A holder whose lock was interrupted goes on only if no other holder has committed.
    var checksLostLocks: Bool { !mutations.has(.lockedReadsAreTrusted) }
    /// A commit leaves a trace of the locks whose keys it does not write.
    var tracesLocks: Bool { !mutations.has(.unwrittenLocksLeaveNoTrace) }
    /// Young transactions wait behind a commit that waits for a range.
    var reservesRanges: Bool { !mutations.has(.rangeWritesReserveNothing) }

    /// The next leader gets all holders, and all waiters in their order.
    func handedOver(_ handover: consuming LockHandover) -> LockHandover {
        if mutations.has(.changesDropLocks) { return LockHandover() }
        if mutations.has(.changesDropQueues) {
            for place in handover.lines.indices { handover.lines[place].waiters = [] }
        }
        return handover
    }
}
