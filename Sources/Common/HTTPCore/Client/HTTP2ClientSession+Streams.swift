/// Requests whose bodies are sent in parts and have no end, and pings: the connections between
/// stores use both.
///
/// Unsent bytes wait in an outbox, whose size the caller limits. nghttp2 sends one frame per stream
/// in turn, so a stream with little data never waits for more than one frame of each other stream.
package import Base
internal import CNghttp2
internal import DequeModule

extension HTTP2ClientSession {
    struct Outbox {
        var pieces: Deque<Bytes> = []
        /// Bytes of the first piece that nghttp2 has taken.
        var taken = 0
        var byteCount = 0
        var isDeferred = false
    }

    package func open(_ request: borrowing ClientRequest, _ exchange: Int) {
        submit(request, exchange, isStream: true)
    }

    /// Adds a part of a body; does nothing if the exchange has ended.
    package func send(_ bytes: Bytes, _ exchange: Int) {
        guard let index = index(of: exchange), !bytes.isEmpty else { return }
        outboxes[index]?.pieces.append(bytes)
        outboxes[index]?.byteCount += bytes.count
        guard outboxes[index]?.isDeferred == true else { return }
        outboxes[index]?.isDeferred = false
        let code = nghttp2_session_resume_data(handle, slots[index].stream)
        invariant(
            code == 0 || code == NGHTTP2_ERR_INVALID_ARGUMENT.rawValue,
            "nghttp2 has memory for a stream that goes on")
    }

    /// Bytes that nghttp2 has not yet taken.
    package func unsent(_ exchange: Int) -> Int {
        index(of: exchange).flatMap { outboxes[$0]?.byteCount } ?? unsentBodyBytes(exchange)
    }

    package func ping() {
        let code = nghttp2_submit_ping(handle, UInt8(NGHTTP2_FLAG_NONE.rawValue), nil)
        invariant(code == 0, "nghttp2 has memory for a frame")
    }

    private func index(of exchange: Int) -> Int? {
        outboxes.keys.first { slots[$0].isOpen && slots[$0].exchange == exchange }
    }

    /// Returns nil if there is nothing to send yet.
    func takeStreamed(_ index: Int, into out: UnsafeMutableRawBufferPointer) -> Int? {
        guard var outbox = outboxes[index], outbox.byteCount > 0 else {
            outboxes[index]?.isDeferred = true
            return nil
        }
        outboxes[index] = nil
        var filled = 0
        while filled < out.count, let piece = outbox.pieces.first {
            let count = min(out.count - filled, piece.count - outbox.taken)
            piece.withUnsafeBytes { bytes in
                let range = outbox.taken..<outbox.taken + count
                UnsafeMutableRawBufferPointer(rebasing: out[filled...])
                    .copyMemory(from: UnsafeRawBufferPointer(rebasing: bytes[range]))
            }
            filled += count
            outbox.taken += count
            guard outbox.taken == piece.count else { break }
            outbox.pieces.removeFirst()
            outbox.taken = 0
        }
        outbox.byteCount -= filled
        outboxes[index] = outbox
        return filled
    }
}
