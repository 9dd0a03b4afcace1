/// Answers the inquiries about this store's running and slow requests, and cancels one of them.
internal import API
internal import Base
internal import NIOCore
internal import Node
internal import Placement

extension Surveyor {
    func findRequests(_ inquiry: Inquiry, done: @escaping @Sendable ([Finding]?) -> Void) {
        let cores = peers.switchboard.all
        guard let first = cores.first else { return done(nil) }
        switch inquiry.topic {
        case .cancellation:
            guard let id = inquiry.name.flatMap(RunningRequestID.init), id.core < cores.count else {
                return done([])
            }
            Self.cancel(id, on: cores[id.core], diagnosis.profiler, done: done)
        case .slowRequests:
            let slow = first.services.access.slow.all.reversed().filter {
                inquiry.covers($0.startedAt, name: $0.token)
            }
            done(slow.sorted { $0.startedAt > $1.startedAt }.prefix(inquiry.limit).map(\.finding))
        default: Self.list(inquiry, on: cores[...], after: [], done: done)
        }
    }

    private static func list(
        _ inquiry: Inquiry, on cores: ArraySlice<Core>, after found: [Finding],
        done: @escaping @Sendable ([Finding]?) -> Void
    ) {
        guard let core = cores.first else { return done(found) }
        core.loop.execute {
            let now = Now(instant: Clocks.monotonic(), wall: Clocks.wall())
            let own = core.units.gateway.runningRequests(inquiry, at: now).map(\.finding)
            list(inquiry, on: cores.dropFirst(), after: inquiry.select(found + own), done: done)
        }
    }

    private static func cancel(
        _ id: RunningRequestID, on core: Core, _ profiler: Profiler,
        done: @escaping @Sendable ([Finding]?) -> Void
    ) {
        core.loop.execute {
            guard core.units.gateway.isRunning(id) else { return done([]) }
            let isProfile = core.units.gateway.isProfile(id)
            core.post([.gateway(.interrupted(id))])
            if isProfile { profiler.interrupt() }
            done([Finding(at: Clocks.wall(), json: Bytes(#"{"id":"\#(id.text)"}"#.utf8))])
        }
    }
}

extension RequestSummary {
    fileprivate var finding: Finding { Finding(at: startedAt, json: json) }
}
