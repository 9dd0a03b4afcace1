/// Keeps the slow requests of all cores, and writes them to the log without their keys.
internal import API
internal import Base
internal import ClusterAdmin
internal import Logging
internal import NIOCore
internal import Node
internal import Replication
internal import Synchronization

final class SlowLog: Sendable {
    private let logger: Logger
    private let requests = Mutex(SlowRequests())

    init(logger: Logger) { self.logger = logger }

    var all: [RequestSummary] { requests.withLock { $0.all } }

    func add(_ request: RequestSummary, on loop: any EventLoop) {
        let now = Clocks.monotonic()
        let (isLogged, beginsPeriod) = requests.withLock { $0.add(request, at: now) }
        if beginsPeriod { _ = loop.schedule(at: now + SlowRequests.period) { self.endPeriod() } }
        guard isLogged else { return }
        var fields = Self.fields(of: request, event: "slow_request")
        fields["request_id"] = "\(String(decoding: request.requestID, as: UTF8.self))"
        for phase in request.cost.phases.used {
            fields["\(phase.name)_us"] = "\(request.cost.phases[phase])"
        }
        logger.warning("slow request: \(Self.describe(request))", metadata: fields)
    }

    func amend(_ id: RunningRequestID, by cost: CallCost) {
        requests.withLock { $0.amend(id, by: cost) }
    }

    /// Is also called when the node stops, because a restart often follows slow requests.
    func endPeriod() {
        guard let (count, slowest) = requests.withLock({ $0.endPeriod() }) else { return }
        var fields = Self.fields(of: slowest, event: "slow_requests")
        fields["count"] = "\(count)"
        let subject = count == 1 ? "1 slow request" : "\(count) slow requests, the slowest"
        logger.notice("\(subject): \(Self.describe(slowest))", metadata: fields)
    }

    private static func describe(_ request: RequestSummary) -> String {
        let cost = request.cost
        return
            "\(request.method.name) \(request.route.template) took \(cost.phases.total / 1_000) ms"
            + ", mostly in \(cost.longestPhase.name)" + (cost.store.map { " on store \($0)" } ?? "")
    }

    private static func fields(of request: RequestSummary, event: String) -> Logger.Metadata {
        let cost = request.cost
        var fields: Logger.Metadata = [
            "event": "\(event)", "method": "\(request.method.name)",
            "route": "\(request.route.template)", "from": "\(request.client)",
            "duration_ms": "\(cost.phases.total / 1_000)", "phase": "\(cost.longestPhase.name)",
            "work": "\(cost.work)",
        ]
        if let status = request.status { fields["status"] = "\(status)" }
        if let token = request.token { fields["caller"] = "\(token)" }
        if let subject = request.subject { fields["caller_subject"] = "\(subject)" }
        if let region = cost.region { fields["region"] = "\(region)" }
        if let store = cost.store { fields["region_store"] = "\(store)" }
        return fields
    }
}
