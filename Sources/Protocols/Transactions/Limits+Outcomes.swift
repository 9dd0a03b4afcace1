/// Limits of questions about the outcome of a request.
package import Base

extension Limits {
    /// Seconds by which the clock of the node that dates a request may be ahead of the cluster's
    /// time. A question treats the record of the request as deleted so much earlier.
    package static let outcomeClockSeconds: UInt64 = 600
}
