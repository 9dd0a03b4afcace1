/// The two ways in which a reverse proxy between a client and its node could cause a wrong write.
internal import Base
internal import HTTPCore

enum ReverseProxy {
    /// Refuses a key that the proxy would change. A proxy that removes its own part of the path
    /// usually normalises the rest, so that a write of `a//b` or `a/c/../b` would replace `a/b`.
    static func checkPath(of request: ClientRequest, at node: HTTPClient) async throws(ClientError)
    {
        guard !node.origin.basePath.isEmpty else { return }
        let path = String(
            decoding: request.target.prefix { $0 != UInt8(ascii: "?") }, as: UTF8.self)
        let slashed = path.replacing("%2F", with: "/")
        // A node knows neither of these routes, unless the proxy has changed them.
        var probes = slashed.contains("//") ? ["/%2Flivez"] : []
        if slashed.contains(/\/\.\.?(\/|$)/) { probes.append("/./livez") }
        let headers = request.headers.filter { $0.name == "authorization" }
        for probe in probes {
            let question = ClientRequest("GET", probe, headers: headers, timeout: request.timeout)
            let status: Int
            do throws(ClientError) {
                status = try await node.send(question).status
            } catch {
                throw error.isConnectFailure ? error : .notProcessed(address: node.origin.authority)
            }
            guard status < 500 else { throw .notProcessed(address: node.origin.authority) }
            guard status >= 400 else {
                throw .invalidURL(
                    url: "\(node.origin)", reason: "its proxy would change this key's // or dots")
            }
        }
    }

    /// Treats a proxy's own error as a lost response. History: (1) an increment committed, (2) the
    /// node stopped and the proxy sent 502, (3) the command reported that no node answers, and the
    /// user's second increment counted twice.
    static func checkOutcome(ofWrite response: ClientResponse) throws(ClientError) {
        guard response.status >= 500, response.status != 501,
            response["content-type"] != ClientResponse.problemType
        else { return }
        throw .malformedResponse(reason: "a proxy has sent status \(response.status) in its place")
    }
}
