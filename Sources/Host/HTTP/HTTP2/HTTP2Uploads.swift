/// Streamed request bodies in HTTP/2 (`RequestStream`).
///
/// The stream's window is extended only by the pieces that the core has taken. That of the
/// connection is extended at once, because other streams share it.
internal import API
internal import Base
internal import CNghttp2
internal import DequeModule

extension HTTP2Session {
    func beginUpload(_ index: Int) {
        var request = Request(
            method: slab[index].method, target: slab[index].target, headers: slab[index].headers)
        request.isBodyStreamed = true
        request.sender = sender(of: index)
        slab[index].upload = RequestStream(state: state)
        slab[index].phase = .serving
        state.counters.requestsHTTP2 += 1
        state.counters.requestsInFlight += 1
        events.append(.request(request, stream: slab[index].id))
    }

    /// The core asks for the next piece.
    package func readBody(_ id: Int32) {
        guard let index = index(of: id), let upload = slab[index].upload else { return }
        if slab[index].expectation == .proceed { sendContinue(id) }
        slab[index].expectation = .none
        upload.want()
        passPiece(index)
    }

    func takeUpload(_ index: Int, _ bytes: UnsafeBufferPointer<UInt8>) -> Int32 {
        slab[index].upload?.add(UnsafeRawBufferPointer(bytes))
        passPiece(index)
        let code = nghttp2_session_consume_connection(session, bytes.count)
        return code == 0 ? 0 : HTTP2Callbacks.failed
    }

    func endUpload(_ index: Int, with piece: BodyPiece) {
        slab[index].upload?.end(with: piece)
        passPiece(index)
    }

    func checkUpload(_ index: Int) {
        guard slab[index].upload?.isStalled == true else { return }
        state.counters.timeouts[.body] += 1
        endUpload(index, with: .failed(FrontProblems.bodyTimeout()))
    }

    /// The core has responded, so the rest of the body is discarded.
    func dropUpload(_ index: Int) {
        slab[index].upload = nil
        slab[index].isRefused = true
    }

    private func passPiece(_ index: Int) {
        guard let piece = slab[index].upload?.takePiece() else { return }
        let id = slab[index].id
        events.append(.body(piece, stream: id))
        guard case .bytes(let bytes) = piece else { return }
        let code = nghttp2_session_consume_stream(session, id, bytes.count)
        if code != 0 { closing = closing ?? .failed }
    }
}
