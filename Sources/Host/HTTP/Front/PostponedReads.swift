/// Lets a read wait while slow readers hold the memory or the place for its response.
///
/// The response is discarded, and the core gets the same request again when it would fit. The
/// newest read goes first. History otherwise: (1) a thousand clients ask and never read, (2) they
/// take the memory in groups, each for some seconds, (3) a good client waits behind all of them.
internal import API
internal import Base
internal import DequeModule

struct PostponedRead {
    /// Bounds the search for each response. The requests count among the bytes of requests.
    static let countMax = 4096

    let exchange: ExchangeID
    let requestID: Bytes?
    let startedAt: Instant
    /// The tick in which it is refused.
    let lastTick: UInt32
    /// That of the first response (`Response.Repetition`).
    let since: UInt64
    var byteCount = 0
    var isPreferred = false
    /// The gateway's response, if it had no place for a stream.
    var refusal: Response?
    /// The tick in which the core got it again; nil while it waits.
    var repeatedAt: UInt32?

    var isAtCore: Bool { repeatedAt != nil }
}

extension Front {
    /// Returns false if the connection has to take the response.
    // Hot path: every response, as far as the first guard.
    func postpones(
        _ response: Response, to stream: Int32, of connection: Connection, isPreferred: Bool
    ) -> Bool {
        guard response.repetition != nil || !postponed.isEmpty else { return false }
        let exchange = connection.exchange(stream)
        let index = postponed.lastIndex { $0.exchange == exchange }
        // No wait makes room for a body above the largest limit.
        guard let repetition = response.repetition, response.body.count <= Limits.responseBytes,
            repetition.shortage != nil
                || !state.responses.admits(response.body, isPreferred: isPreferred),
            index.map({ !isOverdue(postponed[$0]) }) ?? (postponed.count < PostponedRead.countMax),
            !isDraining, connection.canRepeat(stream)
        else {
            if let index { postponed.remove(at: index) }
            return false
        }
        let place = index ?? postponed.partitionPoint { $0.startedAt <= repetition.startedAt }
        if index == nil {
            let read = PostponedRead(
                exchange: exchange, requestID: response.requestID, startedAt: repetition.startedAt,
                lastTick: state.tick + UInt32(repetition.secondsLeft), since: repetition.since)
            postponed.insert(read, at: place)
        }
        postponed[place].byteCount = response.body.count
        postponed[place].isPreferred = isPreferred
        postponed[place].repeatedAt = nil
        postponed[place].refusal = nil
        if let shortage = repetition.shortage, shortage != .memory {
            postponed[place].refusal = response
            if !shortages.contains(shortage) { shortages.append(shortage) }
        }
        connection.markDirty()
        return true
    }

    func forgetRead(_ exchange: ExchangeID) -> PostponedRead? {
        postponed.lastIndex { $0.exchange == exchange }.map { postponed.remove(at: $0) }
    }

    /// One at a time, because all see the same free memory. None blocks the others beyond a tick.
    func repeatRead() {
        guard !postponed.isEmpty else { return }
        let (tick, held) = (state.tick, state.responses)
        guard !postponed.contains(where: { $0.repeatedAt == tick }) else { return }
        let next = postponed.lastIndex {
            !$0.isAtCore && $0.refusal?.repetition?.shortage.map(shortages.contains) != true
                && held.hasRoom(for: $0.byteCount, isPreferred: $0.isPreferred)
                && connection(of: $0.exchange)?.isNextInLine($0.exchange.stream) == true
        }
        guard let next else { return }
        let exchange = postponed[next].exchange
        if connection(of: exchange)?.repeatRequest(postponed[next]) == true {
            postponed[next].repeatedAt = tick
        }
    }

    /// Called once per tick.
    func refuseOverdueReads() {
        for read in postponed.filter({ !$0.isAtCore && isOverdue($0) }) {
            let refusal =
                read.refusal ?? state.shed(read.requestID, isRead: true, byteCount: read.byteCount)
            respond(read.exchange, refusal)
        }
        shortages = []
        repeatRead()
    }

    private func isOverdue(_ read: PostponedRead) -> Bool {
        isDraining || state.tick >= read.lastTick
    }
}

extension Connection {
    /// Not if a later response of its pipeline keeps the memory for which this one would wait.
    fileprivate func canRepeat(_ stream: Int32) -> Bool {
        switch mode {
        case .http1(let session):
            let rest = session.exchanges.drop { $0.sequence != stream }
            return rest.first?.request != nil
                && rest.allSatisfy { $0.bodyLength <= Limits.smallAnswerBytes }
        case .http2(let session): return session.request(on: stream) != nil
        case .sniffing, .ending: return false
        }
    }

    /// Whether the response could be sent at once.
    fileprivate func isNextInLine(_ stream: Int32) -> Bool {
        guard case .http1(let session) = mode else { return true }
        return session.exchanges.first?.sequence == stream
    }

    /// Returns false if the stream has ended, and its cancellation is on the way.
    fileprivate func repeatRequest(_ read: PostponedRead) -> Bool {
        let stream = read.exchange.stream
        switch mode {
        case .http1(let session):
            guard let request = session.exchanges.first?.request else { return false }
            session.events.append(.request(request.naming(since: read.since), stream: stream))
        case .http2(let session):
            guard let request = session.request(on: stream) else { return false }
            session.events.append(.request(request.naming(since: read.since), stream: stream))
        case .sniffing, .ending: return false
        }
        markDirty()
        return true
    }
}

extension HTTP2Session {
    fileprivate func request(on stream: Int32) -> Request? {
        index(of: stream).flatMap { slab[$0].request }
    }
}

extension Request {
    /// Whether it may be a read with a large response.
    var mayRead: Bool { method == .get || method == .post }

    fileprivate func naming(since: UInt64) -> Request {
        guard since > 0 else { return self }
        var request = self
        request.target += "\(target.contains(UInt8(ascii: "?")) ? "&" : "?")since=\(since)".utf8
        return request
    }
}
