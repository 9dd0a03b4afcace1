/// The options that say how an archive is reached. Each is also a variable and a key of the
/// settings file.
internal import ArgumentParser
package import CommandSupport
internal import Glibc
internal import Sealing
internal import Settings
internal import Terminal

package struct ArchiveOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "The keys of an encrypted archive, 64 hexadecimal digits per line. "
                + "[MARTLET_ARCHIVE_KEY_FILE]", valueName: "file"), completion: .file())
    var archiveKeyFile: String?
    @Option(
        help: ArgumentHelp(
            "The S3 server, without the bucket. [MARTLET_S3_ENDPOINT]", valueName: "url"))
    var s3Endpoint: String?
    @Option(help: ArgumentHelp("The bucket's region. [MARTLET_S3_REGION]", valueName: "name"))
    var s3Region: String?
    @Option(
        help: ArgumentHelp(
            "A TOML file with access_key_id, secret_access_key and perhaps session_token. "
                + "[MARTLET_S3_CREDENTIALS_FILE]", valueName: "file"), completion: .file())
    var s3CredentialsFile: String?
    @Option(
        help: ArgumentHelp(
            "The authorities to trust for S3, in PEM form. [MARTLET_S3_CA, else the system's]",
            valueName: "file"), completion: .file())
    var s3Ca: String?
    @Flag(help: "Allow an http:// endpoint on another machine. [MARTLET_S3_INSECURE]")
    var s3Insecure = false

    package init() {}

    /// - Parameter location: a directory, or `s3://BUCKET/PATH`.
    package func open(_ location: String) throws(CommandFailure) -> Archive {
        // An unreadable file may name a key, and the archive would then be written without it.
        try ClientFile.requireReadable()
        // A closed connection is an error that is retried.
        signal(SIGPIPE, SIG_IGN)
        return Archive(location: location, store: try store(at: location), keys: try keys())
    }

    private func keys() throws(CommandFailure) -> KeyRing? {
        guard let path = archiveKeyFile ?? ClientFile.value(of: .archiveKeyFile) else { return nil }
        do { return try KeyRing(file: path) } catch {
            throw CommandFailure(
                .configuration, "encryption_key_invalid",
                "\(describeKeyFile(path)) \(error.reason)",
                advice:
                    "name the archive's key file; openssl rand -hex 32 makes a key for a new one"
            )
        }
    }

    private func store(at location: String) throws(CommandFailure) -> any ObjectStore {
        guard location.isEmpty || location.contains("://") || location.hasPrefix("s3:") else {
            return DirectoryStore(root: location)
        }
        let path = location.trimmingPrefix("s3://").dropLast(location.hasSuffix("/") ? 1 : 0)
        guard path.isObjectName else {
            throw CommandFailure(
                .usage, "invalid_url",
                "an archive is a directory, or s3://BUCKET/PATH with letters, digits and -_./",
                advice: "s3://backups/shop")
        }
        let endpoint = try checked(endpoint: required(s3Endpoint, .s3Endpoint))
        let region = try required(s3Region, .s3Region)
        guard region.isObjectName, !region.contains("/") else {
            throw .s3NotConfigured("\(region) is no region", advice: "--s3-region us-east-1")
        }
        let connections = try S3Connections(
            endpoint: endpoint, region: region, authorities: s3Ca ?? ClientFile.value(of: .s3CA),
            credentialsPath: required(s3CredentialsFile, .s3CredentialsFile))
        let (bucket, folder) = String(path).splitOnce("/")
        return S3Store(
            connections: connections, bucket: bucket, prefix: folder.map { $0 + "/" } ?? "")
    }

    private func required(_ given: String?, _ setting: ClientSetting) throws(CommandFailure)
        -> String
    {
        if let text = given ?? ClientFile.value(of: setting), !text.isEmpty { return text }
        let option = "--" + setting.rawValue.replacing("_", with: "-")
        throw .s3NotConfigured(
            "an archive in S3 needs \(option), which has no default",
            advice: "give \(option), \(setting.variable), or \(setting.rawValue) in martlet.toml")
    }

    private func checked(endpoint: String) throws(CommandFailure) -> String {
        let form = /((https?):\/\/([A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\])(?::[0-9]{1,5})?)\/?/
        guard let (_, origin, scheme, host) = endpoint.wholeMatch(of: form)?.output else {
            throw .s3NotConfigured(
                "--s3-endpoint needs a scheme and a host, and has no user or path",
                advice: "--s3-endpoint https://HOST[:PORT]")
        }
        var address = in_addr()
        let isLoopback =
            host == "localhost" || host == "[::1]"
            || host.hasPrefix("127.") && inet_pton(AF_INET, String(host), &address) == 1
        let isInsecure = s3Insecure || ["true", "1"].contains(ClientFile.value(of: .s3Insecure))
        guard scheme == "https" || isLoopback || isInsecure else {
            throw .s3NotConfigured(
                "\(origin) would get the archive without TLS",
                advice: "use https://, or --s3-insecure in a network that you trust")
        }
        return String(origin)
    }
}

/// Names a key file in a message. A key that was given in place of its file must not reach a log.
package func describeKeyFile(_ path: String) -> String {
    "the key file " + TextTable.printable(path).replacing(/[0-9a-fA-F]{64,}/, with: "…")
}
