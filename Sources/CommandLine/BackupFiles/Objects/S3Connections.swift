/// Sends single signed requests to an S3 endpoint, and keeps the connections between them.
///
/// The credentials come from one file, which is read for each request so that another program can
/// renew them. Nothing else is consulted, and no redirect is followed.
internal import Base
private import CCurl
internal import CommandSupport
internal import Settings
internal import Synchronization

final class S3Connections: Sendable {
    /// The scheme and the authority.
    let endpoint: String
    private let region: String
    private let authorities: String?
    private let credentialsPath: String
    /// The addresses of libcurl's handles that no thread uses.
    private let idle = Mutex<[UInt]>([])
    private let succeeded = Atomic(false)

    /// A request that is silent for this long fails, and is repeated on a new connection.
    private static let silenceSeconds = 20
    private static let credentialsBytesMax = 64 << 10
    /// CURLE_PEER_FAILED_VERIFICATION and CURLE_SSL_CACERT_BADFILE.
    private static let certificateErrors = [60, 77]
    private static let loadFailure = ccurl_load().map { String(cString: $0) }

    init(
        endpoint: String, region: String, authorities: String?, credentialsPath: String
    ) throws(CommandFailure) {
        (self.endpoint, self.region) = (endpoint, region)
        (self.authorities, self.credentialsPath) = (authorities, credentialsPath)
        if let cause = Self.loadFailure { throw Self.lackOfLibrary(cause) }
    }

    /// Whether any request has had its result, which shows that the settings are right.
    var hasSucceeded: Bool { succeeded.load(ordering: .relaxed) }

    func noteSuccess() { succeeded.store(true, ordering: .relaxed) }

    /// - Parameter target: its query is sorted and encoded.
    func send(
        _ method: String, _ target: String, body: Bytes
    ) throws(CommandFailure) -> (status: Int, body: Bytes) {
        let (keyID, secret, token) = try credentials()
        let kept = idle.withLock { $0.popLast() }.flatMap(UnsafeMutableRawPointer.init(bitPattern:))
        let handle = kept ?? ccurl_open()
        var (status, received) = (0, Bytes())
        // After a failure, S3 recommends a new connection with a new lookup of its name.
        defer {
            let address = UInt(bitPattern: handle)
            (200..<500).contains(status)
                ? idle.withLock { $0.append(address) } : ccurl_close(handle)
        }
        let scope = "aws:amz:\(region):s3"
        guard ccurl_prepare(handle, scope, keyID, secret, authorities, Self.silenceSeconds) == 0
        else { throw Self.lackOfLibrary("this one cannot sign requests") }
        var error = [CChar](repeating: 0, count: Int(CCURL_ERROR_BYTES))
        let header = token.map { "x-amz-security-token: \($0)" }
        status = withUnsafeMutablePointer(to: &received) {
            ccurl_send(
                handle, method, endpoint + target, header, body, body.count, collectBody, $0, &error
            )
        }
        guard status <= 0 else { return (status, received) }
        let cause = error.prefix { $0 != 0 }.map { UInt8(truncatingIfNeeded: $0) }
        let fact = "\(endpoint): \(String(decoding: cause, as: UTF8.self))"
        guard Self.certificateErrors.contains(-status) else {
            throw CommandFailure(
                .unreachable, "s3_unreachable", fact, advice: "curl -v \(endpoint)/")
        }
        throw CommandFailure(
            .notAllowed, "certificate_rejected", fact,
            advice: "--s3-ca FILE   # the authority that signed it, in PEM form")
    }

    /// Its errors never quote the file.
    private func credentials() throws(CommandFailure) -> (String, String, token: String?) {
        func failure(_ cause: String) -> CommandFailure {
            .s3NotConfigured(
                "\(credentialsPath): \(cause)",
                advice: "write access_key_id = \"…\" and secret_access_key = \"…\" into this file")
        }
        let text: Bytes
        do { text = try readFile(credentialsPath, limit: Self.credentialsBytesMax).get() } catch {
            throw failure(error.reason)
        }
        let file: SettingsFile
        do {
            file = try SettingsFile(path: "", text: String(decoding: text, as: UTF8.self))
        } catch {
            throw failure("it is not TOML without sections")
        }
        var values: [String: String] = [:]
        for entry in file.entries {
            guard ["access_key_id", "secret_access_key", "session_token"].contains(entry.key),
                case .text(let value) = entry.value,
                value.utf8.allSatisfy({ (0x20..<0x7F).contains($0) })
            else { throw failure("line \(entry.line) has an unknown name or no printable text") }
            if !value.isEmpty { values[entry.key] = value }
        }
        guard let keyID = values["access_key_id"], let secret = values["secret_access_key"] else {
            throw failure("it lacks the access key or its secret")
        }
        return (keyID, secret, values["session_token"])
    }

    private static func lackOfLibrary(_ cause: String) -> CommandFailure {
        .s3NotConfigured(
            "S3 needs libcurl 7.88 or later: \(cause)", advice: "apt-get install libcurl4")
    }
}

private func collectBody(
    _ bytes: UnsafePointer<CChar>?, _: Int, _ count: Int, _ context: UnsafeMutableRawPointer?
) -> Int {
    guard let body = context?.assumingMemoryBound(to: Bytes.self),
        body.pointee.count + count <= Limits.objectBytes
    else { return 0 }
    body.pointee += UnsafeRawBufferPointer(start: bytes, count: count)
    return count
}

extension CommandFailure {
    static func s3NotConfigured(_ fact: String, advice: String) -> CommandFailure {
        CommandFailure(.configuration, "s3_not_configured", fact, advice: advice)
    }
}
