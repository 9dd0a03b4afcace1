/// Reads a streamed response of a node in pieces or lines, with the failures of a command.
internal import Base
private import Glibc
internal import HTTP
internal import Settings

struct ResponseReader {
    private let response: StreamedResponse
    private let server: NodeClient
    private var buffer: Bytes = []
    /// The position in `buffer` of the first byte that has not been returned.
    private var start = 0

    /// Maximum size of the body of an error, which is a problem document or a proxy's page.
    private static let refusalBytesMax = 1 << 20

    /// The status and the header fields.
    var head: ClientResponse { response.head }

    /// Sends a request that changes nothing to the first node that answers. The request's timeout
    /// limits each wait for further bytes.
    init(_ request: ClientRequest, at server: NodeClient) async throws(CommandFailure) {
        var request = request
        request.timeout = request.timeout ?? server.timeout
        self.server = server
        response = try await server.nodes.stream(server.withTimeout(request)) {
            await server.explain($0)
        }
    }

    /// The whole response if its status is an error; otherwise nil.
    func refusal() async throws(CommandFailure) -> ClientResponse? {
        guard !(200..<300).contains(head.status) else { return nil }
        do throws(ClientError) {
            return try await response.collect(limit: Self.refusalBytesMax)
        } catch {
            throw await server.explain(error)
        }
    }

    /// Ends the command if the status is an error.
    func requireSuccess(json: Bool = false) async throws(CommandFailure) {
        guard let refusal = try await refusal() else { return }
        throw ServerProblem(refusal).failure(of: server, json: json)
    }

    /// Returns the next bytes, or nil at the regular end of the body.
    mutating func nextBytes() async throws(CommandFailure) -> Bytes? {
        guard start < buffer.count else { return try await receive() }
        defer { (buffer, start) = ([], 0) }
        return Bytes(buffer[start...])
    }

    /// Returns the next line without its line feed, or nil at the regular end of the body. A last
    /// line without a line feed is an error, because it may be incomplete.
    mutating func nextLine(limit: Int) async throws(CommandFailure) -> Bytes? {
        var searched = start
        while true {
            if let end = lineEnd(from: searched) {
                defer { start = end + 1 }
                return Bytes(buffer[start..<end])
            }
            buffer.removeFirst(start)
            (start, searched) = (0, buffer.count)
            guard buffer.count <= limit else {
                throw await server.explain(.responseTooLarge(limit: limit))
            }
            guard let bytes = try await receive() else { break }
            buffer += bytes
        }
        guard !buffer.isEmpty else { return nil }
        throw await server.explain(.malformedResponse(reason: "it ends in the middle"))
    }

    /// Cancels the request.
    func close() { response.close() }

    private func lineEnd(from offset: Int) -> Int? {
        buffer.withUnsafeBytes { bytes in
            guard offset < bytes.count, let base = bytes.baseAddress,
                let found = memchr(base + offset, 0x0A, bytes.count - offset)
            else { return nil }
            return UnsafeRawPointer(found) - base
        }
    }

    private func receive() async throws(CommandFailure) -> Bytes? {
        do throws(ClientError) {
            return try await response.next()
        } catch {
            throw await server.explain(error)
        }
    }
}
