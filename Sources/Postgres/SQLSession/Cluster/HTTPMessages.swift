/// The part of HTTP/1.1 that a session needs: requests as bytes, and responses from bytes.
package import Base
internal import JSONBytes

/// How an attached schema reaches its cluster. The files are on the machine of the server.
package struct ClusterAccess: Equatable, Sendable {
    package let urls: Bytes
    package let tokenFile: Bytes?
    /// The authorities that sign the certificates of the nodes; nil for those of the system.
    package let authorityFile: Bytes?
    /// The name of the schema, if its database is only a copy of the one that has attached it.
    let copiedSchema: Bytes?

    package init(
        urls: Bytes, tokenFile: Bytes? = nil, authorityFile: Bytes? = nil,
        copiedSchema: Bytes? = nil
    ) {
        self.urls = urls
        self.tokenFile = tokenFile
        self.authorityFile = authorityFile
        self.copiedSchema = copiedSchema
    }

    /// Precedes every transaction, so that a copy neither reads nor changes the original's rows.
    package func requireAttachment() throws(SQLError) {
        guard let copiedSchema else { return }
        throw SQLError(
            .objectNotInPrerequisiteState,
            "schema \(quoted(copiedSchema)) is not attached in this copy of its database",
            detail: "The original has its rows at \(quoted(urls)).",
            hint: "Run CALL martlet.attach(schema, url). With the original's URL, both databases "
                + "read and change the same rows.")
    }
}

package struct NodeAddress: Hashable, Sendable {
    /// A name or an address, without brackets.
    package let host: String
    package let port: UInt16
    /// Host and port as they were written.
    package let authority: String
    package let usesTLS: Bool
    /// Part of the address, so that a connection is never reused under other authorities.
    package let authorityFile: Bytes?

    /// Reads URLs that are separated by commas. With authorities, their scheme may be omitted.
    package static func list(_ access: ClusterAccess) throws(SQLError) -> [NodeAddress] {
        let parts = access.urls.split { $0 == ascii(",") || $0 == ascii(" ") }
        let nodes = parts.compactMap { NodeAddress($0, authorityFile: access.authorityFile) }
        guard !nodes.isEmpty, nodes.count == parts.count else {
            throw SQLError(
                .invalidParameterValue, "invalid Martlet URL \(quoted(access.urls))",
                hint: "Write http://HOST:PORT or https://HOST:PORT, and separate several nodes "
                    + "with commas.")
        }
        let expectsTLS = access.authorityFile != nil || nodes.contains(where: \.usesTLS)
        guard !expectsTLS || nodes.allSatisfy(\.usesTLS) else {
            throw SQLError(
                .invalidParameterValue, "a node would be reached without TLS",
                hint: "Write https:// for all nodes.")
        }
        return nodes
    }

    private init?(_ url: ArraySlice<UInt8>, authorityFile: Bytes?) {
        let scheme = ["https://", "http://"].first { url.starts(with: $0.utf8) }
        guard scheme != nil || authorityFile != nil else { return nil }
        let usesTLS = scheme != "http://"
        let rest = url.dropFirst(scheme?.utf8.count ?? 0).dropLast(url.last == ascii("/") ? 1 : 0)
        let colon = rest.last == ascii("]") ? nil : rest.lastIndex(of: ascii(":"))
        var name = rest[..<(colon ?? rest.endIndex)]
        let isBracketed = name.first == ascii("[") && name.last == ascii("]")
        if isBracketed { name = name.dropFirst().dropLast() }
        let signs = isBracketed ? ".:" : "-._"
        let isName = name.allSatisfy {
            isDigit($0) || (0x61...0x7A).contains($0 | 0x20) || signs.utf8.contains($0)
        }
        guard isName, !name.isEmpty,
            let number = colon.map({ UInt64(decimal: rest[($0 + 1)...]) }) ?? (usesTLS ? 443 : 80),
            let port = UInt16(exactly: number), port > 0
        else { return nil }
        self.port = port
        self.usesTLS = usesTLS
        self.authorityFile = authorityFile
        host = String(decoding: name, as: UTF8.self)
        authority = String(decoding: rest, as: UTF8.self)
    }
}

package struct HTTPCall: Hashable, Sendable {
    /// The path with its query.
    package var target: Bytes
    /// The JSON of a POST; nil for a GET.
    package var body: Bytes?
    /// Set for a write whose outcome matters.
    package var idempotencyKey: Bytes?
    /// Whether the caller has another way, and prefers a refusal to a long wait.
    var isOptional = false
    /// How long a healthy node may work on it, beyond the usual.
    var workMilliseconds = 0
    /// Whether it commits an open transaction, whose id serves as its idempotency key.
    var isOpenCommit = false
    /// Whether it names an open transaction.
    private(set) var isStep = false

    /// The same call with the time that the coordinator of an open transaction may need.
    var forCoordinator: HTTPCall {
        var call = self
        (call.workMilliseconds, call.isStep) = (Limits.sqlCoordinatorMilliseconds, true)
        return call
    }

    static func entry(_ key: Key) -> HTTPCall { get("/v1/entry", [("key", key.bytes)]) }

    static func get(_ path: String, _ query: [(String, Bytes)] = []) -> HTTPCall {
        var target = Bytes(path.utf8)
        for (number, (name, value)) in query.enumerated() {
            target.append(ascii(number == 0 ? "?" : "&"))
            target += name.utf8
            target.append(ascii("="))
            target += PercentCoding.encode(value)
        }
        return HTTPCall(target: target)
    }

    static func post(_ path: String, _ members: (inout JSONWriter) -> Void) -> HTTPCall {
        var json = JSONWriter(reservingCapacity: 2048)
        json.beginObject()
        members(&json)
        json.endObject()
        return HTTPCall(target: Bytes(path.utf8), body: json.bytes)
    }

    func append(to output: inout Bytes, for node: NodeAddress, token: Bytes?) {
        output += (body == nil ? "GET " : "POST ").utf8
        output += target
        output += " HTTP/1.1\r\nHost: \(node.authority)\r\n".utf8
        if let token { output += "Authorization: Bearer ".utf8 + token + "\r\n".utf8 }
        if let idempotencyKey { output += "Idempotency-Key: ".utf8 + idempotencyKey + "\r\n".utf8 }
        if let body {
            output += "Content-Type: application/json\r\nContent-Length: \(body.count)\r\n".utf8
        }
        output += "\r\n".utf8
        output += body ?? []
    }
}

package struct Reply: Equatable, Sendable {
    package var status: Int
    package var body: Bytes

    package init(status: Int, body: Bytes) {
        self.status = status
        self.body = body
    }

    var isDenied: Bool { status == 401 || status == 403 }

    var exceedsLimit: Bool {
        status == 413 || status == 414 || (status >= 400 && JSON(body).object?["limit"] != nil)
    }
}

/// Reads the responses of one connection. A node sends the length of each, and never chunks.
package struct ReplyParser: Sendable {
    package struct NotHTTP: Error {}

    private var input = Bytes()
    /// The status and the length of the response whose body is incomplete.
    private var head: (status: Int, length: Int)?

    package init() {}

    /// Returns the responses that these bytes complete.
    // Hot path: twice for each lookup of a row.
    package mutating func feed(_ bytes: ArraySlice<UInt8>) throws(NotHTTP) -> [Reply] {
        input += bytes
        var (replies, start) = ([Reply](), 0)
        while start < input.count || head != nil {
            if head == nil {
                guard let end = endOfHead(from: start) else {
                    if input.count - start > Self.headBytes { throw NotHTTP() }
                    break
                }
                head = try Self.parseHead(input[start..<end])
                start = end
            }
            guard let (status, length) = head, input.count - start >= length else { break }
            replies.append(Reply(status: status, body: Bytes(input[start..<start + length])))
            start += length
            head = nil
        }
        input.removeFirst(start)
        return replies
    }

    /// Far more than the header of any response of a node.
    private static let headBytes = 64 << 10

    private func endOfHead(from start: Int) -> Int? {
        input.withUnsafeBufferPointer { input in
            input.indices.dropFirst(start + 3).first {
                input[$0] == 0x0A && input[$0 - 2] == 0x0A && input[$0 - 1] == 0x0D
            }
        }.map { $0 + 1 }
    }

    private static func parseHead(
        _ head: ArraySlice<UInt8>
    ) throws(NotHTTP) -> (status: Int, length: Int) {
        let name = "content-length:".utf8
        let start = head.indices.first {
            head[$0] == 0x0A && head[($0 + 1)...].lazy.map { $0 | 0x20 }.starts(with: name)
        }
        let field = start.map { head[($0 + 1)...].prefix { $0 != 0x0A } }
        guard head.starts(with: "HTTP/1.".utf8),
            let status = UInt64(decimal: head.dropFirst(9).prefix(3)),
            let digits = field?.dropFirst(name.count).filter({ $0 > 0x20 }),
            let length = UInt64(decimal: digits), length <= Limits.sqlResponseBytes
        else { throw NotHTTP() }
        return (Int(status), Int(length))
    }
}
