/// Sends spans to an OpenTelemetry collector over HTTP.
///
/// An event loop only encodes its spans and adds them to the `SpanQueue`. One task sends them, on
/// the threads of the HTTP client, so no request ever waits for the collector.
internal import Base
package import HTTP
internal import Logging
internal import Node
internal import Synchronization
internal import Telemetry

package struct TraceCollector: Sendable {
    package var origin: Origin
    package var headers: [ClientHeader] = []
    package var trust = TLSContext.Trust.system
    /// The traced share of the requests without a `traceparent`.
    package var partsPerMillion = 0

    package init(_ origin: Origin) { self.origin = origin }
}

final class TraceExporter: Sendable {
    /// The default of OTLP.
    private static let timeout = Duration.seconds(10)
    /// How long a node that stops waits for the collector to take its last spans.
    private static let lastWait = Duration.seconds(1)
    /// A response has only a count and a message.
    private static let responseBytesMax = 64 << 10
    private static let mediaType = "application/x-protobuf"

    private let client: HTTPClient
    private let headers: [ClientHeader]
    private let resource: (node: String, version: String)
    private let logger: Logger
    private let queue = Mutex(SpanQueue())
    private let generator = Mutex(SeededGenerator(seed: .random(in: 0 ... .max)))
    private let sender = Mutex<Task<Void, Never>?>(nil)
    private let isFailing = Atomic(false)

    init?(_ collector: TraceCollector?, of node: NodeInfo, logger: Logger) {
        guard let collector else { return nil }
        var options = ClientOptions(version: .http1, trust: collector.trust)
        (options.responseTimeout, options.responseBytesMax) = (Self.timeout, Self.responseBytesMax)
        options.isCancellable = true
        client = HTTPClient(collector.origin, options: options)
        headers = collector.headers + [ClientHeader("content-type", Self.mediaType)]
        (resource, self.logger) = ((node.nodeID, node.version), logger)
        sender.withLock { $0 = Task { await self.sendUntilCancelled() } }
    }

    /// Can be called from any thread.
    func export(_ trace: RequestTrace) {
        let now = Clocks.monotonic()
        guard queue.withLock({ $0.admit(spanCount: trace.spanCount, at: now) }) else { return }
        var ids = generator.withLock { $0.split() }
        let spans = OTLP.spans(of: trace, origin: Clocks.originNanoseconds(), using: &ids)
        queue.withLock { $0.add(spans, spanCount: trace.spanCount) }
    }

    func measure(into scrape: inout Scrape) { queue.withLock { $0.measure(into: &scrape) } }

    func finish() async {
        let running = sender.withLock { $0.take() }
        running?.cancel()
        await running?.value
        await withTaskGroup { group in
            group.addTask { [self] in
                while !Task.isCancelled, await sendBatch() != nil {
                    if isFailing.load(ordering: .relaxed) { return }
                }
            }
            group.addTask { await Self.pause(Self.lastWait) }
            await group.next()
            group.cancelAll()
        }
    }

    private func sendUntilCancelled() async {
        while !Task.isCancelled {
            // The jitter keeps the nodes from returning to a restarted collector together.
            await Self.pause((sendBatch() ?? .seconds(1)) * Double.random(in: 1...1.1))
        }
    }

    private static func pause(_ duration: Duration) async {
        // The only failure of a sleep is its cancellation, which the callers check.
        try? await Task.sleep(for: duration)
    }

    /// Returns the pause before the next batch; nil if no span was waiting.
    private func sendBatch() async -> Duration? {
        guard let spans = queue.withLock({ $0.begin() }) else { return nil }
        let body = OTLP.request(spans, node: resource.node, version: resource.version)
        var outcome = SpanQueue.Outcome.unanswered
        do throws(ClientError) {
            let response = try await client.send(
                ClientRequest("POST", "/v1/traces", headers: headers, body: body))
            outcome = Self.outcome(of: response)
            note(failure: response.status / 100 == 2 ? nil : "status \(response.status)")
        } catch {
            // The collector has answered and may have the spans, so a repetition would double them.
            if case .responseTooLarge = error { outcome = .accepted(rejectedSpans: .max) }
            if !Task.isCancelled { note(failure: "\(error)") }
        }
        return queue.withLock { $0.finish(outcome) }
    }

    private static func outcome(of response: ClientResponse) -> SpanQueue.Outcome {
        guard response.status / 100 == 2 else {
            let seconds = response["retry-after"].flatMap { UInt32($0) }
            return .refused(status: response.status, retryAfter: seconds.map { .seconds($0) })
        }
        // Some collectors answer with JSON or text. Their status still says that they took all.
        return .accepted(rejectedSpans: (try? OTLP.rejectedSpans(in: response.body)) ?? 0)
    }

    private func note(failure: String?) {
        guard isFailing.exchange(failure != nil, ordering: .relaxed) != (failure != nil) else {
            return
        }
        guard let failure else {
            return logger.notice(
                "the collector takes spans again", metadata: ["event": "collector_returned"])
        }
        logger.warning(
            "the collector does not take spans; requests are not affected",
            metadata: [
                "event": "collector_failed", "reason": "\(failure)",
                "try": "check --otlp-endpoint (OTLP over HTTP has port 4318) and the credentials",
            ])
    }
}
