/// One HTTP/2 connection without its socket: bytes in, events and bytes out, based on nghttp2.
///
/// nghttp2 handles frames, HPACK, flow control and stream states. This class adds requests and
/// responses, limits, the glitch budget, timeouts and the check for decreasing stream ids. It uses
/// no NIO channel and no clock, so tests and fuzzers can drive it with arrays of bytes.
package import API
package import Base
internal import CNghttp2
package import DequeModule
package import NIOCore
internal import TokenRules

package final class HTTP2Session {
    let state: FrontState
    /// Whether the other side can be a store. Otherwise its peer streams are refused, and it gets
    /// no larger windows.
    let mayBeStore: Bool
    private(set) var session: OpaquePointer?
    let slab = HTTP2Slab()
    var history = StreamHistory()
    var budget: GlitchBudget
    /// The connection takes these events before it sends, and whenever it may end.
    package var events: Deque<SessionEvent> = []
    /// Why the connection ends after its output is sent.
    package var closing: CloseReason?

    /// Requests whose stream has ended while the core still works on them. They count as open
    /// streams, so a client gains nothing by cancelling them (rapid reset) or by provoking resets
    /// (MadeYouReset).
    var abandoned: [AbandonedRequest] = []
    /// Set by a callback that returned a failure. After nghttp2 returns, it leads to GOAWAY.
    var failure: (code: UInt32, reason: CloseReason)?
    /// The number of streams of other stores. While there are any, the connection stays open when
    /// the node drains.
    var peerStreams = 0
    /// When the last input arrived, on a connection with such streams.
    var heardAt: UInt32 = 0
    /// The problems of streams that are refused before their header section has ended.
    var refusals: [Int: Problem] = [:]

    /// The number of WINDOW_UPDATE frames that cost nothing: one per request, and two per DATA
    /// frame sent (stream and connection). Small DATA frames do not count, because a client causes
    /// them by opening its window a few bytes at a time.
    var windowUpdatesPaid = 0
    /// The last frame that nghttp2 itself answers.
    var lastToAnswer = GlitchKind.settings
    /// The number of RST_STREAM frames that cost nothing: one per response. Normal clients reset
    /// some streams (Go's client does if it does not read a response to its end). A client that
    /// only opens and resets requests (CVE-2023-44487) pays for each.
    var resetsPaid = 0
    /// One CONTINUATION after a full frame costs nothing: each request with a long JWT has one.
    var isContinuationPaid = false
    private var scanner = FrameScanner(prefaceBytes: Connection.preface.utf8CodeUnitCount)

    // The header block that is arriving. There is at most one.
    var headerStream = -1
    var headersOpenSince: UInt32?
    var headerBytes = 0
    var headerFields = 0

    /// See `TLSHandshakeCompleted.provesName`.
    let isNameProven: Bool
    /// The last authority that the policy accepted. Comparing with it first saves an allocation.
    var approvedAuthority: Bytes?
    var sender = Sender()
    var credentials = CredentialReader()
    var idleSince: UInt32
    var idleTimeout = Limits.idleTimeout
    private(set) var drainState = DrainState.serving
    private var drainSince: UInt32 = 0
    /// The connection belongs to another store that does not know yet that this node stops.
    private var tellsStore = false

    struct AbandonedRequest {
        var stream: Int32
        var since: UInt32
        var held: Int
    }

    enum DrainState { case serving, announced, final }

    /// - Parameter isCertified: whether the other side has presented the certificate of a store.
    package init(state: FrontState, isNameProven: Bool = false, isCertified: Bool = false) {
        self.state = state
        self.isNameProven = isNameProven
        mayBeStore = isCertified || !state.settings.certifiesPeers
        budget = GlitchBudget(tick: state.tick)
        idleSince = state.tick
        var made: OpaquePointer?
        var memory = martlet_nghttp2_memory()
        let code = nghttp2_session_server_new3(
            &made, HTTP2Callbacks.shared, Unmanaged.passUnretained(self).toOpaque(),
            HTTP2Callbacks.options, &memory)
        invariant(code == 0, "nghttp2 has memory for a session")
        session = made
    }

    deinit { nghttp2_session_del(session) }

    /// Queues the server's SETTINGS, which have to be sent first.
    package func start() {
        var settings = [
            nghttp2_settings_entry(
                settings_id: Int32(NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS.rawValue),
                value: UInt32(Limits.streamsPerConnection)),
            nghttp2_settings_entry(
                settings_id: Int32(NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE.rawValue),
                value: UInt32(Limits.streamWindowBytes)),
            nghttp2_settings_entry(
                settings_id: Int32(NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE.rawValue),
                value: UInt32(Limits.headerBytes)),
            // RFC 9113 deprecates the priority tree, and streams cost less without it.
            nghttp2_settings_entry(
                settings_id: Int32(NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES.rawValue), value: 1),
        ]
        var code = nghttp2_submit_settings(
            session, UInt8(NGHTTP2_FLAG_NONE.rawValue), &settings, settings.count)
        invariant(code == 0, "the settings are legal")
        code = nghttp2_session_set_local_window_size(
            session, UInt8(NGHTTP2_FLAG_NONE.rawValue), 0, Int32(Limits.connectionWindowBytes))
        invariant(code == 0, "the window is legal")
    }

    /// Continues a connection from HTTP/1.1 (RFC 7540 §3.2); `request` becomes stream 1. Returns
    /// false if the client's settings are malformed, and the session cannot be used then.
    package func upgrade(settings: Bytes, request: Request) -> Bool {
        let index = slab.open(1, tick: state.tick)
        history.open(1)
        let code = settings.withUnsafeBufferPointer {
            nghttp2_session_upgrade2(
                session, $0.baseAddress, $0.count, request.method == .head ? 1 : 0, nil)
        }
        guard code == 0 else { return false }
        // A server session ignores the user data that is passed with the upgrade.
        nghttp2_session_set_stream_user_data(session, 1, Self.userData(index))
        slab[index].method = request.method
        slab[index].takesGzip = AcceptEncoding.takesGzip(request.headers)
        slab[index].phase = .serving
        slab[index].remoteClosed = true
        state.counters.requestsHTTP2 += 1
        state.counters.requestsInFlight += 1
        awaitsPreface = true
        start()
        if request.mayRead { slab[index].request = request }
        events.append(.request(request, stream: 1))
        return true
    }

    package func feed(_ bytes: UnsafeRawBufferPointer) {
        guard closing == nil, let base = bytes.baseAddress, bytes.count > 0 else { return }
        heardAt = state.tick
        var position = 0
        while let header = scanner.next(in: bytes, from: &position) {
            if frameArrives(header) { continue }
            if let failure { terminate(failure.code, failure.reason) }
            return
        }
        let count = nghttp2_session_mem_recv(
            session, base.assumingMemoryBound(to: UInt8.self), bytes.count)
        if let failure {
            terminate(failure.code, failure.reason)
        } else if count == Int(NGHTTP2_ERR_FLOODED.rawValue) {
            cutOff(lastToAnswer)
        } else if count == Int(NGHTTP2_ERR_TOO_MANY_CONTINUATIONS.rawValue) {
            cutOff(.continuation)
        } else if count < 0 {
            terminate(NGHTTP2_PROTOCOL_ERROR.rawValue, .malformed)
        } else {
            noteEnd()
        }
    }

    /// The client exceeded one of nghttp2's own limits.
    private func cutOff(_ kind: GlitchKind) {
        state.counters.floods[kind] += 1
        terminate(NGHTTP2_ENHANCE_YOUR_CALM.rawValue, .flood)
    }

    /// Appends complete frames up to `limit` bytes.
    package func takeOutput(into buffer: inout ByteBuffer, limit: Int) {
        while buffer.readableBytes < limit {
            var frame: UnsafePointer<UInt8>?
            let count = nghttp2_session_mem_send(session, &frame)
            guard count > 0, let frame else {
                if count < 0, closing == nil { closing = .failed }
                break
            }
            buffer.writeBytes(UnsafeRawBufferPointer(start: frame, count: count))
            if let failure { terminate(failure.code, failure.reason) }
        }
        noteEnd()
    }

    package var wantsOutput: Bool { nghttp2_session_want_write(session) != 0 }

    package var isIdle: Bool { slab.live == 0 && abandoned.isEmpty }

    /// Sends GOAWAY with a code and discards all further input.
    func terminate(_ code: UInt32, _ reason: CloseReason) {
        guard closing == nil else { return }
        closing = reason
        let result = nghttp2_session_terminate_session(session, code)
        invariant(result == 0, "nghttp2 has memory for a frame")
    }

    /// Notes the end of a session that neither reads nor writes any more.
    private func noteEnd() {
        guard closing == nil, nghttp2_session_want_read(session) == 0,
            nghttp2_session_want_write(session) == 0
        else { return }
        // If the node did not drain the session, then nghttp2 found an error and has sent GOAWAY,
        // or the client has sent GOAWAY.
        closing = drainState == .serving ? receivedGoAway ? .byClient : .malformed : .drained
    }

    var receivedGoAway = false

    /// True after an Upgrade until the client's SETTINGS arrive. During this time only one DATA
    /// frame is sent: libcurl before 8.0 ends the transfer (its error 16) if more than 32 KiB
    /// follow `101` in the same read.
    var awaitsPreface = false

    /// Takes `count` tokens. If it returns false, the connection ends, and the callback has to
    /// return a failure.
    func spend(_ kind: GlitchKind, _ count: Int = 1) -> Bool {
        if budget.spend(count, tick: state.tick) { return true }
        if failure == nil, closing == nil {
            state.counters.floods[kind] += 1
            failure = (NGHTTP2_ENHANCE_YOUR_CALM.rawValue, .flood)
        }
        return false
    }

    static func userData(_ index: Int) -> UnsafeMutableRawPointer? {
        UnsafeMutableRawPointer(bitPattern: index + 1)
    }

    /// The slab index of a stream that nghttp2 knows.
    func index(of stream: Int32) -> Int? {
        guard let data = nghttp2_session_get_stream_user_data(session, stream) else { return nil }
        return Int(bitPattern: data) - 1
    }

    /// Whether a request is arriving that needs more memory.
    var isReceivingBody: Bool {
        slab.indices.contains { slab[$0].phase == .receiving && slab[$0].body != nil }
    }

    /// Drops all streams because the connection has ended, and returns those on which the core
    /// still works.
    package func abandonEverything() -> [Int32] {
        var streams: [Int32] = []
        for index in slab.indices where slab[index].phase != .free {
            if slab[index].phase == .serving {
                streams.append(slab[index].id)
                state.counters.requestsInFlight -= 1
            }
            if slab[index].phase == .streaming {
                streams.append(slab[index].id)
                leaveStreaming()
            } else {
                state.responses.release(slab[index].answer)
            }
            state.releaseRequestBytes(slab[index].held)
            slab.close(index)
        }
        for request in abandoned {
            state.counters.requestsInFlight -= 1
            state.releaseRequestBytes(request.held)
        }
        abandoned = []
        events = []
        return streams
    }
}

extension HTTP2Session {
    /// Announces the end: GOAWAY with the highest id, so that requests in flight are still
    /// accepted, and a PING whose response shows that the client has received it (RFC 9113 §6.8).
    /// Streams of another store continue, because requests in flight may need them; the store sends
    /// no new requests on them.
    package func drain() {
        guard closing == nil, drainState == .serving else { return }
        drainState = .announced
        if peerStreams > 0 {
            tellsStore = true
            state.storesToTell += 1
        }
        drainSince = state.tick
        var code = nghttp2_submit_shutdown_notice(session)
        invariant(code == 0, "a server may announce its end")
        code = nghttp2_submit_ping(session, UInt8(NGHTTP2_FLAG_NONE.rawValue), nil)
        invariant(code == 0, "nghttp2 has memory for a frame")
    }

    /// Sends the second GOAWAY, with the id of the last stream that is served.
    func finishDrain() {
        guard drainState == .announced, closing == nil else { return }
        drainState = .final
        storeIsTold()
        let code = nghttp2_submit_goaway(
            session, UInt8(NGHTTP2_FLAG_NONE.rawValue),
            nghttp2_session_get_last_proc_stream_id(session), NGHTTP2_NO_ERROR.rawValue, nil, 0)
        invariant(code == 0, "nghttp2 has memory for a frame")
    }

    func storeIsTold() {
        if tellsStore { state.storesToTell -= 1 }
        tellsStore = false
    }

    /// Checks the timeouts; called once per tick.
    package func advance() {
        guard closing == nil else { return }
        if drainState == .announced, state.tick != drainSince { finishDrain() }
        if let since = headersOpenSince, state.has(Limits.headerTimeout, passedSince: since) {
            state.counters.timeouts[.headers] += 1
            return terminate(NGHTTP2_ENHANCE_YOUR_CALM.rawValue, .timeout)
        }
        if isIdle {
            if drainState == .serving, state.has(idleTimeout, passedSince: idleSince) {
                state.counters.timeouts[.idle] += 1
                terminate(NGHTTP2_NO_ERROR.rawValue, .timeout)
            }
            return
        }
        expireAbandoned()
        if peerStreams > 0, state.has(Limits.peerSilence, passedSince: heardAt) {
            state.counters.timeouts[.peer] += 1
            return terminate(NGHTTP2_NO_ERROR.rawValue, .timeout)
        }
        for index in slab.indices { checkProgress(index) }
        if let failure { terminate(failure.code, failure.reason) }
    }

    /// Limits the time for which a cancelled request counts, in case the core never finishes it.
    private func expireAbandoned() {
        while let oldest = abandoned.first,
            state.has(Limits.requestTimeoutDefault, passedSince: oldest.since)
        {
            release(abandonedAt: 0)
        }
    }

    func release(abandonedAt position: Int) {
        let request = abandoned.remove(at: position)
        state.releaseRequestBytes(request.held)
        state.counters.requestsInFlight -= 1
        if isIdle { idleSince = state.tick }
    }

    private func stopRequest(_ index: Int) {
        guard state.has(Limits.lingerTimeout, passedSince: slab[index].progressAt) else { return }
        if stopRequest(slab[index].id) != 0 { closing = .failed }
        slab[index].progressAt = state.tick
    }

    private func checkProgress(_ index: Int) {
        if let parts = slab[index].parts { return checkProgress(index, of: parts) }
        if slab[index].upload != nil { return checkUpload(index) }
        let moved: Int
        switch slab[index].phase {
        case .free, .serving, .streaming: return
        case .receiving: moved = slab[index].decoder?.received ?? slab[index].held
        case .answering: moved = slab[index].answerSent
        case .answered: return stopRequest(index)
        }
        if moved >= slab[index].progress + Limits.stallBytes {
            slab[index].progress = moved
            slab[index].progressAt = state.tick
        }
        guard state.has(Limits.stallTimeout, passedSince: slab[index].progressAt) else { return }
        if slab[index].phase == .receiving {
            state.counters.timeouts[.body] += 1
            refuse(index, state.problemOfStalledBody)
        } else {
            state.counters.timeouts[.write] += 1
            let code = nghttp2_submit_rst_stream(
                session, UInt8(NGHTTP2_FLAG_NONE.rawValue), slab[index].id,
                NGHTTP2_CANCEL.rawValue)
            if code != 0 { closing = .failed }
            // The reset waits for room in the output, so the next tick must not repeat it.
            slab[index].progressAt = state.tick
        }
    }
}
