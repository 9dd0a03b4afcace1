/// Requests in progress at a shard, and the state of their commands.
package import Base
internal import Commands
internal import Messages
internal import Raft
internal import Transactions

/// A request with at least one unfinished command.
package struct PendingRequest: Sendable {
    package typealias Handle = Slab<PendingRequest>.Handle

    var region: RegionSlot
    var requester: UnitAddress
    var number: RegionRequest.Number
    var deadline: Instant
    let payer: Payer
    let workMax: UInt32
    var grant: WriteGrant?
    var watch: Stopwatch
    var commands: [CommandState]
    var missing: Int
    /// Whether a read has met `ReadResult.expiryUnrecorded`, so that all reads begin again.
    var hasUnrecordedExpiry = false
    /// The original request if it has reads, kept in case they must be repeated.
    var reads: RegionRequest?
    /// The time by which repeated reads decide expiry; nil on the first attempt.
    var time: ReadTime?
    /// The timestamp that region 1 has granted for reads in another region.
    var granted: Timestamp?
    /// `Region.restoreMark` when a read without a view went to a reader thread.
    var restoreMark: UInt64?
    /// The log index that the outcomes so far reflect.
    var version: LogIndex = 0
    var ageMilliseconds: UInt32?
    /// The replica's role when it was read; nil to report its current role.
    var role: ServingRole?
    /// The writes of a batch that a lock or a range has stopped; nil until there is one.
    var stopped: StoppedWrites?
    /// The keys of the writes of a batch that were returned for a commit in two phases.
    var blockedKeys: Set<Key>?
    /// See `RegionRequest.notice`.
    @Rare var notice: CommitStep?
    /// The size of the values that its writes return.
    private var answerBytes = 0

    init(
        _ request: RegionRequest, from requester: UnitAddress, in region: RegionSlot,
        at now: Instant
    ) {
        self.region = region
        self.requester = requester
        number = request.number
        deadline = request.deadline
        commands = request.commands.map { _ in .begun }
        missing = request.commands.count
        let isRead = request.commands.first?.isWrite == false
        (payer, workMax, grant) = (request.payer, request.workMax, request.grant)
        watch = Stopwatch(in: isRead ? .replicate : .queue, at: now)
        if isRead { reads = request }
        if let step = request.notice { notice = step }
    }

    /// It is `mutating` only so that the request is read in place.
    @inline(__always)
    mutating func hasUsedUpWork() -> Bool { workMax > 0 && watch.cost.work >= workMax }

    mutating func count(_ outcome: inout Outcome) { outcome = outcome.counted(in: &answerBytes) }

    mutating func beginAgain() {
        hasUnrecordedExpiry = false
        commands = Array(repeating: .begun, count: commands.count)
        missing = commands.count
    }
}

/// The progress of a command, with the handle that is needed to cancel it.
enum CommandState: Sendable {
    case begun
    case reading(PendingRead.Handle)
    case writing(WriteTask.Handle)
    case done(Outcome)
}

/// Identifies a command by its request and its index.
package struct CommandPlace: Hashable, Sendable {
    let request: PendingRequest.Handle
    let index: Int

    package init(request: PendingRequest.Handle, index: Int) {
        self.request = request
        self.index = index
    }
}
