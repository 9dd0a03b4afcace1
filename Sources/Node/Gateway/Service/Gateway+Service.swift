/// Requests about the node itself, which a gateway answers without a shard.
internal import API
package import Base
internal import Failpoints
package import Replication
internal import Storage
internal import Telemetry

extension Gateway {
    func serviceResponse(
        _ operation: Operation, _ context: ExchangeContext, at now: Now
    ) -> Response {
        let requestID = context.requestID
        switch operation {
        case .limits(let pretty): return .limits(pretty: pretty, requestID: requestID)
        case .status(let pretty):
            return .status(report(at: now), pretty: pretty, requestID: requestID)
        case .root(let pretty):
            return .root(version: info.version, pretty: pretty, requestID: requestID)
        case .openAPI(let form): return .openAPI(form, requestID: requestID)
        case .liveness: return .liveness(requestID: requestID)
        case .readiness(let verbose):
            return .readiness(checks, verbose: verbose, requestID: requestID)
        case .problem(let code): return .explanation(of: code, requestID: requestID)
        case .commands, .metrics, .failpoints, .stores:
            invariant(false, "\(context.route) is not answered by the gateway alone")
            return Response(Problem(.internal, "No answer."), requestID: requestID)
        }
    }

    /// A ready node accepts requests and can store their data. An election does not affect
    /// readiness; otherwise one dead node would take all others out of service for a second.
    private var checks: [HealthCheck] {
        let space = disk.map { disk in
            disk.lacksFiles
                ? "\(disk.freeFiles ?? 0) inodes are free"
                : "\(disk.freeBytes) of \(disk.capacityBytes) bytes are free"
        }
        let need = disk.flatMap { disk in
            disk.isFull
                ? "; writes need \(disk.lacksFiles ? disk.neededFiles : disk.neededBytes)" : nil
        }
        let pace = hasSlowDisk ? "; its syncs are slow, so other stores lead if they can" : ""
        let progress =
            switch (hasCaughtUp, leader) {
            case (true, _): "yes"
            case (false, .unknown): "no store is known to lead since this one started"
            case (false, _): "entries committed before this store started are still missing"
            }
        let failure = storeFailure.map { "a write failed, the node ends: \($0)" }
        return [
            HealthCheck(
                name: "accepting_requests", isPassing: !isStopping,
                detail: isStopping ? "the node is draining and will stop" : "yes"),
            HealthCheck(
                name: "not_drained", isPassing: !isDrained,
                detail: isDrained
                    ? "this store was drained; it is ready again when it leads or restarts"
                    : "yes"),
            HealthCheck(name: "caught_up", isPassing: hasCaughtUp, detail: progress),
            HealthCheck(
                name: "member", isPassing: removal == nil && claim == nil,
                detail: removal ?? claim?.reason ?? "yes"),
            HealthCheck(
                name: "store_writable",
                isPassing: storeFailure == nil && disk?.isFull != true,
                detail: failure ?? (space ?? "free space is not known yet") + (need ?? "") + pace),
        ]
    }

    private func report(at now: Now) -> NodeReport {
        let leader: StoreID? =
            switch leader {
            case .here: info.store
            case .store(let store): store
            case .unknown: nil
            }
        return NodeReport(
            version: info.version, revision: info.revision, nodeID: info.nodeID,
            store: info.store, leader: leader,
            startedAt: info.startedAt.wall,
            uptime: now.instant.since(info.startedAt.instant), engine: info.engine,
            memoryBoundBytes: info.memoryBoundBytes,
            diskFreeBytes: disk?.freeBytes ?? 0,
            diskCapacityBytes: disk?.capacityBytes ?? 0, checks: checks)
    }

    mutating func refuse(
        _ request: Request, _ exchange: ExchangeID, _ problem: Problem, at now: Now,
        into effects: inout Effects
    ) {
        let routed = router.route(request, generatedID: names.next())
        let context = ExchangeContext(
            exchange: exchange, method: request.method, route: routed.route,
            requestID: routed.requestID, startedAt: now.instant)
        let response = Response(problem, requestID: routed.requestID)
        answer(context, response, at: now, into: &effects)
    }

    /// Why this store takes no requests for keys; nil for a member of its cluster.
    ///
    /// A removed store never hears again who leads, so no later try succeeds there. A store that
    /// began an empty cluster at the address of another cluster's store has none of the keys that
    /// clients look for, and what they wrote there would be thrown away with it.
    var problemOfOutsider: Problem? {
        if removal != nil {
            var problem = Problem(
                .notReady, "This store was removed from its cluster. Ask another one.")
            problem.isFinal = true
            return problem
        }
        guard let claim, claim.refusesKeys else { return nil }
        return Problem(.notReady, claim.reason)
    }

    mutating func refuse(
        _ context: ExchangeContext, _ problem: Problem, at now: Now, into effects: inout Effects
    ) {
        let response = Response(problem, requestID: context.requestID)
        answer(context, response, at: now, into: &effects)
    }

    mutating func scraped(
        _ token: ScrapeToken, _ scrape: Scrape, at now: Now, into effects: inout Effects
    ) {
        guard let exchange = removeScrape(ScrapeExchange.Handle(number: token)),
            case .metrics(let format) = exchange.question
        else { return }
        let response = Response.metrics(
            scrape.exposition(format), format, requestID: exchange.context.requestID)
        answer(exchange.context, response, at: now, into: &effects)
    }

    mutating func failpoints(
        _ token: ScrapeToken, _ states: [FailpointState], at now: Now, into effects: inout Effects
    ) {
        guard let exchange = removeScrape(ScrapeExchange.Handle(number: token)),
            case .failpoints(let command, let pretty) = exchange.question
        else { return }
        let response = Response.failpoints(
            states, of: command, pretty: pretty, requestID: exchange.context.requestID)
        answer(exchange.context, response, at: now, into: &effects)
    }

    mutating func stores(
        _ token: ScrapeToken, _ result: Result<ClusterReport, Problem>, at now: Now,
        into effects: inout Effects
    ) {
        guard let exchange = removeScrape(ScrapeExchange.Handle(number: token)),
            case .stores(let pretty, _) = exchange.question
        else { return }
        let requestID = exchange.context.requestID
        var result = result
        if case .success(.stores(var report)) = result {
            report.outsider = removal ?? claim?.reason
            result = .success(.stores(report))
        }
        let response: Response =
            switch result {
            case .success(let report): .cluster(report, pretty: pretty, requestID: requestID)
            case .failure(let problem): Response(problem, requestID: requestID)
            }
        answer(exchange.context, response, at: now, into: &effects)
    }
}

/// Another cluster's claim on this store or its address.
package struct OutsideClaim: Hashable, Sendable {
    /// The fact and the next step, for an operator.
    package var reason: String
    /// Whether requests for keys are refused, and not only readiness withdrawn. A store that has
    /// the keys keeps answering, since the other cluster may be the one that is wrong.
    package var refusesKeys: Bool

    package init(reason: String, refusesKeys: Bool) {
        self.reason = reason
        self.refusesKeys = refusesKeys
    }
}

/// Information about a node that is constant while it runs.
package struct NodeInfo: Sendable {
    package var version: String
    package var revision: String
    package var nodeID: String
    package var store: StoreID
    package var engine: String
    /// Memory that the engine stays below; nil if nothing bounds it.
    package var memoryBoundBytes: UInt64?
    package var startedAt: Now
    /// Whether `/v1/debug/failpoints` is served.
    package var hasFailpoints: Bool

    package init(
        version: String, revision: String, nodeID: String, store: StoreID, engine: String,
        memoryBoundBytes: UInt64?, startedAt: Now, hasFailpoints: Bool = false
    ) {
        self.version = version
        self.revision = revision
        self.nodeID = nodeID
        self.store = store
        self.engine = engine
        self.memoryBoundBytes = memoryBoundBytes
        self.startedAt = startedAt
        self.hasFailpoints = hasFailpoints
    }
}
