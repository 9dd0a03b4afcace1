/// The client side of a node on one core: routes requests, asks shards, answers.
///
/// A request goes: route → commands → envelopes to the shard that owns them → outcomes → response.
/// The gateway guarantees the order within a batch, the deadline, the request id, and exactly one
/// response per request. It never blocks: requests in progress are kept in `exchanges`.
///
/// It leaves out bytes on the wire (`HTTP`), what the routes and answers look like (`API`), and
/// storage (`Shard`).
internal import API
package import Base
internal import Commands
internal import Coordination
internal import DequeModule
internal import Failpoints
internal import Replication
internal import Storage
internal import Telemetry
package import Transactions

package struct Gateway {
    let address: UnitAddress
    /// The number of this node's cores, which determines the core of a region.
    let cores: Int
    /// Which region has a key.
    var regions = RegionMap()
    /// Where the leader of region 1 is.
    var leader = LeaderPlace.here
    /// Where the leaders of the other regions are.
    var leaders: [GroupID: LeaderPlace] = [:]
    /// Runs that wait for a leader, oldest first. They are retried at `retryAt` at the latest.
    var parked: Deque<CommandExchange.Handle> = []
    var retryAt = Instant.distantFuture
    /// The feature levels of other stores.
    var levels = ClusterLevel()
    let info: NodeInfo
    let router: Router

    var exchanges = Slab<CommandExchange>()
    var scrapes = Slab<ScrapeExchange>()
    var runs = Slab<HostedRun>()
    var commits: Commits
    /// Finds a request in progress when its client leaves.
    var places: [ExchangeID: Place] = [:]
    /// A lower bound on the deadlines of all requests in progress.
    var earliestDeadline = Instant.distantFuture
    var names: RequestNames
    var largeValues = LargeValues()
    var disk: DiskSpace?
    /// Set permanently when the store has failed.
    var storeFailure: StorageError?
    /// Why this store is no longer a member; nil unless it was removed.
    var removal: String?
    /// Set while another cluster claims this store or its address.
    var claim: OutsideClaim?
    var isStopping = false
    /// Set from a drain until this store leads again.
    var isDrained = false
    var hasSlowDisk = false
    /// Whether this store has what was committed when it started.
    var hasCaughtUp = false
    package internal(set) var counters = GatewayCounters()

    /// The cost of batches in this turn.
    var turnWeight = 0
    let turnWeightLimit: Int
    var deferred: Deque<CommandExchange.Handle> = []
    /// When work was deferred last; the next turn is due from then on.
    var deferredAt = Instant.origin
    /// The bytes of responses in this turn.
    var answerBytes = 0
    var unanswered: Deque<CommandExchange.Handle> = []
    /// The unshared bytes of the deferred responses in `unanswered`.
    var unansweredBytes = 0

    enum Place: Sendable {
        case raw(CommandExchange.Handle)
        case scrape(ScrapeExchange.Handle)
    }

    /// - Parameters:
    ///   - turnWeightLimit: a simulation sets it smaller than production does.
    ///   - generator: gives this gateway's request ids their unique part.
    package init(
        address: UnitAddress, cores: Int = 1, info: NodeInfo,
        turnWeightLimit: Int = Limits.batchWeightPerTurn,
        commitLimits: CommitLimits = CommitLimits(), mutations: Mutations = Mutations(),
        generator: inout SeededGenerator
    ) {
        self.turnWeightLimit = turnWeightLimit
        commits = Commits(limits: commitLimits, mutations: mutations)
        self.address = address
        self.cores = cores
        self.info = info
        router = Router(hasFailpoints: info.hasFailpoints)
        names = RequestNames(generator: &generator)
    }

    /// When the gateway wants `deadlineReached`; nil if nothing waits for a time.
    package var nextDeadline: Instant? {
        if requestCount == 0 { return commits.isIdle ? nil : commits.nextDeadline }
        let earliestDeadline = min(
            earliestDeadline, commits.nextDeadline, parked.isEmpty ? .distantFuture : retryAt)
        return deferred.isEmpty && unanswered.isEmpty
            ? earliestDeadline : min(earliestDeadline, deferredAt)
    }

    /// Whether every request has its answer.
    package var isIdle: Bool { requestCount == 0 && commits.isIdle }

    var requestCount: Int { exchanges.count + scrapes.count }

    package mutating func step(
        _ event: consuming Event, at now: Now, into effects: inout Effects
    ) {
        switch consume event {
        case .request(let exchange, let request):
            if let question = begin(request, exchange, at: now, into: &effects) {
                ask(question, at: now, into: &effects)
            }
        case .received(let envelope):
            switch envelope.body {
            case .reply(let reply) where reply.number & PendingStep.numberFlag != 0:
                receiveStep(reply, from: envelope.from.store, at: now, into: &effects)
            case .reply(let reply):
                if envelope.from.store != nil { count(reply) }
                received(reply, from: envelope.from.store, at: now, into: &effects)
            case .leader(let place): follow(place, at: now, into: &effects)
            case .overdueLock(let lock, let primary):
                resolve(lock, primary: primary, at: now, into: &effects)
            case .region(let notice):
                follow(notice.descriptor, ledFrom: notice.leader, at: now, into: &effects)
            case .overdueIntent(let intent): resolve(intent, at: now, into: &effects)
            case .oracle(let call):
                let deadline = now.instant + Limits.leaderWait
                beginStep(.grant(call.request), for: .leader(call), until: deadline, into: &effects)
            case .caughtUp: hasCaughtUp = true
            case .drained(let isDrained): self.isDrained = isDrained
            case .slowDisk(let isSlow): hasSlowDisk = isSlow
            case .request, .expire, .raft, .serving, .servingSeen, .shard:
                invariant(false, "a gateway receives only replies and notifications")
            }
        case .refused(let exchange, let request, let problem):
            refuse(request, exchange, problem, at: now, into: &effects)
        case .cancelled(let exchange): cancel(exchange, at: now, into: &effects)
        case .deadlineReached:
            expireDue(at: now, into: &effects)
            continueDueCommits(at: now, into: &effects)
            if retryAt <= now.instant { sendParked(at: now, into: &effects) }
            sendDeferred(at: now, into: &effects)
            answerDeferred(at: now, into: &effects)
        case .diskSpace(let disk): self.disk = disk.space
        case .storeFailed(let error): storeFailure = error
        case .scraped(let token, let scrape): scraped(token, scrape, at: now, into: &effects)
        case .failpoints(let token, let states):
            failpoints(token, states, at: now, into: &effects)
        case .stores(let token, let result): stores(token, result, at: now, into: &effects)
        case .removed(let reason): removal = reason
        case .outside(let claim): self.claim = claim
        case .stopping: isStopping = true
        case .turnEnded:
            turnWeight = 0
            answerBytes = 0
        case .peerLost(let store): lost(store, at: now, into: &effects)
        case .levels(let levels): self.levels = levels
        case .logged, .applied, .flushed, .readFinished, .snapshotEnded, .change, .peerUnreachable:
            invariant(false, "a gateway receives no replica events")
        }
    }

    // MARK: From a request to its answer

    /// - Returns: the work for a shard; nil if the request needs none.
    mutating func begin(
        _ request: Request, _ exchange: ExchangeID, at now: Now, into effects: inout Effects
    ) -> CommandQuestion? {
        counters.requestSize.observe(UInt64(request.body?.count ?? 0))
        let routed = router.route(request, generatedID: names.next())
        let context = ExchangeContext(
            exchange: exchange, method: request.method, route: routed.route,
            requestID: routed.requestID, startedAt: now.instant)
        return begin(routed, context, at: now, into: &effects)
    }

    @inline(__always)
    mutating func begin(
        _ routed: Routed, _ context: ExchangeContext, at now: Now, into effects: inout Effects
    ) -> CommandQuestion? {
        switch routed.result {
        case .failure(let problem):
            let response = Response(problem, requestID: routed.requestID)
            answer(context, response, at: now, into: &effects)
        case .success(.commands(var raw)):
            raw.date(now.wall, among: levels)
            if let problem = problemOfOutsider ?? raw.misreadVersion(at: now.wall) {
                refuse(context, problem, at: now, into: &effects)
                return nil
            }
            return CommandQuestion(
                context: context, request: raw, deadline: deadline(routed.timeout, at: now))
        case .success(.metrics(let format)):
            let deadline = deadline(routed.timeout, at: now)
            let token = askHost(.metrics(format), context, deadline: deadline)
            effects.append(.scrape(token))
        case .success(.failpoints(let command, let pretty)):
            let deadline = deadline(routed.timeout, at: now)
            let token = askHost(
                .failpoints(command, pretty: pretty), context, deadline: deadline)
            effects.append(.commandFailpoints(token, command))
        case .success(.stores(let command, let pretty)):
            let deadline = deadline(routed.timeout, at: now)
            let token = askHost(
                .stores(pretty: pretty, changes: command.changes), context, deadline: deadline)
            effects.append(.commandStores(token, command))
        case .success(let operation):
            answer(
                context, serviceResponse(operation, context, at: now), at: now, into: &effects)
        }
        return nil
    }

    private mutating func askHost(
        _ question: ScrapeExchange.Question, _ context: ExchangeContext, deadline: Instant
    ) -> ScrapeToken {
        let handle = scrapes.insert(
            ScrapeExchange(context: context, question: question, deadline: deadline))
        places[context.exchange] = .scrape(handle)
        noteDeadline(deadline)
        return handle.number
    }

    mutating func ask(
        _ question: consuming CommandQuestion, at now: Now, into effects: inout Effects
    ) {
        let plan = commits.limits.plan(of: question.request.commands, in: regions)
        ask(question, plan: plan, at: now, into: &effects)
    }

    @inline(__always)
    mutating func ask(
        _ question: consuming CommandQuestion, plan: CommitPlan?, at now: Now,
        into effects: inout Effects
    ) {
        let (rule, deadline) = (question.request.rule, question.deadline)
        let name = question.context.exchange
        var exchange = CommandExchange(question)
        if rule != nil, regions.revision > 0 { exchange.mapRevision = regions.revision }
        let run = exchange.firstRun()
        let handle = exchanges.insert(exchange)
        places[name] = .raw(handle)
        noteDeadline(deadline)
        if let plan {
            exchanges[handle]?.run = run
            beginCommit(plan, of: handle, until: deadline, at: now, into: &effects)
        } else {
            send(run, of: handle, at: now, into: &effects)
        }
    }

    mutating func send(
        _ run: [Command], of handle: CommandExchange.Handle, at now: Now,
        into effects: inout Effects
    ) {
        guard let deadline = exchanges[handle]?.deadline else { return }
        guard let route = regions.route(ofAll: run) else {
            return sendAcrossRegions(run, of: handle, at: now, into: &effects)
        }
        let rule = run[0].isWrite ? nil : exchanges[handle]?.rule(in: route.region, by: regions)
        let target = owner(of: run, rule, in: route)
        exchanges[handle]?.sent(run, to: target, by: route)
        guard let run = understood(run, route, by: target, of: handle, into: &effects) else {
            return
        }
        if run.count > 1 { turnWeight += BatchCoordinator.weight(of: run) }
        let request = RegionRequest(
            number: handle.number, deadline: deadline, commands: run, rule: rule, route: route)
        effects.append(.send(Envelope(from: address, to: target, body: .request(request))))
    }

    /// Chooses the shard for a run. Plain reads of region 1 stay on this core, whose shard may be
    /// allowed to read the shared engine. Everything else needs the replica.
    func owner(of run: [Command], _ rule: ReadRule?, in route: RegionRoute) -> UnitAddress {
        if let rule, rule.replica != .leader { return shard(of: route.region) }
        if case .store(let store) = leader(of: route) {
            return UnitAddress(core: 0, unit: .shard, store: store)
        }
        let staysHere = route.region == .first && !run[0].isWrite && rule == nil
        return staysHere ? UnitAddress(core: address.core, unit: .shard) : shard(of: route.region)
    }

    mutating func received(
        _ reply: RegionReply, from store: StoreID?, endsRequest: Bool = false, at now: Now,
        into effects: inout Effects
    ) {
        let handle = CommandExchange.Handle(number: reply.number)
        if reply.outcomes.first?.isBlocked == true {
            return repeatBlocked(handle, from: store, at: now, into: &effects)
        }
        if parksClosed(reply, handle, from: store, at: now) { return }
        if case .refused(let refusal)? = reply.outcomes.first,
            movesOn(refusal, reply, handle, from: store, at: now, into: &effects)
        {
            return
        }
        if reply.outcomes.count > 1, parksRest(reply, handle, from: store, at: now) { return }
        // nil: the request has been answered already, or is with another store by now.
        guard exchanges[handle]?.target?.store == store else { return }
        note(reply, handle, from: store)
        let outcomes = store == nil ? reply.outcomes : outcomes(of: reply, handle)
        proceed(handle, with: outcomes, endsRequest: endsRequest, at: now, into: &effects)
    }

    mutating func note(_ reply: RegionReply, _ handle: CommandExchange.Handle, from store: StoreID?)
    {
        guard let stamp = reply.stamp, let region = exchanges[handle]?.route.region else { return }
        exchanges[handle]?.note(stamp, of: store ?? info.store, in: region)
    }

    /// Takes the final outcomes of a run, and sends the next run or the response.
    // Hot path: the exchange is moved out of the slab and back in, so that it is not copied.
    mutating func proceed(
        _ handle: CommandExchange.Handle, with outcomes: [Outcome], endsRequest: Bool = false,
        at now: Now, into effects: inout Effects
    ) {
        guard var exchange = exchanges.remove(handle) else { return }
        turnWeight += exchange.batch.received(outcomes)
        exchange.isCutShort = endsRequest
        if exchange.isExpired { exchange.batch.abandon(.deadlineExceeded) }
        if endsRequest { exchange.batch.abandon(.noLeader) }
        if let run = exchange.batch.nextRun() {
            goOn(exchange, with: run, at: now, into: &effects)
        } else {
            finish(exchange, at: now, into: &effects)
        }
    }

    /// Responds to a request whose commands all have an outcome.
    // Hot path: nearly every answer is small, and none of those is deferred.
    mutating func finish(
        _ exchange: consuming CommandExchange, at now: Now, into effects: inout Effects
    ) {
        guard exchange.parent == nil else { return finishPart(exchange, at: now, into: &effects) }
        places[exchange.context.exchange] = nil
        unansweredBytes -= exchange.answerBytes
        guard !exchange.isCancelled else {
            effects.append(.released(exchange.context.exchange))
            return
        }
        var outcomes = exchange.answer ?? exchange.batch.outcomes
        let byteCount = outcomes.reduce(0) { $0 + $1.byteCount }
        if byteCount >= Limits.sharedAnswerBytes, exchange.answer == nil {
            let shared = largeValues.share(&outcomes, for: exchange.request.commands)
            // Deferred responses go first, even if this turn has budget left.
            if !unanswered.isEmpty || answerBytes >= Limits.answerBytesPerTurn {
                exchange.answer = outcomes
                exchange.answerBytes = byteCount - shared
                if deferResponse(&exchange, at: now) { return }
                outcomes = exchange.answer ?? outcomes
            }
        }
        answerBytes += byteCount
        let known =
            byteCount >= Limits.sharedAnswerBytes
            ? largeValues.fingerprint(of: outcomes, for: exchange.request.answer.lane) : nil
        let response = API.respond(
            to: exchange.request, with: outcomes, served: exchange.served, known: known,
            requestID: exchange.context.requestID)
        let failure = outcomes.lazy.compactMap(\.failure).first
        answer(exchange.context, response, failure: failure, at: now, into: &effects)
    }

    mutating func answer(
        _ context: ExchangeContext, _ response: Response, failure: String? = nil, at now: Now,
        into effects: inout Effects
    ) {
        let duration = now.instant.nanoseconds - context.startedAt.nanoseconds
        counters.count(context, response, nanoseconds: duration)
        let record = AccessRecord(
            method: context.method, route: context.route, status: response.status,
            code: response.problem, failure: failure, requestID: context.requestID,
            nanoseconds: duration, responseBytes: response.body.count)
        effects.append(.respond(context.exchange, response, record))
    }
}

extension Outcome {
    /// Why the store failed at a command.
    fileprivate var failure: String? {
        if case .refused(.storageFailed(let reason)) = self { reason } else { nil }
    }
}
