/// A running or a slow request as operators see it, and the header `Server-Timing`.
package import API
package import Base
internal import JSONBytes
package import Messages
package import Replication
package import Telemetry

/// Microseconds for each phase.
package struct PhaseTimes: Sendable {
    private var times = InlineArray<12, UInt64>(repeating: 0)

    package init() {}

    package subscript(_ phase: RequestPhase) -> UInt64 {
        @inline(__always) get { times[Int(unsafeBitCast(phase, to: UInt8.self))] }
        @inline(__always) set { times[Int(unsafeBitCast(phase, to: UInt8.self))] = newValue }
    }

    /// The phases that are not empty.
    package var used: [RequestPhase] { RequestPhase.allCases.filter { self[$0] > 0 } }

    package var total: UInt64 { RequestPhase.allCases.reduce(0) { $0 + self[$1] } }

    /// As in `812.4`.
    package static func milliseconds(_ microseconds: UInt64) -> String {
        var fraction = String(1_000 + microseconds % 1_000).dropFirst()
        while fraction.last == "0" { fraction.removeLast() }
        return "\(microseconds / 1_000)" + (fraction.isEmpty ? "" : ".\(fraction)")
    }
}

package struct RequestCost: Sendable {
    package var phases = PhaseTimes()
    package var work: UInt64 = 0
    /// The slowest or the awaited call; nil if there is none.
    package var region: GroupID?
    package var store: StoreID?

    package init() {}

    package var serverTiming: String {
        var parts = ["total;dur=\(PhaseTimes.milliseconds(phases.total))"]
        parts += phases.used.map { "\($0.name);dur=\(PhaseTimes.milliseconds(phases[$0]))" }
        parts.append("work;desc=\(work)")
        if let store { parts.append("store;desc=\(store)") }
        if let region { parts.append("region;desc=\(region)") }
        return parts.joined(separator: ", ")
    }

    /// The time that decides whether a request is slow.
    package var busyMicroseconds: UInt64 { phases.total - phases[.idle] }

    package var longestPhase: RequestPhase {
        phases.used.filter { $0 != .idle }.max { phases[$0] < phases[$1] } ?? .other
    }
}

package struct RequestSummary: Sendable {
    /// The status of a request whose client has left, as in nginx.
    package static let clientLeft = 499

    package let id: RunningRequestID
    package let requestID: Bytes
    package let startedAt: WallTime
    package let method: Method
    package let route: Route
    package var token: String?
    /// The subject of its JWT.
    package var subject: String?
    package var client = ""
    package var key: Bytes?
    package var cost = RequestCost()
    /// nil while it runs.
    package var status: Int?

    package init(
        id: RunningRequestID, requestID: Bytes, startedAt: WallTime, method: Method, route: Route
    ) {
        (self.id, self.requestID, self.startedAt) = (id, requestID, startedAt)
        (self.method, self.route) = (method, route)
    }

    package var json: Bytes {
        var json = JSONWriter()
        func duration(_ name: StaticString, _ microseconds: UInt64) {
            json.name(name)
            Bytes(PhaseTimes.milliseconds(microseconds).utf8).withUnsafeBytes { json.embed($0) }
        }
        json.beginObject()
        json.member("id", id.text)
        json.member("request_id", requestID)
        json.member("store_id", "\(id.store)")
        json.member("started_at", startedAt.rfc3339)
        json.member("method", method.name)
        json.member("route", route.template)
        if let token { json.member("token", token) }
        if let subject { json.member("subject", subject) }
        json.member("client", client)
        if let key { json.twin("key", "key_base64", key) }
        duration("duration_ms", cost.phases.total)
        json.name("phases_ms")
        json.beginObject()
        for phase in cost.phases.used { duration(phase.name, cost.phases[phase]) }
        json.endObject()
        json.member("work", cost.work)
        if let region = cost.region { json.member("region_id", "\(region)") }
        if let store = cost.store { json.member("region_store_id", "\(store)") }
        if let status { json.member("status", status) }
        json.endObject()
        return json.bytes
    }
}

/// What a gateway tells its host about a request that has ended.
package enum RequestNews: Sendable {
    case slow(RequestSummary)
    /// The reply to a call that a slow request no longer waited for.
    case lateReply(RunningRequestID, CallCost)
    case traced(RequestTrace)
}
