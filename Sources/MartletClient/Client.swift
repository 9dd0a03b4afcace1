/// The entry point of the library. The other public types are nested in `Client`, because programs
/// have their own types with names such as `Entry` and `Transaction`.
internal import Base
private import FoundationEssentials
internal import HTTPCore

/// A client for the versioned keys of a cluster. All tasks of a program may share one.
public struct Client: Sendable {
    /// The number of a state of the cluster. Later states have greater ones.
    public typealias Version = UInt64

    private(set) var pool: NodePool
    let conflictTurns = ConflictTurns()

    /// The default of `ifVersion`, with which a write has no condition. It is not nil, because a
    /// version that is nil by mistake must not turn into an unconditional write.
    public static let anyVersion = Version.max

    /// Checks the arguments. The first call connects, with the token in `MARTLET_TOKEN_FILE`.
    /// - Parameters:
    ///   - urls: the addresses of the nodes; by default `MARTLET_URL`, or `http://127.0.0.1:7171`.
    ///   - tlsCA: a PEM file of trusted authorities; by default `MARTLET_TLS_CA`, or the system's.
    ///     With such a file, the default scheme is `https`, and only loopback may have `http`.
    ///   - timeout: the time for a request with all its attempts.
    public init(_ urls: [String]? = nil, tlsCA: String? = nil, timeout: Duration = .seconds(30))
        throws
    {
        let variable = "MARTLET_TOKEN_FILE"
        let given = try Self.setting(variable).map { try GivenToken(file: $0, name: variable) }
        try self.init(urls, given: given, tlsCA: tlsCA, timeout: timeout)
    }

    /// - Parameter token: the secret of a token. nil sends none, so a visitor without a token never
    ///   gets the rights of `MARTLET_TOKEN_FILE`.
    public init(
        _ urls: [String]? = nil, token: String?, tlsCA: String? = nil,
        timeout: Duration = .seconds(30)
    ) throws {
        try self.init(
            urls, given: token.map { try GivenToken(secret: $0) }, tlsCA: tlsCA, timeout: timeout)
    }

    /// - Parameter tokenFile: a file with the secret. It is read again if a node refuses the
    ///   secret.
    public init(
        _ urls: [String]? = nil, tokenFile: String, tlsCA: String? = nil,
        timeout: Duration = .seconds(30)
    ) throws {
        let given = try GivenToken(file: tokenFile, name: "tokenFile")
        try self.init(urls, given: given, tlsCA: tlsCA, timeout: timeout)
    }

    /// - Parameter token: returns the current secret. It is called for the first request of a call
    ///   and after a refusal, so it should keep a secret while that is valid. A call continues only
    ///   with a secret of the same token, or a JWT of its subject. It is cancelled at the timeout.
    public init(
        _ urls: [String]? = nil, token: @escaping @Sendable () async throws -> String,
        tlsCA: String? = nil, timeout: Duration = .seconds(30)
    ) throws {
        let given = GivenToken(function: token, timeout: timeout)
        try self.init(urls, given: given, tlsCA: tlsCA, timeout: timeout)
    }

    private init(_ urls: [String]?, given: GivenToken?, tlsCA: String?, timeout: Duration) throws {
        guard timeout > .zero, timeout <= Limits.requestTimeoutMax else {
            throw MartletError(
                argument: "The timeout must be positive, and at most \(Limits.requestTimeoutMax).")
        }
        var options = ClientOptions()
        options.responseBytesMax = ClientOptions.responseBytesOfNode
        var tokens: TokenSource?
        switch given {
        case .fixed(let secret): options.authorization = "Bearer \(secret)"
        case .renewable(let source): tokens = source
        case nil: break
        }
        let authorities = tlsCA ?? Self.setting("MARTLET_TLS_CA")
        if let authorities {
            options.trust = .authorities(path: authorities)
            do { _ = try options.makeTLSContext() } catch {
                throw MartletError(argument: "\(error). tlsCA must name a file in PEM form.")
            }
        }
        let list = urls?.joined(separator: ",") ?? Self.setting("MARTLET_URL")
        do {
            let origins = try NodeAddresses.origins(
                in: list ?? NodeAddresses.urlDefault, hasAuthority: authorities != nil)
            pool = NodePool(origins, options: options, tokens: tokens, timeout: timeout)
        } catch {
            throw MartletError(error)
        }
    }

    /// An empty environment variable counts as unset.
    private static func setting(_ variable: String) -> String? {
        ProcessInfo.processInfo.environment[variable].flatMap { $0.isEmpty ? nil : $0 }
    }

    /// Returns the client for a call with several requests, which all keep the caller of the first.
    func forCall() -> Client {
        var call = self
        call.pool = pool.forCall()
        return call
    }

    /// Sends a request to any route, and returns the body of its response.
    ///
    /// Methods other than GET and HEAD are not repeated after a lost response.
    /// - Parameters:
    ///   - path: a percent-encoded path, such as `/v1/stores`.
    ///   - body: encoded like a value, and sent as `application/json`.
    @discardableResult
    public func request(
        _ method: String, _ path: String, query: KeyValuePairs<String, String> = [:],
        body: (any Encodable)? = nil
    ) async throws -> Document {
        guard method.isOneWord, path.isOneWord, path.hasPrefix("/"), !path.contains("?") else {
            throw MartletError(
                argument: "Give a method such as GET, and a percent-encoded path such as "
                    + "/v1/stores. Parameters belong into query.")
        }
        let request = ClientRequest(
            method, requestTarget(path, query.map { parameter($0, $1) }),
            headers: body == nil ? [] : [ClientHeader("content-type", "application/json")],
            body: try body.map(ValueCoding.stored))
        let kind: NodePool.Kind = ["GET", "HEAD"].contains(method) ? .plainRead : .plainWrite
        return Document(bytes: try await pool.send(pool.withTimeout(request), kind).body)
    }
}
