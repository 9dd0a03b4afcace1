/// The counters of one front since its start. The thread that renders `/metrics` reads them.

/// Why a connection ended.
package enum CloseReason: Int, CaseIterable, Hashable, Sendable {
    /// The client closed, or its host reset the connection.
    case byClient
    /// A response said `Connection: close`, or the client requested it.
    case afterAnswer
    /// The bytes are not HTTP, or the HTTP/2 connection has a protocol error.
    case malformed
    /// The client used TLS, but the node has no certificate and answers in cleartext.
    case tlsUnavailable
    /// The handshake or a later TLS record failed.
    case tlsFailed
    /// A cleartext request arrived from another machine at a node with a certificate.
    case tlsRequired
    /// A timeout passed.
    case timeout
    /// The client used up the glitch budget of the connection.
    case flood
    /// The node is stopping.
    case drained
    /// The socket failed.
    case failed
    /// A streamed response ended before it was complete.
    case aborted
}

package enum TimeoutKind: Int, CaseIterable, Hashable, Sendable {
    case handshake, headers, body, write, idle, linger
    /// Another store sent nothing.
    case peer
}

/// The events that use up a connection's glitch budget.
package enum GlitchKind: Int, CaseIterable, Hashable, Sendable {
    case reset, serverReset, ping, settings, emptyFrame, window, priority, continuation, refused
    case other
}

/// Counters for a closed set of cases, without a dictionary.
package struct CaseCounts<Kind: CaseIterable & RawRepresentable>: Sendable
where Kind.RawValue == Int {
    private var counts: [UInt64]

    package init() { counts = Array(repeating: 0, count: Kind.allCases.count) }

    package subscript(_ kind: Kind) -> UInt64 {
        get { counts[kind.rawValue] }
        set { counts[kind.rawValue] = newValue }
    }

    package var total: UInt64 { counts.reduce(0, +) }
}

package struct FrontCounters: Sendable {
    // Gauges.
    package var connectionsOpen = 0
    /// Open connections that are not read now: memory is short, responses are pending, or the
    /// client does not read.
    package var connectionsPaused = 0
    package var pauses: UInt64 = 0
    /// Requests without a response. The core counts them for the metrics; this counter shows tests
    /// that each request ends once.
    package var requestsInFlight = 0
    /// Open streams of other stores.
    package var peerStreams = 0
    package var connectionsOfPeers = 0
    /// Bytes of request bodies in memory.
    package var requestBytesHeld = 0
    /// Bytes of responses in memory; a body that several responses share counts once.
    package var responseBytesHeld = 0

    // Counters.
    package var connectionsAccepted: UInt64 = 0
    /// Connections closed at once because of the limit in `FrontSettings.connections`, or because
    /// the node is stopping.
    package var connectionsRefused: UInt64 = 0
    /// System errors while accepting a connection.
    package var acceptFailures: UInt64 = 0
    package var connectionsClosed = CaseCounts<CloseReason>()
    package var connectionsTLS: UInt64 = 0
    package var requestsHTTP1: UInt64 = 0
    package var requestsHTTP2: UInt64 = 0
    /// Requests that the front itself answered: malformed, over a limit, or from a foreign page.
    package var requestsRefused: UInt64 = 0
    package var streamsResetByClient: UInt64 = 0
    package var streamsResetByServer: UInt64 = 0
    package var bytesReceived: UInt64 = 0
    package var bytesSent: UInt64 = 0
    /// Connections that used up their budget, by the event that used the last token.
    package var floods = CaseCounts<GlitchKind>()
    package var timeouts = CaseCounts<TimeoutKind>()
    /// Responses replaced by 429 because too many bytes were waiting to be sent.
    package var answersShed: UInt64 = 0

    package init() {}
}
