/// Reads a streamed response of a node in pieces or lines.
package import Base
private import Glibc
package import HTTPCore

package struct ResponseReader {
    private let response: StreamedResponse
    let origin: Origin
    private var buffer: Bytes = []
    /// The position in `buffer` of the first byte that has not been returned.
    private var start = 0

    /// Maximum size of the body of an error, which is a problem document or a proxy's page.
    private static let refusalBytesMax = 1 << 20

    /// The status and the header fields.
    var head: ClientResponse { response.head }

    init(_ response: StreamedResponse, from origin: Origin) {
        self.response = response
        self.origin = origin
    }

    /// The whole response if its status is an error; otherwise nil.
    package func refusal() async throws(ClientError) -> ClientResponse? {
        head.isSuccess ? nil : try await response.collect(limit: Self.refusalBytesMax)
    }

    /// Returns the next bytes, or nil at the regular end of the body.
    package mutating func nextBytes() async throws(ClientError) -> Bytes? {
        guard start < buffer.count else { return try await response.next() }
        defer { (buffer, start) = ([], 0) }
        return Bytes(buffer[start...])
    }

    /// Returns the next line without its line feed, or nil at the regular end of the body. A last
    /// line without a line feed is an error, because it may be incomplete.
    mutating func nextLine(limit: Int) async throws(ClientError) -> Bytes? {
        var searched = start
        while true {
            if let end = lineEnd(from: searched) {
                defer { start = end + 1 }
                return Bytes(buffer[start..<end])
            }
            buffer.removeFirst(start)
            (start, searched) = (0, buffer.count)
            guard buffer.count <= limit else {
                throw .responseTooLarge(limit: limit)
            }
            guard let bytes = try await response.next() else { break }
            buffer += bytes
        }
        guard !buffer.isEmpty else { return nil }
        throw .malformedResponse(reason: "it ends in the middle")
    }

    private func lineEnd(from offset: Int) -> Int? {
        buffer.withUnsafeBytes { bytes in
            guard offset < bytes.count, let base = bytes.baseAddress,
                let found = memchr(base + offset, 0x0A, bytes.count - offset)
            else { return nil }
            return UnsafeRawPointer(found) - base
        }
    }
}
