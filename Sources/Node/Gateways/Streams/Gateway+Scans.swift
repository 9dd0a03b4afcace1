/// Feeds a stream with the pages of a scan or a query (`PagedStream`).
///
/// Each page is a request of its own with a new deadline, so it crosses regions and waits for a
/// leader like any other. At most one page is read before the client has taken the previous one.
internal import API
internal import Base
internal import Commands
internal import Coordination
internal import Messages
internal import Replication
internal import TokenRules
internal import Transactions

extension Gateway {
    /// The scans of one subject on a core. The default of `streams` alone would let it take all.
    private static let scansPerSubject = Limits.scanStreamsPerCore / 4

    /// - Returns: the reason if the scan is refused.
    mutating func openScan(
        _ scan: any PagedStream, _ context: ExchangeContext, at now: Now,
        into effects: inout Effects
    ) -> Problem? {
        guard !health.isStopping else { return .streamOfStoppingNode }
        let held = scans.keys.count { streams[$0]?.context.holder == context.holder }
        if let caller = context.caller, caller.signIn != nil, caller.stored.terms.streams == nil,
            held >= Self.scansPerSubject
        {
            let limit = UInt64(Self.scansPerSubject)
            return .rateLimited(caller, "streamed reads of a subject on a core", limit, wait: .zero)
        }
        if scans.count >= Limits.scanStreamsPerCore,
            let idle = streams.idlest(of: scans.keys, at: now.instant)
        {
            cancel(idle, at: now, into: &effects)
        }
        let excess = scans.count - Limits.scanStreamsPerCore
        guard
            excess < 0
                || Headroom(beyond: Limits.scanStreamsPerCore)
                    .admits(1, to: context.holder, holding: held, excess: excess)
        else { return .tooManyScanStreams }
        scans[context.exchange] = scan
        streams.open(context)
        return nil
    }

    /// If all places are taken, the front asks again until a slow client must have lost its own.
    mutating func refuseStream(
        _ context: ExchangeContext, _ problem: Problem, timeout: Duration, at now: Now,
        into effects: inout Effects
    ) {
        var response = Response(problem, requestID: context.requestID)
        if problem.code == .overloaded, context.route != .restore {
            response.repetition = Response.Repetition(
                startedAt: context.startedAt, within: min(timeout, Limits.streamIdleMax * 3),
                shortage: context.route == .backup ? .backups : .scans)
        }
        answer(context, response, at: now, into: &effects)
    }

    /// Tells region 1 of the last page of a scan, and of a first one that no region could report.
    mutating func reportPage(
        _ page: borrowing CommandExchange, at now: Now, into effects: inout Effects
    ) {
        guard page.context.route != .value, page.context.route != .rawValue,
            case .transaction(let scan)? = page.request.commands.first,
            case .scan? = scan.then.first, page.reads.rule == nil, page.answer == nil,
            case .transaction(let found)? = page.batch.outcomes.first
        else { return }
        if scan.use == .page, !found.hasNextPage {
            report(VersionUse(.scanEnds, of: found.version), at: now, into: &effects)
        } else if scan.asOf == .latest, found.hasNextPage,
            routing.regions.route(ofAll: page.request.commands) == nil
        {
            report(VersionUse(.scanBegins, of: found.version), at: now, into: &effects)
        }
    }

    /// Takes a page that has its outcome.
    mutating func finishPage(_ page: CommandExchange, at now: Now, into effects: inout Effects) {
        let (context, exchange) = (page.context, page.context.exchange)
        var outcomes = page.batch.outcomes
        conceal(&outcomes, from: context)
        // A slow client would otherwise hold its version for as long as its JWT lasts.
        if let caller = context.caller,
            let oldest = page.request.versionLimit(exceededBy: caller, at: time.earliest(at: now))
        {
            outcomes[0] = .refused(.versionExpired(oldest: oldest))
        }
        let outcome = outcomes[0]
        if watches[exchange] != nil {
            return finishSnapshot(outcome, of: exchange, at: now, into: &effects)
        }
        // The head of the stream, or the problem of this page.
        let response = API.respond(
            to: page.request, with: [outcome], served: page.reads.served,
            requestID: context.requestID)
        if scans[exchange]?.isReadingAhead == true {
            if response.problem == nil {
                scans[exchange]?.receive(outcome)
            } else {
                scans[exchange]?.failAhead()
            }
            return
        }
        let hasBegun = streams[exchange]?.begunAt != nil
        switch (response.problem, hasBegun) {
        case (nil, false) where context.method == .head:
            scans[exchange] = nil
            beginStream(exchange, with: response, at: now.instant, into: &effects)
            endStream(exchange, with: .end, into: &effects)
        case (nil, false):
            scans[exchange]?.receive(outcome)
            beginStream(exchange, with: response, at: now.instant, into: &effects)
        case (nil, true):
            scans[exchange]?.receive(outcome)
            guard let request = scans[exchange]?.readAhead() else {
                return resumeStream(exchange, at: now, into: &effects)
            }
            // The lines follow in the next turn, so that the read begins before they are written.
            streams.markReady(exchange, at: now.instant)
            readPage(request, context, at: now, into: &effects)
        case (_?, false):
            forgetScan(exchange)
            answer(context, response, failure: outcome.failure, at: now, into: &effects)
        case (let problem?, true):
            scans[exchange]?.interrupt()
            feedScan(exchange, problem: problem, failure: outcome.failure, at: now, into: &effects)
        }
    }

    /// Takes the next step of a scan.
    /// - Parameter problem: the cause if the scan was interrupted. Only a stopping node interrupts
    ///   a scan that then continues to the end of its line.
    mutating func feedScan(
        _ exchange: ExchangeID, problem: ProblemCode = .notReady, failure: String? = nil,
        at now: Now, into effects: inout Effects
    ) {
        guard let context = streams[exchange]?.context, let step = scans[exchange]?.next()
        else { return invariant(false, "an open stream has a producer") }
        switch step {
        case .part(let lines):
            turn.spend(answerBytes: lines.count)
            charge(context, byteCount: lines.count, at: now.instant)
            if let request = scans[exchange]?.readAhead() {
                readPage(request, context, at: now, into: &effects)
            }
            streams.send(lines, on: exchange, into: &effects)
        case .read(let request): readPage(request, context, at: now, into: &effects)
        case .wait: break
        case .complete(let line):
            scans[exchange] = nil
            if !line.isEmpty { streams.send(line, on: exchange, into: &effects) }
            endStream(exchange, with: .end, into: &effects)
        case .interrupted(let line):
            scans[exchange] = nil
            if !line.isEmpty { streams.send(line, on: exchange, into: &effects) }
            endStream(exchange, with: .abort, problem: problem, failure: failure, into: &effects)
        }
    }

    private mutating func readPage(
        _ request: CommandRequest, _ context: ExchangeContext, at now: Now,
        into effects: inout Effects
    ) {
        guard let timeout = scans[context.exchange]?.timeout else { return }
        let question = CommandQuestion(
            context: context, request: request, deadline: deadline(timeout, at: now))
        ask(question, at: now, into: &effects)
    }

    /// Ends a scan without waiting for its page or for room for its cursor.
    mutating func stopScan(
        _ exchange: ExchangeID, because problem: Problem = .streamOfStoppingNode, at now: Now,
        into effects: inout Effects
    ) {
        guard let stream = streams[exchange] else { return }
        scans[exchange]?.interrupt()
        if stream.begunAt == nil {
            forgetScan(exchange)
            refuse(stream.context, problem, at: now, into: &effects)
        } else if scans[exchange]?.isWithinLine == false {
            feedScan(exchange, problem: problem.code, at: now, into: &effects)
        }
        if case .commands(let page)? = requests.place(of: exchange) {
            abandon(page, at: now, into: &effects)
        }
    }

    private mutating func forgetScan(_ exchange: ExchangeID) {
        scans[exchange] = nil
        _ = streams.close(exchange)
    }
}
