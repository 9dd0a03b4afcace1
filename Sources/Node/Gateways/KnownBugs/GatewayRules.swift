/// The rules of a gateway that a known bug can break, each named after the correct rule. An
/// `injectBug` does nothing in the released program.
///
/// A test build can switch on one known bug (`Mutation`). Of the gateway's files only this one asks
/// for these switches, so that the algorithms contain only the correct steps.
internal import Base
internal import Commands
internal import Coordination
internal import DequeModule
internal import KnownBugs
internal import Messages
internal import Storage
internal import Transactions

struct GatewayRules: Sendable {
    let mutations: Mutations

    /// Only the last line of a file completes a restore.
    var restoresNeedLastLine: Bool { !mutations.has(.cutBackupIsRestored) }

    /// Only a write can have an unknown outcome.
    func canHaveUnknownOutcome(_ command: Command) -> Bool {
        if mutations.has(.lostStepIsRefusal), command.call?.kind == .step { return false }
        return command.isWrite || mutations.has(.readsHaveUnknownOutcome)
    }

    /// A step whose reply was lost may have taken effect (docs/dev/bugs-of-other-systems.md
    /// row 95).
    func outcomeOfLostReply(to command: Command) -> Outcome {
        switch command {
        case .commitStep(.finish) where mutations.has(.lostCommitIsRollback),
            .commitStep(.prewrite) where mutations.has(.lostPrewriteIsRollback):
            .commitStep(.finished(.rolledBack))
        default: Deliveries.unanswered
        }
    }

    /// Of a run, only a member that was certainly not proposed is sent again.
    func repeated(
        with refused: Parcel.Handle, after reply: RegionReply, among parcels: Slab<Parcel>
    ) -> [Parcel.Handle] {
        mutations.has(.wholeRunIsRepeated) && reply.outcomes[0].letsSendAgain
            ? neighbours(of: refused, among: parcels) : []
    }

    /// The members of a run do not share a deadline or a cancellation.
    func cancelled(with expired: Parcel.Handle, among parcels: Slab<Parcel>) -> [Parcel.Handle] {
        mutations.has(.runSharesCancellation) ? neighbours(of: expired, among: parcels) : []
    }

    /// The other writes of clients that are on their way to the same region.
    private func neighbours(of handle: Parcel.Handle, among parcels: Slab<Parcel>) -> [Parcel
        .Handle]
    {
        guard let own = parcels[handle], own.commands[0].isWrite else { return [] }
        return parcels.handles {
            $0.target == own.target && $0.route == own.route && $0.patience == .client
                && $0.commands[0].isWrite
        }.filter { $0 != handle }
    }

    var checksNamedVersions: Bool { !mutations.has(.namedVersionIsIssued) }
    var comparingOfSteps: StepRun.Comparing {
        mutations.has(.comparisonPrecedesLock) ? .withAnyLock : .withLastLock
    }
    var joinsPiecesInOrder: Bool { !mutations.has(.piecesJoinAsTheyArrive) }
    var callsGetOwnTimestamps: Bool { !mutations.has(.joinedCallsShareTimestamps) }
    var spareTimestampsAreOld: Bool { !mutations.has(.oldStartDecidesFailure) }

    /// A grant serves calls that arrived after its request was sent.
    @inline(__always)
    func injectBug<Call>(in asked: inout [Call], later: inout Deque<Call>) {
        if mutations.has(.lateCallsJoinGrant) { (asked, later) = (asked + later, []) }
    }

    /// A grant serves the last of the requests in flight.
    @inline(__always)
    func injectBug(in place: inout Int?, among requests: Range<Int>) {
        if mutations.has(.grantServesLaterRequest) { place = requests.last }
    }

    /// The coordinator of a range delete does not learn that a prepare has failed.
    @inline(__always)
    func injectBug(in event: inout CrossRegionDeletion.Event) {
        guard mutations.has(.failedPrepareIsIgnored), case .answered(let step, _) = event,
            step.action.isPrepare, let id = step.id
        else { return }
        if case .answered(_, .rangeDeletion(.prepared)) = event { return }
        event = .answered(step, .rangeDeletion(.prepared(id, live: 0, .none)))
    }

    /// A failure is reported before the primary part has recorded it.
    @inline(__always)
    func injectBug(
        in effects: inout [TwoPhaseCommit.Effect], after event: TwoPhaseCommit.Event
    ) {
        if mutations.has(.conflictOvertakesPrimary),
            case .answered(_, .commitStep(.prepared(let part))) = event,
            !part.outcome.conflicts.isEmpty
        {
            effects.append(
                .answer(.transaction(TransactionOutcome(conflicts: part.outcome.conflicts))))
        }
        if mutations.has(.failureIsNotRecorded),
            case .send(.finish(let id, .failed(let version), _))? = effects.last
        {
            effects[effects.count - 1] = .send(.finish(id, .failed(version), outcome: []))
        }
    }

    /// A coordinator begins again instead of revising the parts whose values have expired. The new
    /// attempt meets the next expiry, and might never commit.
    @inline(__always)
    func injectBug(
        in effects: inout [TwoPhaseCommit.Effect], of coordinator: inout TwoPhaseCommit,
        at now: Instant
    ) {
        guard mutations.has(.expiriesRestartForever), case .send(let step)? = effects.first,
            case .prewrite(let prewrite) = step, prewrite.revisedAt != nil
        else { return }
        // After a lost prewrite, a coordinator rolls back and begins again.
        effects = []
        coordinator.step(.answered(step, Deliveries.unanswered), at: now, into: &effects)
    }

    var watchesSkipOwnVersions: Bool { !mutations.has(.mergedWatchRepeats) }
    var archivesKeepToOneHistory: Bool { !mutations.has(.archiveJoinsHistories) }

    /// A commit checks each key from its first read, whether it has a lock or not.
    func checkingAllReads(_ commit: consuming Transaction) -> Transaction {
        guard let hold = commit.hold else { return commit }
        if mutations.has(.lockHidesEarlierRead) {
            commit.readSet?.keys.removeAll { key in hold.keys.contains { $0.key == key } }
        }
        if mutations.has(.lockedReadsAreTrusted) {
            commit.hold = KeyHold(
                hold.purpose, hold.keys.map { LockedKey($0.key, $0.mode) }, by: hold.holder)
        }
        return commit
    }

    /// An event has room for the largest commit, which is four times the largest request.
    func withRoomForCommits(_ limits: consuming FeedLimits) -> FeedLimits {
        if mutations.has(.eventsHoldOneRequest) { limits.commitBytes /= 4 }
        return limits
    }
}
