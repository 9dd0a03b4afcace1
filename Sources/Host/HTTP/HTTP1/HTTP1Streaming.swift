/// Streamed responses in HTTP/1.1 and HTTP/1.0.
///
/// A stream is the last response of its connection, so the end of the input can only mean that the
/// client has left. HTTP/1.1 sends chunks, and an aborted response lacks the last one. HTTP/1.0
/// ends the body with the connection, and only a reset shows a failure (`needsReset`).
package import API
internal import Base
internal import DequeModule
internal import NIOCore

extension HTTP1Session {
    /// Takes the next step of the core's response. It is dropped if the exchange has ended.
    package func stream(_ sequence: Int32, _ step: StreamStep) {
        guard let first = exchanges.first else { return }
        let index = Int(sequence &- first.sequence)
        guard index >= 0, index < exchanges.count, exchanges[index].isServed else { return }
        if case .begin(let head) = step {
            exchanges[index].response = head.headOfStream(for: exchanges[index].origin)
            exchanges[index].stream = ResponseStream(state: state)
            exchanges[index].persists = false
            acceptsInput = false
            if hasInputEnded { return cancelStreams() }
        } else {
            exchanges[index].stream?.add(step)
        }
        guard let stream = exchanges[index].stream else { return }
        if stream.ending != nil { endServing(at: index) }
        if stream.takeWritable() { events.append(.writable(stream: sequence)) }
    }

    /// Aborts the streams that the core still feeds. The responses before them are still sent.
    func cancelStreams() {
        for index in exchanges.indices where exchanges[index].isServed {
            guard let stream = exchanges[index].stream else { continue }
            stream.discard()
            endServing(at: index)
            events.append(.cancelled(stream: exchanges[index].sequence))
        }
    }

    /// Writes what the stream of the first exchange has, up to `limit` bytes in the buffer.
    func writeStream(_ stream: ResponseStream, into buffer: inout ByteBuffer, limit: Int) {
        let isChunked = !exchanges[0].isVersion10 && !exchanges[0].isHead
        if !exchanges[0].headSent, let head = exchanges[0].response {
            HTTP1Writer.writeHead(
                head, length: nil, persists: false, isVersion10: exchanges[0].isVersion10,
                date: state.date, into: &buffer)
            exchanges[0].headSent = true
            needsReset = exchanges[0].isVersion10
        }
        while stream.unsent > 0, buffer.readableBytes < limit {
            _ = stream.take(upTo: limit - buffer.readableBytes) { bytes in
                if isChunked { buffer.writeString(String(bytes.count, radix: 16) + "\r\n") }
                buffer.writeBytes(bytes)
                if isChunked { buffer.writeStaticString("\r\n") }
            }
        }
        if stream.takeWritable() { events.append(.writable(stream: exchanges[0].sequence)) }
        guard stream.unsent == 0, let ending = stream.ending else { return }
        exchanges.removeFirst()
        guard ending == .complete else {
            closing = .aborted
            return
        }
        if isChunked { buffer.writeStaticString("0\r\n\r\n") }
        needsReset = false
        closing = .afterAnswer
    }

    /// Whether the connection has to be closed, because its stream delays a stopping node.
    var outlastsDrain: Bool { exchanges.first?.stream?.outlastsDrain ?? false }
}
