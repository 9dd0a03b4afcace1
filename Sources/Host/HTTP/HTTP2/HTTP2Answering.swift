/// The output of an HTTP/2 connection: responses and refusals.
package import API
internal import Base
internal import CNghttp2

extension HTTP2Session {
    /// Takes the core's response. It is dropped if the stream has ended, and no longer counts then.
    package func respond(_ id: Int32, _ response: Response, isPreferred: Bool = false) {
        guard let index = index(of: id), slab[index].phase == .serving else {
            if let index = index(of: id), slab[index].phase == .streaming {
                refuseStream(index, response)
            } else {
                release(id)
            }
            return
        }
        endServing(index)
        if slab[index].upload != nil { dropUpload(index) }
        submit(
            index, state.encoded(response, takesGzip: slab[index].takesGzip),
            isPreferred: isPreferred)
        if response.ownsTransaction { idleTimeout = Limits.ownerIdleTimeout }
        if response.closesConnection, peerStreams == 0 { drain() }
    }

    /// The core no longer works on the request.
    @inline(__always)
    func endServing(_ index: Int) {
        slab[index].request = nil
        state.counters.requestsInFlight -= 1
        state.releaseRequestBytes(slab[index].held)
        slab[index].held = 0
    }

    /// The core has finished a request whose stream has ended.
    package func release(_ id: Int32) {
        if let position = abandoned.firstIndex(where: { $0.stream == id }) {
            release(abandonedAt: position)
        }
    }

    /// Responds with a problem before the whole request has arrived. The rest is discarded.
    func refuse(_ index: Int, _ problem: Problem) {
        slab[index].isRefused = true
        slab[index].body = nil
        slab[index].decoder = nil
        state.releaseRequestBytes(slab[index].held)
        slab[index].held = 0
        submit(index, state.refuse(problem, slab[index].headers))
        // If this used the last token, `failure` is set, and the caller checks it.
        _ = spend(.refused)
    }

    /// The client's HTTP/2 preface has arrived after an Upgrade, so the rest of the response can be
    /// sent.
    func prefaceArrived() -> Int32 {
        awaitsPreface = false
        guard let index = index(of: 1), slab[index].answerSent > 0 || slab[index].parts != nil
        else { return 0 }
        // The call fails if nothing was deferred, because the first DATA frame is still queued.
        let code = nghttp2_session_resume_data(session, 1)
        return code == 0 || code == NGHTTP2_ERR_INVALID_ARGUMENT.rawValue
            ? 0 : HTTP2Callbacks.failed
    }

    func sendContinue(_ id: Int32) {
        let fields = state.fields
        fields.reset(fields: 1, valueBytes: 0)
        fields.add(":status", "100")
        let code = nghttp2_submit_headers(
            session, UInt8(NGHTTP2_FLAG_NONE.rawValue), id, nil, fields.fields, fields.count, nil)
        invariant(code == 0, "nghttp2 has memory for a frame")
    }

    func submit(_ index: Int, _ response: consuming Response, isPreferred: Bool = false) {
        var response = consume response
        if !state.responses.admits(response.body, isPreferred: isPreferred),
            slab[index].method != .head
        {
            response = state.shed(response, ofSafeMethod: slab[index].method.isSafe)
        }
        if let asked = slab[index].origin, let origin = state.origins.allowed(asked) {
            response.share(with: origin)
        }
        layOut(response)
        let sendsBody =
            response.mayHaveBody && slab[index].method != .head && !response.body.isEmpty
        resetsPaid = min(resetsPaid + 1, Limits.glitchBurst)
        slab[index].phase = .answering
        slab[index].progress = 0
        slab[index].progressAt = state.tick
        let id = slab[index].id
        var code: Int32
        if sendsBody {
            state.responses.hold(response.body)
            slab[index].answer = response.body
            if response.body.count > Self.frameBytes { interleave(index) }
            var provider = nghttp2_data_provider(
                source: nghttp2_data_source(ptr: Self.userData(index)),
                read_callback: { _, id, target, length, flags, source, user in
                    Unmanaged<HTTP2Session>.fromOpaque(user!)._withUnsafeGuaranteedRef {
                        $0.readAnswer(
                            Int(bitPattern: source!.pointee.ptr) - 1, id, target!, length, flags!)
                    }
                })
            code = nghttp2_submit_response(
                session, id, state.fields.fields, state.fields.count, &provider)
        } else {
            code = nghttp2_submit_response(
                session, id, state.fields.fields, state.fields.count, nil)
            if !slab[index].remoteClosed { awaitRest(index) }
        }
        if code != 0 { closing = closing ?? .failed }
    }

    /// The default maximum frame size of a client (RFC 9113 §6.5.2).
    private static let frameBytes = 16 << 10

    /// Interleaves a large response with others, as `priority: i` does (RFC 9218 §4.2). By default
    /// nghttp2 sends a response as a whole, and a small one would wait for four of 4 MiB. A
    /// priority that the client requests has precedence.
    func interleave(_ index: Int) {
        guard !slab[index].hasPriority else { return }
        var priority = nghttp2_extpri(
            urgency: UInt32(NGHTTP2_EXTPRI_DEFAULT_URGENCY), inc: 1)
        let code = nghttp2_session_change_extpri_stream_priority(
            session, slab[index].id, &priority, 0)
        invariant(code == 0, "a stream that is answered is there")
    }

    /// Waits for the rest of a request whose response is complete. RFC 9113 §8.1 allows a reset
    /// instead, but curl up to 8.0 then reports the reset (error 92) and not the response.
    /// Meanwhile the client can send at most the stream's window, which is not extended.
    private func awaitRest(_ index: Int) {
        slab[index].phase = .answered
        slab[index].progressAt = state.tick
    }

    func stopRequest(_ id: Int32) -> Int32 {
        nghttp2_submit_rst_stream(
            session, UInt8(NGHTTP2_FLAG_NONE.rawValue), id, NGHTTP2_NO_ERROR.rawValue)
    }

    func layOut(_ response: Response, hasLength: Bool = true) {
        invariant((200...599).contains(response.status), "a final answer has a final status")
        let fields = state.fields
        var valueBytes =
            3 + HTTPDate.length + Decimal.maxLength + Fingerprint.quotedCount + ServedBy.countMax
            + (response.requestID?.count ?? 0)
        for field in response.headers { valueBytes += field.value.count }
        fields.reset(fields: response.headers.count + 10, valueBytes: valueBytes)
        fields.add(":status", response.status)
        if let type = response.contentType { fields.add("content-type", type.wire) }
        if hasLength, response.mayHaveBody { fields.add("content-length", response.body.count) }
        fields.add("date", state.date, HTTPDate.length)
        if let requestID = response.requestID {
            fields.add(ResponseHeaderName.requestID.wire, requestID, neverIndexed: true)
        }
        fields.add("x-content-type-options", Response.noSniff)
        if !response.isStorable { fields.add("cache-control", Response.noStore) }
        if response.isWholeOnly { fields.add("accept-ranges", Response.none) }
        if let entityTag = response.entityTag { fields.add("etag", entityTag) }
        if let servedBy = response.servedBy {
            fields.add(ResponseHeaderName.servedBy.wire, servedBy)
        }
        for field in response.headers {
            assert(field.value.allSatisfy { $0 >= 0x20 || $0 == 0x09 }, "values have no line ends")
            fields.add(field.name.wire, field.value, neverIndexed: field.name.isUnique)
        }
    }

    /// Response bytes for which a client may send one WINDOW_UPDATE per window without cost. Go's
    /// client sends them every 4 KiB.
    private static let windowStepBytes = 1 << 10

    @inline(__always)
    func payWindowUpdates(forData count: Int) {
        windowUpdatesPaid += 2 + 2 * (count / Self.windowStepBytes)
    }

    /// Hot path: nghttp2 requests the next bytes of a body, as many as the windows allow.
    private func readAnswer(
        _ index: Int, _ id: Int32, _ target: UnsafeMutablePointer<UInt8>, _ length: Int,
        _ flags: UnsafeMutablePointer<UInt32>
    ) -> Int {
        invariant(slab[index].id == id, "a stream keeps its place until it is closed")
        let start = slab[index].answerSent
        if awaitsPreface, start > 0 { return Int(NGHTTP2_ERR_DEFERRED.rawValue) }
        let count = min(length, slab[index].answer.count - start)
        slab[index].answer.withUnsafeBufferPointer { bytes in
            if let base = bytes.baseAddress { target.update(from: base + start, count: count) }
        }
        slab[index].answerSent = start + count
        let isLast = start + count == slab[index].answer.count
        if isLast || count >= Limits.dribbleBytes { payWindowUpdates(forData: count) }
        if isLast {
            flags.pointee |= NGHTTP2_DATA_FLAG_EOF.rawValue
            state.responses.release(slab[index].answer)
            slab[index].answer = []
            if !slab[index].remoteClosed { awaitRest(index) }
        }
        return count
    }
}
