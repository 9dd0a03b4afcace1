/// The unsent parts of a streamed response (`StreamStep`), for both versions of HTTP.
///
/// It decides when the producer may continue, and when the client has stalled. Its parts count as
/// responses in memory. They are never refused, because the producer adds one only after
/// `takeWritable`. The session adds the framing: chunks, the end of the connection, or DATA frames.
///
/// It is a class, so that it costs the exchange of an ordinary request only one word.
package import API
internal import Base
internal import DequeModule

package final class ResponseStream {
    package enum Ending: Hashable, Sendable { case complete, aborted }

    private let state: FrontState
    private var parts: Deque<Bytes> = []
    /// The bytes of the first part that are sent.
    private var offset = 0
    package private(set) var unsent = 0
    /// nil while more parts may follow.
    package private(set) var ending: Ending?
    private var owesWritable = true
    /// The bytes sent since the stall timeout last started, and that tick.
    private var progress = 0
    private var progressAt: UInt32

    package init(state: FrontState) {
        self.state = state
        progressAt = state.tick
    }

    /// Takes a step after `begin`. Steps after the end are dropped.
    package func add(_ step: StreamStep) {
        guard ending == nil else { return }
        if !hasOutput { restartTimeout() }
        switch step {
        case .begin: invariant(false, "a stream begins once")
        case .part(let bytes):
            owesWritable = true
            guard !bytes.isEmpty else { return }
            state.responses.hold(bytes)
            parts.append(bytes)
            unsent += bytes.count
        case .end: ending = .complete
        case .abort: ending = .aborted
        }
    }

    /// Whether bytes or the end wait to be sent.
    package var hasOutput: Bool { unsent > 0 || ending != nil }

    /// Passes the next bytes to `send`, at most `limit` and from one part.
    /// - Returns: their number. If it is 0, `send` was not called.
    package func take(upTo limit: Int, _ send: (UnsafeRawBufferPointer) -> Void) -> Int {
        guard let part = parts.first, limit > 0 else { return 0 }
        let taken = offset..<offset + min(limit, part.count - offset)
        part.withUnsafeBytes { send(UnsafeRawBufferPointer(rebasing: $0[taken])) }
        offset = taken.upperBound
        unsent -= taken.count
        if offset == part.count {
            state.responses.release(parts.removeFirst())
            offset = 0
        }
        progress += taken.count
        if progress >= Limits.stallBytes { restartTimeout() }
        return taken.count
    }

    /// Whether the producer has to be told now that it may continue. It is told once per part.
    package func takeWritable() -> Bool {
        guard owesWritable, ending == nil, unsent < Limits.streamUnsentBytes else { return false }
        owesWritable = false
        return true
    }

    /// Drops the unsent parts, because the client has gone.
    package func discard() {
        for part in parts { state.responses.release(part) }
        parts = []
        offset = 0
        unsent = 0
        ending = .aborted
    }

    // MARK: Time

    /// Whether the client takes too little of what waits for it. An idle stream never stalls.
    package var isStalled: Bool {
        hasOutput && state.has(Limits.stallTimeout, passedSince: progressAt)
    }

    /// Whether a stopping node has waited long enough for the client to take the last line.
    package var outlastsDrain: Bool {
        guard ending != .complete, let since = state.drainingSince else { return false }
        return state.has(Limits.lingerTimeout, passedSince: since)
    }

    private func restartTimeout() {
        progress = 0
        progressAt = state.tick
    }
}

extension Response {
    /// Completes the head of a stream. Without its field, nginx collects parts until its buffer is
    /// full.
    func headOfStream(for origin: Bytes?) -> Response {
        invariant(body.isEmpty && mayHaveBody, "the body of a stream follows in parts")
        var head = self
        head.set(.proxyBuffering, "no")
        if let origin { head.share(with: origin) }
        return head
    }
}
