/// Collects the parts of this store's `SupportReport`.
///
/// They are collected side by side, and one that hangs is left out, because a report is needed
/// when something hangs.
internal import API
internal import Base
internal import ClusterAdmin
internal import Dispatch
internal import Gateways
internal import JSONBytes
internal import Logging
internal import NIOCore
internal import Placement
internal import Raft
internal import Replication
internal import Shards
internal import Storage
internal import Synchronization
internal import Telemetry
internal import Transactions

extension Surveyor {
    private typealias Adding = @Sendable (SupportReport.Part, SupportReport.Content?) -> Void

    /// Writes the reports, which have megabytes in a large cluster.
    private static let writer = DispatchQueue(label: "report")
    /// Reads the stored settings, and may hang with the disk.
    private static let disk = DispatchQueue(label: "report-disk")

    func collectReport(done: @escaping @Sendable ([Finding]?) -> Void) {
        let open = Mutex<SupportReport?>(SupportReport(store: reader.own, at: Clocks.wall()))
        let finish: @Sendable () -> Void = {
            guard let report = open.withLock({ $0.take() }) else { return }
            Self.writer.async { done([report.finding]) }
        }
        _ = peers.loop.schedule(at: Clocks.monotonic() + Limits.reportWait / 2, finish)
        collectParts { part, content in
            if open.withLock({ $0?.add(part, content) }) == true { finish() }
        }
    }

    private func collectParts(_ add: @escaping Adding) {
        add(.status, .json(status))
        Self.disk.async { [node = diagnosis.settings, state = reader.state, hub = peers.settings] in
            // A part that cannot be read is named in `missing_parts`.
            add(.settings, try? .json(Self.settings(of: node, state, in: hub.openView())))
        }
        scraper.collect { add(.metrics, .metrics($0)) }
        reader.stores(about: reader.own) { [self] result in
            guard case .success(.stores(let report)) = result else {
                return [.stores, .moves, .health].forEach { add($0, nil) }
            }
            add(.stores, .cluster(.stores(report)))
            addHealth(to: report) { add(.health, .cluster(.stores($0))) }
            let isKnown = !report.isActive || report.overview != nil
            add(.moves, isKnown ? .cluster(.moves(report.overview)) : nil)
        }
        let groups = peers.switchboard.all.first?.inspect { $0.regions().map(\.route.region) }
        InspectedRegion.collect(groups ?? [], on: peers) { [reader] regions in
            let reports = regions.map {
                RegionListing.report(
                    $0.status, matchIndexes: $0.matchIndexes, reaches: reader.reaches)
            }
            add(.regions, .cluster(.regions(reports, next: nil)))
        }
        begin(.load, among: [], wait: Limits.loadSurveyWait) { survey in
            let load = ClusterReport.load(survey.sum.load, keyCount: 0, missing: [])
            add(.load, survey.isComplete ? .cluster(load) : nil)
        }
        let lists: [(SupportReport.Part, Inquiry.Topic, limit: Int)] = [
            (.requests, .requests, Limits.findingsMax),
            (.slowRequests, .slowRequests, Limits.findingsMax),
            (.events, .events, SupportReport.eventsMax),
        ]
        for (part, topic, limit) in lists {
            var inquiry = Inquiry(topic)
            inquiry.limit = limit
            find(inquiry) { [inquiry] in add(part, $0.map { .findings(inquiry.select($0)) }) }
        }
    }

    private var status: Bytes {
        let info = diagnosis.info
        var json = JSONWriter()
        json.beginObject()
        json.member("version", info.version)
        json.member("revision", info.revision)
        json.member("node_id", info.nodeID)
        json.member("started_at", info.startedAt.wall.rfc3339)
        if let leader = peers.switchboard.all.first?.inspect({ $0.firstLeader }) {
            json.member("leader_store_id", "\(leader)")
        }
        if let bound = info.memoryBoundBytes { json.member("memory_bound_bytes", bound) }
        if let serviceProblem { json.member("not_serving", serviceProblem) }
        if let problem = restart.problem { json.member("restart_problem", problem.text) }
        json.endObject()
        return json.bytes
    }

    /// Those of the cluster come from this store's copy, which needs no majority.
    private static func settings(
        of node: NodeSettings, _ state: ClusterState?, in view: any EngineView
    ) throws(StorageError) -> Bytes {
        var json = JSONWriter()
        json.beginObject()
        json.member("cores", node.cores)
        json.member("connections", node.connections)
        if let bytes = node.cacheBytes { json.member("cache_bytes", bytes) }
        if let bytes = node.regionBytes { json.member("region_bytes", bytes) }
        if let bytes = node.capacityBytes { json.member("capacity_bytes", bytes) }
        json.member("tls", node.tls != nil)
        json.member("traces", node.collector != nil)
        json.member("failpoints", node.servesFailpoints)
        json.member("log_level", node.log.level.rawValue)
        json.member("slow_ms", node.log.slowNanoseconds / 1_000_000)
        var state = state
        if state == nil { state = try ClusterState.stored(in: view) }
        if let state { json.write(state.settings) }
        let stored = try ClusterSettings(view.get(.raw, ClusterSettings.key, tier: .disk))
        if let seconds = stored?.historySeconds { json.member("history_seconds", seconds) }
        json.endObject()
        return json.bytes
    }
}
