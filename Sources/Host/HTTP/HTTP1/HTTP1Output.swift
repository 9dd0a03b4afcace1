/// Writes the responses of an HTTP/1 connection in the order of its requests.
internal import API
internal import DequeModule
package import NIOCore

extension HTTP1Session {
    /// Appends the responses that may be sent, in order, up to `limit` bytes.
    package func takeOutput(into buffer: inout ByteBuffer, limit: Int) {
        while closing == nil, !exchanges.isEmpty, buffer.readableBytes < limit {
            guard exchanges[0].response != nil else {
                if exchanges[0].owesContinue {
                    exchanges[0].owesContinue = false
                    HTTP1Writer.writeContinue(into: &buffer)
                }
                return
            }
            if let stream = exchanges[0].stream {
                return writeStream(stream, into: &buffer, limit: limit)
            }
            writeFirst(into: &buffer, limit: limit)
        }
    }

    package var wantsOutput: Bool {
        guard closing == nil, let first = exchanges.first else { return false }
        if let stream = first.stream { return !first.headSent || stream.hasOutput }
        return first.response != nil || first.owesContinue
    }

    private func writeFirst(into buffer: inout ByteBuffer, limit: Int) {
        // Removing the exchange avoids a copy, which would change a dozen reference counts.
        var exchange = exchanges.removeFirst()
        guard let response = exchange.response else { return exchanges.prepend(exchange) }
        if !exchange.headSent {
            HTTP1Writer.writeHead(
                response, length: exchange.bodyLength, persists: exchange.persists,
                isVersion10: exchange.isVersion10, date: state.date, into: &buffer)
            exchange.headSent = true
        }
        let length = response.mayHaveBody ? response.body.count : 0
        let start = exchange.bodySent
        let count = min(length - start, max(0, limit - buffer.readableBytes))
        if count > 0 {
            response.body.withUnsafeBytes { bytes in
                _ = buffer.writeBytes(
                    UnsafeRawBufferPointer(rebasing: bytes[start..<start + count]))
            }
            exchange.bodySent = start + count
        }
        guard start + count == length else { return exchanges.prepend(exchange) }
        state.responses.release(response.body)
        since = state.tick
        if !exchange.persists { closing = .afterAnswer }
    }
}
