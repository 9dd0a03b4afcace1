/// Streams between two stores: HTTP/2 requests to one path whose bodies never end.
///
/// They use the same port, budget and timeouts as other requests. The core receives their data as
/// it arrives and extends the window after processing it. The front does not interpret the data. A
/// browser cannot open such a stream, because it sends an origin with every POST.
internal import API
package import Base
internal import CNghttp2
internal import DequeModule

package enum PeerStream {
    package static let path = "/v1/peers/stream"
    static let pathBytes = Bytes(path.utf8)
}

extension HTTP2Session {
    func isPeerStream(_ index: Int, last: Bool) -> Bool {
        slab[index].method == .post && !last && !slab[index].isRefused
            && slab[index].origin == nil && slab[index].secFetchSite == nil
            && slab[index].target == PeerStream.pathBytes && state.settings.servesPeers
    }

    func beginStreaming(_ index: Int) {
        let id = slab[index].id
        guard state.counters.peerStreams < Limits.peerStreamsPerCore else {
            return refuse(index, FrontProblems.tooManyPeerStreams())
        }
        if peerStreams == 0 {
            state.counters.connectionsOfPeers += 1
            if mayBeStore { widen(0, Limits.peerStreamWindowBytes * 4) }
        }
        if mayBeStore { widen(id, Limits.peerStreamWindowBytes) }
        peerStreams += 1
        state.counters.peerStreams += 1
        heardAt = state.tick
        slab[index].target = []
        slab[index].headers = RequestHeaders()
        slab[index].phase = .streaming
        events.append(.opened(stream: id))
    }

    /// Widens the window of a stream whose store the core has accepted, and that of its connection.
    func widenAccepted(_ id: Int32, to window: Int) {
        guard let index = index(of: id), slab[index].phase == .streaming else { return }
        widen(0, window)
        widen(id, window)
    }

    private func widen(_ stream: Int32, _ window: Int) {
        let code = nghttp2_session_set_local_window_size(
            session, UInt8(NGHTTP2_FLAG_NONE.rawValue), stream, Int32(window))
        if code != 0 { closing = closing ?? .failed }
    }

    /// Passes data to the core. The connection's window is extended at once because all streams
    /// share it; the stream's window when `consume` is called.
    func streamed(_ index: Int, _ bytes: UnsafeBufferPointer<UInt8>) -> Int32 {
        events.append(.received(Bytes(bytes), stream: slab[index].id))
        let code = nghttp2_session_consume_connection(session, bytes.count)
        return code == 0 ? 0 : HTTP2Callbacks.failed
    }

    /// The core has processed `count` bytes.
    package func consume(_ id: Int32, _ count: Int) {
        guard let index = index(of: id), slab[index].phase == .streaming else { return }
        let code = nghttp2_session_consume_stream(session, id, count)
        if code != 0 { closing = closing ?? .failed }
    }

    /// Sends a part of the response, after its head if it is the first part.
    /// - Parameter limit: maximum number of unsent bytes including these. A single part may exceed
    ///   it.
    /// - Returns: false if the limit is exceeded, and then nothing is sent.
    package func answer(_ id: Int32, _ bytes: Bytes, limit: Int) -> Bool {
        guard let index = index(of: id), slab[index].phase == .streaming else { return true }
        let waiting = slab[index].answer.count - slab[index].answerSent + slab[index].laterBytes
        guard waiting == 0 || waiting + bytes.count <= limit else { return false }
        take(bytes, index)
        return true
    }

    private func take(_ bytes: Bytes, _ index: Int) {
        // Large parts stay apart, because growing one buffer would copy all that waits.
        if slab[index].answerSent == slab[index].answer.count {
            (slab[index].answer, slab[index].answerSent) = (bytes, 0)
        } else if slab[index].laterBytes == 0,
            slab[index].answer.count + bytes.count <= Limits.outputBatchBytes
        {
            slab[index].answer += bytes
        } else if !bytes.isEmpty {
            if slab[index].laterParts == nil { slab[index].laterParts = [] }
            slab[index].laterParts?.append(bytes)
            slab[index].laterBytes += bytes.count
        }
        guard slab[index].answerIsOpen else {
            slab[index].answerIsOpen = true
            return beginAnswer(index)
        }
        resumeData(slab[index].id)
    }

    private func beginAnswer(_ index: Int) {
        let fields = state.fields
        fields.reset(fields: 1, valueBytes: 0)
        fields.add(":status", "200")
        var provider = nghttp2_data_provider(
            source: nghttp2_data_source(ptr: Self.userData(index)),
            read_callback: { _, _, target, length, flags, source, user in
                Unmanaged<HTTP2Session>.fromOpaque(user!)._withUnsafeGuaranteedRef {
                    $0.readStreamAnswer(
                        Int(bitPattern: source!.pointee.ptr) - 1, target!, length, flags!)
                }
            })
        let code = nghttp2_submit_response(
            session, slab[index].id, fields.fields, fields.count, &provider)
        if code != 0 { closing = closing ?? .failed }
    }

    private func readStreamAnswer(
        _ index: Int, _ target: UnsafeMutablePointer<UInt8>, _ length: Int,
        _ flags: UnsafeMutablePointer<UInt32>
    ) -> Int {
        let start = slab[index].answerSent
        let count = min(length, slab[index].answer.count - start)
        let ends = slab[index].remoteClosed || slab[index].answerEnds
        guard count > 0 || ends else {
            return Int(NGHTTP2_ERR_DEFERRED.rawValue)
        }
        slab[index].answer.withUnsafeBufferPointer { bytes in
            if let base = bytes.baseAddress { target.update(from: base + start, count: count) }
        }
        slab[index].answerSent = start + count
        if slab[index].answerSent == slab[index].answer.count {
            let next = slab[index].laterParts?.popFirst() ?? []
            (slab[index].answer, slab[index].answerSent) = (next, 0)
            slab[index].laterBytes -= next.count
        }
        windowUpdatesPaid += 2
        if ends, slab[index].answer.isEmpty {
            flags.pointee |= NGHTTP2_DATA_FLAG_EOF.rawValue
        }
        return count
    }

    /// Ends the response after the parts sent so far. The store that opened the stream then ends
    /// its side.
    package func finishAnswer(_ id: Int32) {
        guard let index = index(of: id), slab[index].phase == .streaming,
            slab[index].answerIsOpen
        else { return }
        slab[index].answerEnds = true
        resumeData(id)
    }

    /// The other side has ended its part of the stream.
    func endStreaming(_ index: Int) {
        guard slab[index].answerIsOpen else { return }
        resumeData(slab[index].id)
    }

    /// Refuses a stream: with a problem before its response has started, with a reset afterwards.
    func refuseStream(_ index: Int, _ response: Response) {
        let isAnswered = slab[index].answerIsOpen
        let id = slab[index].id
        if isAnswered {
            let code = nghttp2_submit_rst_stream(
                session, UInt8(NGHTTP2_FLAG_NONE.rawValue), id, NGHTTP2_CANCEL.rawValue)
            if code != 0 { closing = closing ?? .failed }
            return
        }
        leaveStreaming()
        events.append(.cancelled(stream: id))
        slab[index].isRefused = true
        submit(index, response)
    }

    func leaveStreaming() {
        peerStreams -= 1
        state.counters.peerStreams -= 1
        guard peerStreams == 0 else { return }
        state.counters.connectionsOfPeers -= 1
        storeIsTold()
    }
}
