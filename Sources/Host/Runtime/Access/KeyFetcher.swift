/// Fetches the public keys of an issuer, directly or by OpenID Connect Discovery 1.0.
///
/// It runs on the threads of the HTTP client, follows no redirect, and uses no proxy. A reason
/// never quotes a response, so that a token cannot serve to read other servers.
internal import API
internal import Base
internal import HTTP
internal import Logging
internal import TokenRules

final class KeyFetcher: Sendable {
    /// Kubernetes serves its key set as `application/jwk-set+json`.
    private static let headers = [
        ClientHeader("accept", "application/json, application/jwk-set+json"),
        ClientHeader("accept-encoding", "identity"),
    ]

    private let logger: Logger

    init(logger: Logger) { self.logger = logger }

    /// Calls `done` exactly once, within `Limits.keyFetchTimeout`.
    func fetch(_ source: KeySource, done: @escaping @Sendable (FetchedKeys) -> Void) {
        let work = Task {
            let result: FetchedKeys
            do throws(KeyDiscovery.Failure) {
                result = try await Self.keys(of: source)
            } catch {
                result = .failed(error.reason)
            }
            log(result, of: source)
            done(result)
        }
        Task {
            // The only failure of a sleep is its cancellation, and nothing cancels this task.
            try? await Task.sleep(for: Limits.keyFetchTimeout)
            work.cancel()
        }
    }

    private func log(_ result: FetchedKeys, of source: KeySource) {
        func warn(_ fact: Logger.Message, _ reason: String) {
            logger.warning(
                fact,
                metadata: [
                    "event": "key_fetch_failed", "reason": "\(reason)",
                    "issuer": "\(String(decoding: source.issuer, as: UTF8.self))",
                    "try": "check the issuer from this machine, or give its tokens jwks",
                ])
        }
        switch result {
        case .keys: break
        case .empty(let reason):
            warn("an issuer publishes no usable key, so its JWTs are refused", reason)
        case .failed(let reason):
            warn("the keys of an issuer could not be fetched; any stored ones stay valid", reason)
        }
    }

    private static func keys(of source: KeySource) async throws(KeyDiscovery.Failure) -> FetchedKeys
    {
        let discovery = try KeyDiscovery(source)
        var address = discovery.firstAddress
        if source.url == nil {
            let document = try await get("the discovery document", at: address, of: source)
            address = try discovery.keyAddress(in: document)
        }
        return try discovery.keys(in: await get("the key set", at: address, of: source))
    }

    private static func get(
        _ what: String, at address: KeyAddress, of source: KeySource
    ) async throws(KeyDiscovery.Failure) -> Bytes {
        var options = ClientOptions(
            version: .http1, trust: source.authorities.map { .pem($0, name: "ca_pem") } ?? .system)
        options.connectTimeout = Limits.keyFetchTimeout
        options.responseTimeout = Limits.keyFetchTimeout
        options.responseBytesMax = Limits.keySetBytes
        (options.isCancellable, options.idleConnections) = (true, 0)
        // Some providers derive their `issuer` from the `Host` field, so it must not gain `:443`.
        options.hostField = address.authority
        let origin = Origin(
            scheme: address.isSecure ? .https : .http, host: address.host, port: address.port)
        let reason: String
        do throws(ClientError) {
            let response = try await HTTPClient(origin, options: options)
                .send(ClientRequest("GET", address.target, headers: headers))
            if response.status == 200 { return response.body }
            let remark = response.status / 100 == 3 ? ", and redirects are not followed" : ""
            reason = "\(origin.authority) answered with status \(response.status)\(remark)"
        } catch {
            reason = Self.reason(of: error, at: origin)
        }
        throw KeyDiscovery.Failure("\(what) is not available: \(reason)")
    }

    private static func reason(of error: ClientError, at origin: Origin) -> String {
        if case .malformedResponse = error { return "\(origin.authority) does not speak HTTP/1.1" }
        let timeout = ClientError.responseTimedOut(
            address: origin.authority, after: Limits.keyFetchTimeout)
        return (Task.isCancelled ? timeout : error).description
    }
}
