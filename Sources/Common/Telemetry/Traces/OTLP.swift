/// The messages of the OpenTelemetry protocol for traces.
///
/// The field numbers are those of `trace.proto`, `common.proto` and `trace_service.proto` in
/// opentelemetry-proto, version 1.
package import Base

package enum OTLP {
    private enum Kind: UInt64 {
        case server = 2
        case client = 3
    }

    /// The bits of `Span.flags`: sampled, with a known origin of the parent, which may be remote.
    private static let (localFlags, remoteFlags): (Bytes, Bytes) = ([1, 1, 0, 0], [1, 3, 0, 0])
    private static let statusError: UInt64 = 2

    /// Returns elements of `ScopeSpans.spans`, so that those of several traces can be joined.
    /// - Parameter origin: the Unix time of `Instant.origin`, in nanoseconds.
    package static func spans(
        of trace: RequestTrace, origin: UInt64, using generator: inout SeededGenerator
    ) -> Bytes {
        func drawID() -> Bytes { withUnsafeBytes(of: max(1, generator.next())) { Bytes($0) } }
        let (context, root) = (trace.context, drawID())
        let traceID = context.traceID.isEmpty ? drawID() + drawID() : context.traceID
        func begin(_ kind: Kind, _ name: String, _ start: Instant, _ end: Instant) -> Bytes {
            var span = Bytes()
            span.appendField(1, bytes: traceID)
            span.appendField(2, bytes: kind == .server ? root : drawID())
            span.appendField(3, bytes: context.state)
            span.appendField(4, bytes: kind == .server ? context.parentID : root)
            span.appendField(5, bytes: Bytes(name.utf8))
            span.appendField(6, varint: kind.rawValue)
            span.appendField(7, fixed64: origin &+ start.nanoseconds)
            span.appendField(8, fixed64: origin &+ max(start, end).nanoseconds)
            span.appendTag(16, .fixed32)
            return span + (kind == .server && !context.parentID.isEmpty ? remoteFlags : localFlags)
        }
        var span = begin(.server, "\(trace.method) \(trace.route)", trace.start, trace.end)
        span.appendAttribute("http.request.method", trace.method)
        span.appendAttribute("http.route", trace.route)
        span.appendAttribute("http.response.status_code", UInt64(trace.status))
        span.appendAttribute("client.address", trace.client)
        if let token = trace.token { span.appendAttribute("martlet.token", token) }
        span.appendAttribute("martlet.work", trace.work)
        span.appendAttributes(trace.phases)
        if trace.status >= 500 {
            span.appendAttribute("error.type", "\(trace.status)")
            span.appendMessage(15) { $0.appendField(3, varint: statusError) }
        }
        var spans = Bytes()
        spans.appendField(2, bytes: span)
        for call in trace.calls.prefix(RequestTrace.callsMax) {
            span = begin(.client, call.name, call.start, call.end)
            if let store = call.store { span.appendAttribute("martlet.store", UInt64(store)) }
            span.appendAttribute("martlet.region", call.region)
            span.appendAttributes(call.phases)
            spans.appendField(2, bytes: span)
        }
        return spans
    }

    /// An `ExportTraceServiceRequest` with the results of `spans`.
    package static func request(_ spans: Bytes, node: String, version: String) -> Bytes {
        var request = Bytes()
        request.appendMessage(1) { resourceSpans in
            resourceSpans.appendMessage(1) { resource in
                resource.appendAttribute("service.name", "martlet", field: 1)
                resource.appendAttribute("service.version", version, field: 1)
                resource.appendAttribute("service.instance.id", node, field: 1)
            }
            resourceSpans.appendMessage(2) { scopeSpans in
                scopeSpans.appendMessage(1) { $0.appendField(1, bytes: Bytes("martlet".utf8)) }
                scopeSpans += spans
            }
        }
        return request
    }

    /// Reads `partial_success.rejected_spans` of an `ExportTraceServiceResponse`.
    package static func rejectedSpans(in response: Bytes) throws(DecodeError) -> Int {
        func findFirst(in reader: inout WireReader) throws(DecodeError) -> WireReader.Field? {
            while let field = try reader.next() {
                if field.number == 1 { return field }
                try reader.skip(field)
            }
            return nil
        }
        var reader = WireReader(response)
        guard let success = try findFirst(in: &reader) else { return 0 }
        reader = try reader.message(success)
        guard let count = try findFirst(in: &reader) else { return 0 }
        return Int(clamping: try reader.varint(count))
    }
}

extension Bytes {
    private static let spanAttributes: UInt32 = 9

    private mutating func appendAttribute(
        _ name: String, field: UInt32 = spanAttributes, value: (inout Bytes) -> Void
    ) {
        appendMessage(field) { pair in
            pair.appendField(1, bytes: Bytes(name.utf8))
            pair.appendMessage(2, value)
        }
    }

    fileprivate mutating func appendAttribute(
        _ name: String, _ text: String, field: UInt32 = spanAttributes
    ) {
        appendAttribute(name, field: field) { $0.appendField(1, bytes: Bytes(text.utf8)) }
    }

    fileprivate mutating func appendAttribute(_ name: String, _ number: UInt64) {
        appendAttribute(name) { $0.appendField(3, optionalVarint: number) }
    }

    fileprivate mutating func appendAttributes(_ phases: [RequestTrace.Phase]) {
        for phase in phases where phase.nanoseconds > 0 {
            appendAttribute("martlet.\(phase.name)_ms") {
                $0.appendField(4, fixed64: (Double(phase.nanoseconds) / 1e6).bitPattern)
            }
        }
    }
}
