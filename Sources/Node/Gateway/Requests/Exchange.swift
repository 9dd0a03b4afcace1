/// The state of a request at a gateway until it is answered.
internal import API
internal import Base
internal import Commands
internal import Coordination
internal import Failpoints
internal import Raft
internal import Replication
internal import Telemetry

/// The parts of a request that every response needs.
struct ExchangeContext: Sendable {
    var exchange: ExchangeID
    var method: Method
    var route: Route
    var requestID: Bytes
    var startedAt: Instant
}

/// A parsed request for keys that was not sent to a shard yet.
struct CommandQuestion: Sendable {
    var context: ExchangeContext
    var request: CommandRequest
    var deadline: Instant
}

/// A request for keys that is in progress.
struct CommandExchange: Sendable {
    typealias Handle = Slab<CommandExchange>.Handle

    var context: ExchangeContext
    var request: CommandRequest
    var batch: BatchCoordinator
    var deadline: Instant
    /// The commands in flight. `target` is the shard that has them, or nil while they wait.
    var run: [Command] = []
    var target: UnitAddress?
    /// The region to which the run was sent last.
    var route = RegionRoute.first
    /// When the current run began.
    var askedAt: Instant
    /// When the request began to wait for a leader; nil if it has not.
    var leaderlessSince: Instant?
    /// The consistency option of the reads. Its minimum version rises with each reply, so that
    /// reads are monotonic across replicas.
    var rule: ReadRule?
    /// The highest version that each region has returned, if there is a `rule`.
    var versions: [GroupID: LogIndex] = [:]
    /// The revision of the region map for which `versions` is complete; nil if there is none.
    var mapRevision: Int?
    /// How often a read was redirected to another store.
    var detours = 0
    /// The commands that go out in the next turn; nil while some are in progress.
    var deferredRun: [Command]?
    /// Every command has its outcome, and the answer is written in a later turn.
    var answer: [Outcome]?
    /// The bytes of `answer` that are not shared with other responses.
    var answerBytes = 0
    /// The shard has been told to give up; its reply ends the request.
    var isExpired = false
    /// The replica that served the latest outcomes; nil if none did.
    var served: Served?
    /// The client has left.
    var isCancelled = false
    /// The coordinator that answers the request, if it commits in two phases.
    var commit: HostedCommit.Handle?
    /// The coordinator of the current run, if that spans regions.
    var coordinator: Coordinator?
    /// The run of which this exchange is a part; nil if it has a client.
    var parent: HostedRun.Handle?
    /// The revision of the region map by which the part was cut.
    var cutAtRevision = 0
    /// Whether the remaining commands were refused, because a write may still be applied.
    var isCutShort = false

    enum Coordinator: Hashable, Sendable {
        case run(HostedRun.Handle)
        case deletion(HostedDeletion.Handle)
    }

    init(_ question: consuming CommandQuestion) {
        batch = BatchCoordinator(commands: question.request.commands)
        rule = question.request.rule
        deadline = question.deadline
        askedAt = question.context.startedAt
        context = question.context
        request = question.request
    }

    mutating func firstRun() -> [Command] {
        guard let run = batch.nextRun() else {
            invariant(false, "a request has at least one command")
            return []
        }
        return run
    }

    /// The consistency option for reads in one region. The versions of other regions do not count,
    /// because a version that a region lacks turns a stale read into a linearizable one. After a
    /// split they do count: the keys may have been read in the parent.
    func rule(in region: GroupID, by map: RegionMap) -> ReadRule? {
        guard var rule, mapRevision == map.revision else { return rule }
        rule.minVersion = max(request.rule?.minVersion ?? 0, versions[region] ?? 0)
        return rule
    }

    /// - Parameter region: nil if the stamp stands for several regions.
    mutating func note(_ stamp: ReplicaStamp, of store: StoreID, in region: GroupID? = nil) {
        var stamp = stamp
        if let region, mapRevision != nil {
            versions[region] = max(versions[region] ?? 0, stamp.version)
        } else {
            mapRevision = nil
        }
        // The response is as stale as its stalest region.
        if coordinator != nil || versions.count > 1, let age = served?.stamp.ageMilliseconds {
            stamp.ageMilliseconds = max(age, stamp.ageMilliseconds ?? 0)
        }
        stamp.version = max(stamp.version, served?.stamp.version ?? 0)
        if let seen = rule?.minVersion { rule?.minVersion = max(seen, stamp.version) }
        served = Served(stamp, store: store)
    }

    mutating func sent(_ run: [Command], to target: UnitAddress, by route: RegionRoute) {
        self.run = run
        self.target = target
        self.route = route
    }
}

/// A request that the host answers: metrics, failpoints or stores.
struct ScrapeExchange: Sendable {
    typealias Handle = Slab<ScrapeExchange>.Handle

    enum Question: Sendable {
        case metrics(ExpositionFormat)
        case failpoints(FailpointCommand, pretty: Bool)
        /// `changes` is true for a change, which continues even if the client leaves.
        case stores(pretty: Bool, changes: Bool)

        /// The problem to report when the deadline passes.
        var expired: Problem {
            guard case .stores(_, changes: true) = self else {
                return Problem(Refusal.deadlineExceeded)
            }
            return Problem(
                .outcomeUnknown,
                "The deadline passed before the change finished. It may still happen:  "
                    + "check GET /v1/stores.")
        }
    }

    var context: ExchangeContext
    var question: Question
    var deadline: Instant
}
