/// The connection of the client commands: addresses, timeouts, and the conversion of a failed
/// request to a message and an exit status.
///
/// The library chooses the node (`Failover`) and repeats writes (`KeyedWrite`). An unreachable node
/// is reported within a second, with the address that was tried.
internal import API
package import Base
internal import Glibc
package import HTTPCore
package import MartletClient
package import Replication
internal import Settings
internal import Terminal

package struct NodeClient {
    package let nodes: NodeAddresses
    /// Whether any of several nodes may answer.
    package let hasSeveralAddresses: Bool
    private var client: HTTPClient { nodes.current }
    /// The limit for each request; a scan sends one for each page.
    package let timeout: Duration
    /// When reading the input or writing the output has to end.
    package let deadline: ContinuousClock.Instant
    /// The URL that the user gave. Advice uses it instead of an address from `/v1/stores`, which
    /// may be the one that fails.
    package var asked: String?
    /// The store that advertises this client's address, which may work only for other stores.
    package var advertiser: StoreID?
    /// The space whose keys `target` names.
    package var space = KeyRoutes.raw
    /// The version that a read asks for; nil for the newest state.
    package var readVersion: String?
    /// Whether the command requests its entries with `encoding=json`.
    package var embedsValues = false
    /// The option that takes an earlier time, for advice.
    package var momentOption = "--at"
    /// A store that could take over the leadership, if one is known.
    package var successor: StoreID?
    /// The user's `Idempotency-Key`, if the command takes one.
    package var repetition: RepetitionOptions?
    var waitsForLimits = true
    private let rules: ClientRules

    /// Limits the time to connect, so that a command does not appear to hang.
    private static let connectTimeoutMax = Duration.seconds(1)
    /// How long the response to a request that the node has given up may take to arrive.
    private static let refusalWait = Duration.seconds(2)

    /// - Parameters:
    ///   - url: one address, or several with commas between them.
    ///   - usage: the words that precede a URL in advice.
    ///   - isAboutOneNode: asks no other address than the first.
    package init(
        _ url: String?, _ rules: ClientRules, usage: String = "--url", isAboutOneNode: Bool = false
    ) throws(CommandFailure) {
        try ClientFile.requireReadable()
        timeout = try rules.duration()
        try rules.trusted.check()
        asked = url
        self.rules = rules
        let text = url ?? ClientFile.value(of: .url) ?? NodeAddresses.urlDefault
        var options = ClientOptions()
        options.responseBytesMax = ClientOptions.responseBytesOfNode
        options.connectTimeout = min(timeout, NodeClient.connectTimeoutMax)
        options.trust = rules.trusted.trust
        let tokens = try rules.token.source()
        if tokens == nil { options.authorization = try rules.token.authorization() }
        let origins: [Origin]
        do throws(ClientError) {
            origins = try rules.trusted.origins(in: text)
        } catch {
            throw CommandFailure(
                Diagnosis(
                    .error, "invalid_url", "\(error)",
                    advice: "\(usage) \(rules.trusted.exampleURL)"),
                url == nil ? .configuration : .usage)
        }
        try refuseIgnored(
            ["a second address": isAboutOneNode && url != nil && origins.count > 1],
            "on a command about one node", advice: "run the command for each address")
        rules.trusted.warnIfUnused(
            at: origins, areSettings: url == nil && ClientFile.value(of: .url) != nil)
        hasSeveralAddresses = origins.count > 1 && !isAboutOneNode
        nodes = NodeAddresses(
            origins.prefix(isAboutOneNode ? 1 : origins.count).map {
                HTTPClient($0, options: options)
            }, tokens: tokens)
        deadline = .now + timeout
    }

    /// The node that answered last, or the one to be asked first.
    package var origin: Origin { client.origin }

    package func command(
        _ words: String, _ operand: String? = nil, because reason: String? = nil
    ) -> String {
        rules.command(words, operand, at: asked, because: reason)
    }

    /// - Parameter route: a path in the key space, as in `scan`, and its query.
    package func target(_ route: String) -> Bytes { Bytes("\(space.path)/\(route)".utf8) }

    /// A route with a query, whose parameters may be empty.
    package func target(_ route: String, _ query: [String]) -> Bytes {
        requestTarget("\(space.path)/\(route)", query)
    }

    /// The route of one key.
    package func target(ofKey key: Bytes, _ query: [String] = []) -> Bytes {
        target("kv/" + String(decoding: PercentCoding.encode(key), as: UTF8.self), query)
    }

    /// What a request changes. It determines the advice after a lost response.
    package enum Change {
        case nothing, key, stores, regions, tokens, quotas, indexes
        /// A write whose command gives its own advice. Like all writes it goes to one node only.
        case unnamed
    }

    /// Sends a request and returns the response, whatever its status.
    package func exchange(
        _ method: String, _ target: Bytes, headers: [ClientHeader] = [], body: Bytes? = nil,
        changes: Change = .nothing
    ) async throws(CommandFailure) -> ClientResponse {
        let request = ClientRequest(
            method, target, headers: headers, body: body, timeout: timeout)
        return try await exchange(request, changes: changes)
    }

    /// Lets the node end the request at the timeout. The node can tell that nothing was written,
    /// whereas a client that leaves never learns the outcome.
    package func exchangeUntilNodeGivesUp(
        _ request: ClientRequest, changes: Change
    ) async throws(CommandFailure) -> ClientResponse {
        let milliseconds = max(1, min(timeout, Limits.requestTimeoutMax).wholeMilliseconds)
        var request = request
        request.headers.append(
            ClientHeader(HeaderName.requestTimeout.rawValue, "\(Double(milliseconds) / 1000)"))
        request.timeout = timeout + Self.refusalWait
        return try await exchange(request, changes: changes)
    }

    private func exchange(
        _ request: ClientRequest, changes: Change
    ) async throws(CommandFailure) -> ClientResponse {
        guard space == .versioned, changes == .key else {
            return try await sendWithinLimits(request, changes: changes)
        }
        return try await RepeatedWrite(request, at: self).send()
    }

    /// Sends a request without repeating it after an unknown outcome.
    package func send(
        _ request: ClientRequest, changes: Change
    ) async throws(CommandFailure) -> ClientResponse {
        var failures: [CommandFailure] = []
        do throws(ClientError) {
            let response = try await nodes.send(withTimeout(request), isWrite: changes != .nothing)
            {
                failures.append(await explain($0, changes: changes))
            }
            if response.status != 429 { LimitWaits.noteAdmission() }
            return response
        } catch {
            throw Self.summary(failures)
        }
    }

    /// Sends a request that changes nothing, and whose response is read while it arrives.
    package func stream(_ request: ClientRequest) async throws(CommandFailure) -> ResponseReader {
        var failures: [CommandFailure] = []
        do throws(ClientError) {
            return try await nodes.stream(withTimeout(request)) {
                failures.append(await explain($0))
            }
        } catch {
            throw Self.summary(failures)
        }
    }

    /// The last failure, with the facts of all.
    private static func summary(_ failures: [CommandFailure]) -> CommandFailure {
        var failure = failures[failures.count - 1]
        guard failures.count > 1 else { return failure }
        let facts = failures.compactMap { $0.diagnosis?.fact }
        failure.diagnosis?.fact = "none of the nodes answers: " + facts.joined(separator: "; ")
        return failure
    }

    /// Tells the node to work on a request for as long as the user waits, if that is longer than
    /// its default.
    func withTimeout(_ request: ClientRequest) -> ClientRequest {
        let name = HeaderName.requestTimeout.rawValue
        guard timeout > Limits.requestTimeoutDefault,
            !request.headers.contains(where: { $0.name == name })
        else { return request }
        var request = request
        let seconds = min(timeout, Limits.requestTimeoutMax).components.seconds
        request.headers.append(ClientHeader(name, "\(seconds)"))
        return request
    }

    /// The message and the exit status for a request without a complete response.
    package func explain(_ error: ClientError, changes: Change = .nothing) async -> CommandFailure {
        let isClear = await speaksClear(error)
        return failure(isClear ? .peerSpeaksCleartext(address: authority) : error, changes: changes)
    }

    /// The answer of a success; anything else ends the command.
    /// - Parameter key: the key that the request is about, for advice.
    package func call(
        _ method: String, _ target: Bytes, headers: [ClientHeader] = [], body: Bytes? = nil,
        changes: Change = .nothing, key: NamedKey? = nil, json: Bool = false
    ) async throws(CommandFailure) -> ClientResponse {
        let response = try await exchange(
            method, target, headers: headers, body: body, changes: changes)
        return try success(response, changes: changes, key: key, json: json)
    }

    /// - Parameter advice: replaces the usual one for the problem.
    package func success(
        _ response: ClientResponse, changes: Change, key: NamedKey? = nil, advice: String? = nil,
        json: Bool = false
    ) throws(CommandFailure) -> ClientResponse {
        guard (200..<300).contains(response.status) else {
            throw ServerProblem(response).failure(
                of: self, key: key?.word ?? "KEY", changes: changes, advice: advice, json: json)
        }
        return response
    }

    /// Whether the server speaks HTTP without TLS. A node without a certificate closes the
    /// connection on the first byte of TLS, as many servers do, so only a request in cleartext
    /// finds out. It is sent over loopback only: elsewhere an attacker who breaks the handshake
    /// could make this program recommend cleartext.
    private func speaksClear(_ error: ClientError) async -> Bool {
        guard case .tlsFailed = error, origin.scheme == .https, origin.isLoopback else {
            return false
        }
        do throws(ClientError) {
            var options = ClientOptions()
            options.connectTimeout = NodeClient.connectTimeoutMax
            let clear = HTTPClient(try Origin.parse("http://\(authority)").0, options: options)
            let question = ClientRequest(
                "GET", Bytes("/livez".utf8), timeout: NodeClient.connectTimeoutMax)
            return try await clear.send(question).status < 600
        } catch {
            // The caller reports the original TLS error.
            return false
        }
    }

    private func failure(_ error: ClientError, changes: Change) -> CommandFailure {
        func ended(_ code: String, _ status: ExitStatus, _ advice: String?) -> CommandFailure {
            // Most errors already contain the address.
            let fact = "\(error)".contains(authority) ? "\(error)" : "\(client.origin): \(error)"
            return CommandFailure(Diagnosis(.error, code, fact, advice: advice), status)
        }
        switch error {
        case .invalidURL: return ended("invalid_url", .configuration, Self.pathAdvice)
        case .peerSpeaksTLS:
            return ended(
                "unreachable", .unreachable, "--url https://\(authority)\(origin.basePath)")
        case .peerSpeaksCleartext:
            return ended("unreachable", .unreachable, "--url http://\(authority)\(origin.basePath)")
        case .certificateRejected:
            return ended(
                "certificate_rejected", .notAllowed,
                "--tls-ca FILE   # the authority that signed it; a self-signed one is its own")
        case .nameHasNoAddress, .connectTimedOut, .connectFailed:
            guard let advertiser else { fallthrough }
            return ended(
                "unreachable", .unreachable,
                "the same with a --url that leads to store \(advertiser) from here, or from "
                    + "within the network of the stores   # this command needs that store itself")
        case _ where error.isConnectFailure:
            return ended(
                "unreachable", .unreachable,
                isLocal && origin.basePath.isEmpty
                    ? startAdvice
                    : "curl -v \(client.origin)/livez")
        case .notProcessed:
            return ended("try_again", .tryAgain, "repeat the command: it had no effect")
        case _ where changes == .key:
            return ended("outcome_unknown", .outcomeUnknown, "read the key \(Self.lateWriteAdvice)")
        case _ where changes == .stores:
            return ended("outcome_unknown", .outcomeUnknown, storesAdvice)
        case _ where changes == .regions:
            return ended("outcome_unknown", .outcomeUnknown, regionsAdvice)
        case _ where changes == .tokens:
            return ended("outcome_unknown", .outcomeUnknown, tokensAdvice)
        case _ where changes == .quotas:
            return ended("outcome_unknown", .outcomeUnknown, quotasAdvice)
        case _ where changes == .indexes:
            return ended("outcome_unknown", .outcomeUnknown, indexesAdvice)
        case .responseTimedOut: return ended("timeout", .tryAgain, "--timeout 60s")
        default: return ended("unreachable", .unreachable, "curl -v \(client.origin)/livez")
        }
    }

    /// Suggests `martlet serve` only if data exists here. History: (1) a node of a cluster died,
    /// (2) the user ran the suggested command in another folder, (3) an empty cluster started at
    /// the node's address.
    private var startAdvice: String {
        access("martlet-data/IDENTITY", F_OK) == 0
            ? "martlet serve   # or --url, if a node listens elsewhere"
            : "martlet doctor   # checks the data and the settings here; or --url, if a node "
                + "listens elsewhere"
    }

    private static let pathAdvice =
        "--url of the node itself; or let the proxy pass paths on unchanged, "
        + "in nginx from $request_uri"

    /// A read that shows the old value does not prove that the write has failed.
    static let lateWriteAdvice =
        "before writing again, and use a condition: this write may still take effect"

    package var storesAdvice: String { command("stores", because: "before asking again") }

    var tokensAdvice: String { command("token list", because: "shows the tokens") }

    var quotasAdvice: String { command("quota list", because: "shows the quotas") }

    package var indexesAdvice: String { command("index list", because: "shows the indexes") }

    package var hasToken: Bool { rules.token.path != nil }

    var isTokenFileUnreadable: Bool { nodes.tokenFailure != nil }

    var regionsAdvice: String { command("region list", because: "shows the regions") }

    private var authority: String { client.origin.authority }

    private var isLocal: Bool { ["127.0.0.1", "localhost", "::1"].contains(client.origin.host) }
}
