/// One HTTP/1.1 connection without its socket: bytes in, events and bytes out.
///
/// Responses leave in the order of their requests. A refusal is sent in that order too and is the
/// last response, because the start of the next request can no longer be determined reliably.
package import API
internal import Base
package import DequeModule
internal import Failpoints
internal import NIOCore
internal import TokenRules

package final class HTTP1Session {
    struct Exchange {
        var sequence: Int32
        var isHead: Bool
        var isVersion10: Bool
        var persists: Bool
        /// `100 Continue` is sent after all earlier responses.
        var owesContinue = false
        /// The same for a streamed body, until the core asks for it.
        var defersContinue = false
        /// A complete request that waits for earlier ones before the core receives it.
        var waiting: Request?
        /// The core has the request.
        var isServed = false
        /// That request, for `PostponedReads`.
        var request: Request?
        /// Whether the request changes nothing on the server (RFC 9110 §9.2.1).
        var isSafe = true
        var mayWaitLong = false
        /// Whether the client accepts gzip.
        var takesGzip = false
        /// The origin of the web page that sent the request and may read the response.
        var origin: Bytes?
        var response: Response?
        /// The body of a streamed response.
        var stream: ResponseStream?
        /// Size of the response body. The body itself is not kept for a HEAD request.
        var bodyLength = 0
        var headSent = false
        var bodySent = 0
        var held = 0
    }

    let state: FrontState
    var sender = Sender()
    /// The connection takes these events before it sends, and whenever it may end.
    package var events: Deque<SessionEvent> = []
    /// Why the connection ends after its output is sent.
    package internal(set) var closing: CloseReason?
    /// Whether further requests are accepted; otherwise input is discarded.
    package internal(set) var acceptsInput = true
    var isDraining = false
    private(set) var hasInputEnded = false
    /// Whether a regular end of the connection would make an incomplete body look complete.
    package internal(set) var needsReset = false
    /// A request to continue in HTTP/2, which the connection then does.
    private(set) var upgrade: (settings: Bytes, request: Request)?

    var exchanges = Deque<Exchange>()
    var nextSequence: Int32 = 0
    /// The head of the request whose body is arriving; its exchange is the last one.
    var receiving: HTTP1Head?
    var body: Bytes?
    /// The decoder of a gzip body.
    var decoder: GzipDecoder?
    /// The streamed body of the last exchange.
    var upload: RequestStream?
    var progress = 0
    /// When the stall timeout of the body, or the idle timeout, started.
    var since: UInt32
    var idleTimeout = Limits.idleTimeout
    /// When an incomplete header section started.
    var headSince: UInt32?
    /// Bytes of that section that are counted as request memory.
    private var headHeld = 0
    private var parser = HTTP1Parser()
    private let isEncrypted: Bool

    private let isNameProven: Bool

    /// - Parameter isNameProven: see `TLSHandshakeCompleted.provesName`.
    package init(state: FrontState, isEncrypted: Bool, isNameProven: Bool = false) {
        self.state = state
        self.isEncrypted = isEncrypted
        self.isNameProven = isNameProven
        since = state.tick
    }

    package var isReceivingBody: Bool { body != nil }
    /// Whether more input may be parsed: the body of a request, or one more pipelined request.
    package var takesMore: Bool {
        acceptsInput && (receiving != nil || exchanges.count < Limits.pipelinedRequests)
    }

    // MARK: Input

    /// Parses requests from the front of `bytes` and returns the number of bytes that it did not
    /// read.
    package func feed(_ bytes: UnsafeRawBufferPointer) -> Int {
        var input = bytes
        let before = nextSequence
        do throws(HTTP1Parser.Failure) {
            while takesMore, let part = try parser.next(&input) {
                switch part {
                case .head(let head): begin(head)
                case .body(let bytes): take(bytes)
                case .end: end()
                }
            }
        } catch {
            fail(error)
        }
        // A head that follows a complete request in this input has started just now.
        let begun = before == nextSequence ? headSince : nil
        headSince = acceptsInput && parser.isInHead ? begun ?? state.tick : nil
        if headHeld > 0 || headSince != nil { holdHead(headSince == nil ? 0 : parser.partBytes) }
        return input.count
    }

    /// Counts an incomplete head as request memory, from the same size on as complete heads.
    private func holdHead(_ count: Int) {
        let wanted = count >= Limits.smallHeadBytes ? count : 0
        if wanted <= headHeld {
            state.releaseRequestBytes(headHeld - wanted)
        } else if !state.holdRequestBytes(wanted - headHeld) {
            return refuseUnbegun(FrontProblems.requestsTakeTooMuchMemory())
        }
        headHeld = wanted
    }

    private func begin(_ received: consuming HTTP1Head) {
        var head = received
        sender.credential = head.credential
        var problem = head.problem(&state.origins, isNameProven: isNameProven)
        if problem == nil, head.hasBody { problem = screen(&head, as: nextSequence) }
        var exchange = Exchange(
            sequence: nextSequence, isHead: head.method == .head, isVersion10: head.isVersion10,
            persists: head.persists && !isDraining)
        nextSequence &+= 1
        exchange.owesContinue = problem == nil && head.expectsContinue && head.hasBody
        exchange.origin = state.origins.allowed(head.origin)
        exchanges.append(exchange)
        let hasBody = head.contentLength != nil || head.isChunked
        let isZipped = hasBody && ContentCoding.isUndone(head.method, head.target, head.headers)
        receiving = consume head
        holdHead(0)
        if let problem = problem ?? state.failure(at: .httpHead) { return refuse(problem) }
        let headBytes = parser.headBytes
        if headBytes >= Limits.smallHeadBytes {
            guard state.holdRequestBytes(headBytes) else {
                return refuse(FrontProblems.requestsTakeTooMuchMemory())
            }
            exchanges[exchanges.count - 1].held = headBytes
        }
        progress = 0
        since = state.tick
        guard hasBody else { return }
        if receiving?.isBodyStreamed == true { return beginUpload() }
        body = []
        if isZipped {
            guard state.holdRequestBytes(GzipDecoder.stateBytes) else {
                return refuse(FrontProblems.requestsTakeTooMuchMemory())
            }
            exchanges[exchanges.count - 1].held += GzipDecoder.stateBytes
            decoder = GzipDecoder()
        }
    }

    private func take(_ bytes: UnsafeRawBufferPointer) {
        guard receiving != nil, let last = exchanges.indices.last else { return }
        if upload != nil { return takeUpload(bytes) }
        let count = bytes.count
        // The client sent the body without waiting for `100 Continue`.
        exchanges[last].owesContinue = false
        if let problem = state.failure(at: .httpBody) { return refuse(problem) }
        if let decoder {
            let problem = state.undo(
                bytes, by: decoder, onto: &body, held: &exchanges[last].held)
            if let problem { refuse(problem) }
            return
        }
        let bodyBytes = (body?.count ?? 0) + count
        if bodyBytes > Limits.bodyBytes { return refuse(FrontProblems.bodyTooLarge(bodyBytes)) }
        guard state.holdRequestBytes(count) else {
            return refuse(FrontProblems.requestsTakeTooMuchMemory())
        }
        if let length = receiving?.contentLength {
            body?.reserveCapacity(state.roomAhead(ofBody: length, received: bodyBytes))
        }
        exchanges[last].held += count
        body?.append(contentsOf: bytes)
    }

    private func end() {
        guard let head = receiving.take(), let last = exchanges.indices.last else { return }
        if upload != nil { return endUpload(with: .end) }
        since = state.tick
        var request = Request(
            method: head.method, target: head.target, headers: head.headers, body: body)
        request.sender = sender
        body = nil
        defer { decoder = nil }
        if let settings = head.http2Settings, exchanges.count == 1, !isEncrypted {
            // The request continues as the only HTTP/2 stream, which counts its own memory.
            state.releaseRequestBytes(exchanges[last].held)
            exchanges.removeAll()
            acceptsInput = false
            upgrade = (settings, request)
            return
        }
        if !exchanges[last].persists { acceptsInput = false }
        exchanges[last].takesGzip = AcceptEncoding.takesGzip(request.headers)
        exchanges[last].isSafe = request.method.isSafe
        exchanges[last].mayWaitLong = request.isLongPoll || request.mayWaitForLock
        if let problem = state.finishUndoing(
            &request, by: decoder, held: &exchanges[last].held)
        {
            // The request is complete, so the start of the next one is known and the connection can
            // continue.
            state.releaseRequestBytes(exchanges[last].held)
            exchanges[last].held = 0
            return place(state.refuse(problem, request.headers), at: last)
        }
        state.counters.requestsHTTP1 += 1
        if exchanges[last].origin != nil, CrossOrigin.isPreflight(request) {
            state.releaseRequestBytes(exchanges[last].held)
            exchanges[last].held = 0
            return place(state.preflight(request), at: last)
        }
        guard last > 0 else { return serve(request, at: last) }
        exchanges[last].waiting = request
        serveNext()
    }

    private func serve(_ request: consuming Request, at index: Int) {
        exchanges[index].isServed = true
        if request.mayRead { exchanges[index].request = request }
        state.counters.requestsInFlight += 1
        events.append(.request(request, stream: exchanges[index].sequence))
    }

    /// Passes the next requests to the core. Pipelined requests run in parallel only if all of them
    /// are safe (RFC 9112 §9.3.2). Otherwise a read might not see the write that the same client
    /// sent before it.
    func serveNext() {
        var isBusy = false
        var isChanging = false
        for index in exchanges.indices {
            if exchanges[index].waiting != nil {
                guard !isBusy || exchanges[index].isSafe && !isChanging,
                    let request = exchanges[index].waiting.take()
                else { return }
                serve(request, at: index)
            }
            if exchanges[index].isServed {
                isBusy = true
                isChanging = isChanging || !exchanges[index].isSafe
            }
            // This response ends the connection, so later requests are not served.
            guard exchanges[index].persists else { return }
        }
    }

    private func fail(_ failure: HTTP1Parser.Failure) {
        let problem = FrontProblems.problem(of: failure)
        if upload != nil { return endUpload(with: .failed(problem)) }
        if receiving == nil { refuseUnbegun(problem) } else { refuse(problem) }
    }

    /// Refuses a request whose head is not complete.
    func refuseUnbegun(_ problem: Problem) {
        exchanges.append(
            Exchange(sequence: nextSequence, isHead: false, isVersion10: false, persists: false))
        nextSequence &+= 1
        refuse(problem)
    }

    /// The client has closed its side, so incomplete requests are dropped and streams cancelled.
    package func inputEnded() {
        hasInputEnded = true
        cancelStreams()
        // It would keep its connection, or its place in a queue, for minutes.
        if exchanges.first?.mayWaitLong == true, exchanges[0].isServed { closing = .byClient }
        guard acceptsInput else { return }
        if upload != nil { return endUpload(with: .failed(RequestStream.cutOff)) }
        acceptsInput = false
        if receiving != nil, let last = exchanges.popLast() { state.releaseRequestBytes(last.held) }
        receiving = nil
        body = nil
        decoder = nil
        headSince = nil
        holdHead(0)
        if exchanges.isEmpty {
            closing = closing ?? .byClient
        } else {
            exchanges[exchanges.count - 1].persists = false
        }
    }

    /// Responds to the newest request with a problem and ends the connection after it.
    func refuse(_ problem: Problem) {
        let last = exchanges.count - 1
        state.releaseRequestBytes(exchanges[last].held)
        exchanges[last].held = 0
        exchanges[last].owesContinue = false
        exchanges[last].persists = false
        let headers = receiving?.headers ?? RequestHeaders()
        place(state.refuse(problem, headers, closesConnection: true), at: last)
        receiving = nil
        body = nil
        decoder = nil
        headSince = nil
        holdHead(0)
        acceptsInput = false
    }

    /// Frees the memory of an incomplete head after the connection has ended.
    func releaseHead() { holdHead(0) }

    // MARK: Responses

    /// Takes the core's response. It is dropped if the exchange has ended.
    package func respond(_ sequence: Int32, _ response: Response, isPreferred: Bool = false) {
        guard let first = exchanges.first else { return }
        let index = Int(sequence &- first.sequence)
        guard index >= 0, index < exchanges.count, exchanges[index].isServed else { return }
        endServing(at: index)
        if response.ownsTransaction { idleTimeout = Limits.ownerIdleTimeout }
        var answer = state.encoded(response, takesGzip: exchanges[index].takesGzip)
        if !exchanges[index].isHead, !state.responses.admits(answer.body, isPreferred: isPreferred)
        {
            answer = state.shed(answer, ofSafeMethod: exchanges[index].isSafe)
        }
        place(answer, at: index)
        if answer.closesConnection || upload != nil && index == exchanges.count - 1 {
            exchanges[index].persists = false
            acceptsInput = false
        }
        if exchanges.count > 1 { serveNext() }
    }

    /// The core no longer works on the request.
    @inline(__always)
    func endServing(at index: Int) {
        exchanges[index].isServed = false
        exchanges[index].request = nil
        state.counters.requestsInFlight -= 1
        state.releaseRequestBytes(exchanges[index].held)
        exchanges[index].held = 0
    }

    private func place(_ response: Response, at index: Int) {
        var response = response
        if let origin = exchanges[index].origin { response.share(with: origin) }
        exchanges[index].bodyLength = response.body.count
        if exchanges[index].isHead { response.body = [] }
        state.responses.hold(response.body)
        exchanges[index].response = response
    }
}
