/// Streamed request bodies in HTTP/1.1 (`RequestStream`).
///
/// The core gets such a request after its head, and may respond before the body has ended. So it
/// is the last request of its connection. `100 Continue` is sent when the core first asks for the
/// body, so a client that waits for it sends nothing if the request is refused.
internal import API
internal import Base
internal import DequeModule

extension HTTP1Session {
    func beginUpload() {
        guard let head = receiving, let last = exchanges.indices.last else { return }
        upload = RequestStream(state: state)
        var request = Request(method: head.method, target: head.target, headers: head.headers)
        request.isBodyStreamed = true
        request.sender = sender
        exchanges[last].persists = false
        exchanges[last].isSafe = false
        exchanges[last].defersContinue = exchanges[last].owesContinue
        exchanges[last].owesContinue = false
        exchanges[last].waiting = request
        state.counters.requestsHTTP1 += 1
        serveNext()
    }

    /// The core asks for the next piece.
    package func readBody(_ sequence: Int32) {
        guard let last = exchanges.indices.last, exchanges[last].sequence == sequence else {
            return
        }
        if exchanges[last].defersContinue { exchanges[last].owesContinue = true }
        exchanges[last].defersContinue = false
        upload?.want()
        passPiece()
    }

    func takeUpload(_ bytes: UnsafeRawBufferPointer) {
        upload?.add(bytes)
        passPiece()
    }

    func endUpload(with piece: BodyPiece) {
        upload?.end(with: piece)
        receiving = nil
        acceptsInput = false
        passPiece()
    }

    func checkUpload() {
        guard upload?.isStalled == true else { return }
        state.counters.timeouts[.body] += 1
        endUpload(with: .failed(FrontProblems.bodyTimeout()))
    }

    private func passPiece() {
        guard let last = exchanges.last, last.isServed, let piece = upload?.takePiece() else {
            return
        }
        events.append(.body(piece, stream: last.sequence))
    }
}
