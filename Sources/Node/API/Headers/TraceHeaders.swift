/// Passes the header fields of W3C Trace Context to the sampler.
package import Telemetry

extension TraceSampler {
    /// Returns nil unless the request is traced.
    package mutating func sample(_ headers: RequestHeaders) -> TraceContext? {
        guard headers[.traceparent] != nil else { return sample(parents: [], states: []) }
        return sample(
            parents: headers.fields.filter { $0.name == .traceparent }.map(\.value),
            states: headers.fields.filter { $0.name == .tracestate }.map(\.value))
    }
}
