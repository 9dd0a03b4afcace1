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
        private var pieces: Deque<Bytes> = []
        /// Bytes of the first piece that nghttp2 has taken.
        private var taken = 0
        private(set) var byteCount = 0
        private var isDeferred = false

        /// Returns whether nghttp2 has to resume the stream.
        mutating func add(_ piece: Bytes) -> Bool {
            pieces.append(piece)
            byteCount += piece.count
            defer { isDeferred = false }
            return isDeferred
        }

        /// Returns nil if there is nothing to send yet.
        mutating func take(into out: UnsafeMutableRawBufferPointer) -> Int? {
            guard byteCount > 0 else {
                isDeferred = true
                return nil
            }
            var filled = 0
            while filled < out.count, let piece = pieces.first {
                let range = taken..<min(piece.count, taken + out.count - filled)
                piece.withUnsafeBytes { bytes in
                    UnsafeMutableRawBufferPointer(rebasing: out[filled...])
                        .copyMemory(from: UnsafeRawBufferPointer(rebasing: bytes[range]))
                }
                filled += range.count
                taken = range.upperBound
                guard taken == piece.count else { break }
                pieces.removeFirst()
                taken = 0
            }
            byteCount -= filled
            return filled
        }
    }

    package func open(_ request: borrowing ClientRequest, _ exchange: Int) {
        submit(request, exchange, isStream: true)
    }

    /// Adds a part of a body; does nothing if the exchange has ended.
    package func send(_ bytes: Bytes, _ exchange: Int) {
        guard let index = index(of: exchange), slots[index].isStream, !bytes.isEmpty else { return }
        guard outboxes[index].add(bytes) else { return }
        let code = nghttp2_session_resume_data(handle, slots[index].stream)
        invariant(
            code == 0 || code == NGHTTP2_ERR_INVALID_ARGUMENT.rawValue,
            "nghttp2 has memory for a stream that goes on")
    }

    package func ping() {
        let code = nghttp2_submit_ping(handle, UInt8(NGHTTP2_FLAG_NONE.rawValue), nil)
        invariant(code == 0, "nghttp2 has memory for a frame")
    }
}
