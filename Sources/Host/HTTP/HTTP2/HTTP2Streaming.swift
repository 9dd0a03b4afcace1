/// Streamed responses in HTTP/2.
///
/// The stream stays in the phase `serving` while the core feeds it, so a reset cancels it like any
/// request. Without parts, its data is deferred. An aborted response is reset when the client has
/// received its last part, and the other streams of the connection continue.
package import API
internal import Base
internal import CNghttp2
internal import DequeModule

extension HTTP2Session {
    /// Takes the next step of the core's response. It is dropped if the stream has ended.
    package func stream(_ id: Int32, _ step: StreamStep) {
        guard let index = index(of: id), slab[index].phase == .serving else {
            if step == .end || step == .abort { release(id) }
            return
        }
        if case .begin(let head) = step {
            beginParts(index, head)
        } else {
            slab[index].parts?.add(step)
            resumeData(id)
        }
        guard let parts = slab[index].parts else { return }
        if parts.ending != nil {
            endServing(index)
            slab[index].phase = .answering
            pingBeforeReset(id, parts)
        }
        if parts.takeWritable() { events.append(.writable(stream: id)) }
    }

    private func beginParts(_ index: Int, _ head: Response) {
        layOut(head.headOfStream(for: state.origins.allowed(slab[index].origin)), hasLength: false)
        slab[index].parts = ResponseStream(state: state)
        resetsPaid = min(resetsPaid + 1, Limits.glitchBurst)
        interleave(index)
        var provider = nghttp2_data_provider(
            source: nghttp2_data_source(ptr: Self.userData(index)),
            read_callback: { _, _, target, length, flags, source, user in
                Unmanaged<HTTP2Session>.fromOpaque(user!)._withUnsafeGuaranteedRef {
                    $0.readParts(Int(bitPattern: source!.pointee.ptr) - 1, target!, length, flags!)
                }
            })
        let code = nghttp2_submit_response(
            session, slab[index].id, state.fields.fields, state.fields.count, &provider)
        if code != 0 { closing = closing ?? .failed }
    }

    /// nghttp2 requests the next bytes, as many as the windows allow.
    private func readParts(
        _ index: Int, _ target: UnsafeMutablePointer<UInt8>, _ length: Int,
        _ flags: UnsafeMutablePointer<UInt32>
    ) -> Int {
        guard let parts = slab[index].parts, !awaitsPreface,
            parts.unsent > 0 || parts.ending == .complete
        else { return Int(NGHTTP2_ERR_DEFERRED.rawValue) }
        let count = parts.take(upTo: length) { bytes in
            UnsafeMutableRawBufferPointer(start: target, count: length).copyMemory(from: bytes)
        }
        // A frame is small through the client's fault only if it fills the window.
        if count < length || count >= Limits.dribbleBytes { payWindowUpdates(forData: count) }
        if parts.unsent == 0, parts.ending == .complete {
            flags.pointee |= NGHTTP2_DATA_FLAG_EOF.rawValue
        }
        pingBeforeReset(slab[index].id, parts)
        if parts.takeWritable() { events.append(.writable(stream: slab[index].id)) }
        return count
    }

    /// Sends a PING with the id of an aborted stream behind its last part. The reset waits for the
    /// answer, because curl 7.88 drops the data that it reads together with a reset.
    private func pingBeforeReset(_ id: Int32, _ parts: ResponseStream) {
        guard parts.unsent == 0, parts.ending == .aborted else { return }
        let code = withUnsafeBytes(of: Int64(id).bigEndian) { payload in
            nghttp2_submit_ping(
                session, UInt8(NGHTTP2_FLAG_NONE.rawValue),
                payload.baseAddress?.assumingMemoryBound(to: UInt8.self))
        }
        invariant(code == 0, "nghttp2 has memory for a frame")
    }

    /// The PING of a drain names no stream.
    func pingIsAnswered(_ ping: nghttp2_ping) {
        let payload = withUnsafeBytes(of: ping.opaque_data) { $0.loadUnaligned(as: Int64.self) }
        guard payload != 0 else { return finishDrain() }
        guard let id = Int32(exactly: Int64(bigEndian: payload)), id > 0, let index = index(of: id),
            let parts = slab[index].parts, parts.unsent == 0, parts.ending == .aborted
        else { return }
        cutOff(index, code: NGHTTP2_INTERNAL_ERROR.rawValue)
    }

    private func cutOff(_ index: Int, code: UInt32) {
        guard !slab[index].isCutOff else { return }
        slab[index].isCutOff = true
        let result = nghttp2_submit_rst_stream(
            session, UInt8(NGHTTP2_FLAG_NONE.rawValue), slab[index].id, code)
        if result != 0 { closing = closing ?? .failed }
    }

    /// Resets a stream whose client has stalled or delays a stopping node; called once per tick.
    func checkProgress(_ index: Int, of parts: ResponseStream) {
        // The reset waits for room in the output, so the next tick must not repeat it.
        guard !slab[index].isCutOff, parts.isStalled || parts.outlastsDrain else { return }
        state.counters.timeouts[parts.isStalled ? .write : .linger] += 1
        cutOff(index, code: NGHTTP2_CANCEL.rawValue)
    }

    /// Whether a stream delays a stopping node, because not even its reset could be sent.
    var outlastsDrain: Bool {
        slab.indices.contains { slab[$0].isCutOff && slab[$0].parts?.outlastsDrain == true }
    }

    /// Makes nghttp2 ask for the data of a stream again.
    func resumeData(_ id: Int32) {
        let code = nghttp2_session_resume_data(session, id)
        // The call fails if nothing was deferred, because the data is already queued.
        if code != 0, code != NGHTTP2_ERR_INVALID_ARGUMENT.rawValue { closing = closing ?? .failed }
    }
}
