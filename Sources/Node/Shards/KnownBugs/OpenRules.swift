/// The rules of open transactions that a known bug breaks, each named after the correct rule.
internal import Base
internal import Commands
internal import KnownBugs
internal import Messages
internal import Replication
internal import Transactions

extension RegionRules {
    /// The keys that a transaction may write, and those whose locks its commit needs.
    func keysThatLocksStop(_ work: Transaction) -> LockDemand {
        var demand = LockDemand(writesOf: work)
        if mutations.has(.keyLocksStopReads) {
            demand.keys = work.footprint.keys.map { ($0, .update) }
            demand.ranges = work.footprint.ranges
        }
        if mutations.has(.deletesCountAsUpdates) {
            demand.keys = demand.keys.map { ($0.key, .update) }
        }
        if let hold = work.hold, !mutations.has(.commitNeedsNoLocks) {
            for lock in hold.keys { demand.keys.append((lock.key, lock.mode)) }
        }
        return demand
    }

    /// An upgrade waits for the other holders.
    func requested(by hold: KeyHold) -> KeyHold {
        guard mutations.has(.upgradesPassHolders) else { return hold }
        return KeyHold(
            .take, hold.keys.filter { $0.upgradedFrom == nil }, by: hold.holder, wait: hold.wait)
    }

    /// A cycle may lead through any holder of a key.
    var blockersSearched: Int {
        mutations.has(.searchFollowsOneHolder) ? 1 : Limits.blockersSearched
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
    /// A commit leaves a trace of the locks whose keys it does not write, in every mode.
    func traces(_ hold: KeyHold) -> Bool {
        if mutations.has(.sharedLocksLeaveNoTrace) {
            return hold.keys.allSatisfy { $0.mode >= .update }
        }
        return !mutations.has(.unwrittenLocksLeaveNoTrace)
    }
    /// Young transactions wait behind a commit that waits for a range.
    var reservesRanges: Bool { !mutations.has(.rangeWritesReserveNothing) }

    /// The next leader gets all holders, and all waiters in their order.
    func handedOver(_ handover: consuming LockHandover) -> LockHandover {
        if mutations.has(.changesDropLocks) { return LockHandover() }
        if mutations.has(.changesDropQueues) {
            for place in handover.lines.indices { handover.lines[place].waiters = [] }
        }
        if mutations.has(.changesKeepOneHolder) {
            for place in handover.lines.indices {
                handover.lines[place].grants = handover.lines[place].grants.suffix(1)
            }
        }
        return handover
    }
}
