/// What feeds a streamed response from a series of reads: a scan or a query.
package import Commands

package protocol PagedStream: Sendable {
    /// The time for each page.
    var timeout: Duration { get }
    /// Whether the stream has to continue before it can be interrupted.
    var isWithinLine: Bool { get }
    /// Whether a page is being read that the stream does not need yet.
    var isReadingAhead: Bool { get }

    /// Takes a page that was read successfully.
    mutating func receive(_ outcome: Outcome)
    /// Makes the stream end early.
    mutating func interrupt()
    /// What follows the parts so far. The first page must have been received.
    mutating func next() -> ScanStream.Step
    /// The request for the next page, if it should be read while the present one is written.
    mutating func readAhead() -> CommandRequest?
    /// That request has failed.
    mutating func failAhead()
}

extension CommandRequest {
    /// nil if the request does not ask for a stream.
    package func stream(timeout: Duration) -> (any PagedStream)? {
        if let scan = ScanStream(self, timeout: timeout) { return scan }
        return QueryStream(self, timeout: timeout)
    }
}
