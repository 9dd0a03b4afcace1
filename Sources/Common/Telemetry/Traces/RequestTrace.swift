/// The spans of one request: that of the server, and one for each call of a region.
///
/// The gateway measures all of them on its own clock. No field can contain a key.
package import Base

package struct RequestTrace: Hashable, Sendable {
    package struct Phase: Hashable, Sendable {
        package var name: String
        package var nanoseconds: UInt64

        package init(_ name: String, nanoseconds: UInt64) {
            (self.name, self.nanoseconds) = (name, nanoseconds)
        }
    }

    package struct Call: Hashable, Sendable {
        package var name: String
        /// nil if no store has replied.
        package var store: UInt32?
        package var region: UInt64
        package var start: Instant
        package var end: Instant
        package var phases: [Phase]

        package init(
            name: String, store: UInt32?, region: UInt64, start: Instant, end: Instant,
            phases: [Phase]
        ) {
            (self.name, self.store, self.region) = (name, store, region)
            (self.start, self.end, self.phases) = (start, end, phases)
        }
    }

    /// Further calls get no span, because a scan may make millions.
    package static let callsMax = 64

    package var context: TraceContext
    package var method: String
    /// The template of the path.
    package var route: String
    package var status: Int
    /// The IP address.
    package var client: String
    package var token: String?
    package var work: UInt64
    package var start: Instant
    package var end: Instant
    package var phases: [Phase] = []
    package var calls: [Call] = []

    package init(
        _ context: TraceContext, method: String, route: String, status: Int, client: String,
        token: String?, work: UInt64, start: Instant, end: Instant
    ) {
        (self.context, self.method, self.route, self.status) = (context, method, route, status)
        (self.client, self.token, self.work) = (client, token, work)
        (self.start, self.end) = (start, end)
    }

    package var spanCount: Int { 1 + min(calls.count, Self.callsMax) }
}
