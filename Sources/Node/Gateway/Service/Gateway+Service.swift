/// Requests about the node itself, which a gateway answers without a shard.
internal import API
internal import Base
internal import Failpoints
internal import Replication
internal import Telemetry

extension Gateway {
    func serviceResponse(
        _ operation: Operation, _ context: ExchangeContext, at now: Now
    ) -> Response {
        let requestID = context.requestID
        switch operation {
        case .limits(let pretty): return .limits(pretty: pretty, requestID: requestID)
        case .status(let pretty):
            let report = health.report(on: info, leader: routing.leader(of: .first), at: now)
            return .status(report, pretty: pretty, requestID: requestID)
        case .root(let pretty):
            return .root(version: info.version, pretty: pretty, requestID: requestID)
        case .openAPI(let form): return .openAPI(form, requestID: requestID)
        case .page(let request): return .page(request, requestID: requestID)
        case .liveness: return .liveness(requestID: requestID)
        case .readiness(let verbose):
            let checks = health.checks(leader: routing.leader(of: .first))
            return .readiness(checks, verbose: verbose, requestID: requestID)
        case .problem(let code): return .explanation(of: code, requestID: requestID)
        case .commands, .metrics, .failpoints, .stores:
            invariant(false, "\(context.route) is not answered by the gateway alone")
            return Response(Problem(.internal, "No answer."), requestID: requestID)
        }
    }

    mutating func refuse(
        _ request: Request, _ exchange: ExchangeID, _ problem: Problem, at now: Now,
        into effects: inout Effects
    ) {
        let routed = router.route(request, generatedID: names.next())
        let context = ExchangeContext(
            exchange: exchange, method: request.method, route: routed.route,
            requestID: routed.requestID, startedAt: now.instant)
        refuse(context, problem, at: now, into: &effects)
    }

    mutating func refuse(
        _ context: ExchangeContext, _ problem: Problem, at now: Now, into effects: inout Effects
    ) {
        let response = Response(problem, requestID: context.requestID)
        answer(context, response, at: now, into: &effects)
    }

    // MARK: Requests that the host answers

    /// - Returns: the token with which the host answers.
    mutating func askHost(
        _ question: ScrapeExchange.Question, _ context: ExchangeContext, within timeout: Duration,
        at now: Now
    ) -> ScrapeToken {
        let scrape = ScrapeExchange(
            context: context, question: question, deadline: deadline(timeout, at: now))
        return requests.add(scrape: scrape).number
    }

    mutating func scraped(
        _ token: ScrapeToken, _ scrape: Scrape, at now: Now, into effects: inout Effects
    ) {
        guard let exchange = requests.remove(scrape: ScrapeExchange.Handle(number: token)),
            case .metrics(let format) = exchange.question
        else { return }
        let response = Response.metrics(
            scrape.exposition(format), format, requestID: exchange.context.requestID)
        answer(exchange.context, response, at: now, into: &effects)
    }

    mutating func failpoints(
        _ token: ScrapeToken, _ states: [FailpointState], at now: Now, into effects: inout Effects
    ) {
        guard let exchange = requests.remove(scrape: ScrapeExchange.Handle(number: token)),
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
        guard let exchange = requests.remove(scrape: ScrapeExchange.Handle(number: token)),
            case .stores(let pretty, _) = exchange.question
        else { return }
        let requestID = exchange.context.requestID
        var result = result
        if case .success(.stores(var report)) = result {
            report.outsider = health.outsiderReason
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
