/// `martlet token`: creates, shows, changes and revokes the tokens of a cluster.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import Glibc
internal import HTTPCore
internal import MartletClient
internal import RocksStorage
internal import Settings
internal import Terminal

struct TokenSubcommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "token",
        abstract: "Manage the tokens that control access to a cluster.",
        discussion: """
            Until the first token exists, every client may do everything. The first one must
            have the role admin. From then on each request needs a token.

              martlet token create admin --role admin --file admin.token
              export MARTLET_TOKEN_FILE=admin.token
              martlet token create shop --read kv:shop/ --write kv:shop/ --file shop.token
              martlet kv put shop/1 hat --token-file shop.token
            """,
        subcommands: [
            CreateTokenCommand.self, ListTokensCommand.self, ShowTokenCommand.self,
            UpdateTokenCommand.self, RotateTokenCommand.self, RevokeTokenCommand.self,
            RecoverTokenCommand.self, CheckTokenCommand.self,
        ])
}

struct CreateTokenCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "create",
        abstract: "Create a token, and print its secret.",
        discussion: """
            The secret is shown only now; the cluster gets its SHA-256. The name anonymous
            has no secret, and applies to requests without a token.

              martlet token create shop --read kv:shop/ --write kv:shop/ --file shop.token
              martlet token create prometheus --role monitor --file prometheus.token
              martlet token create anonymous --read raw:public/

            With --issuer, the token has no secret either, and JWTs prove it. In its
            prefixes, {sub} or another claim stands for the value in each JWT.

              martlet token create users --issuer https://login.example --audience notes \\
                --any-subject --read 'kv:users/{sub}/' --write 'kv:users/{sub}/' \\
                --write-bytes-per-day 10MiB
            """)

    @Argument(help: "The name of the token.") var name: String
    @OptionGroup var terms: TokenOptions
    @OptionGroup var secret: SecretOptions
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if name == TokenSubmission.anonymous, secret.file != nil {
            throw ValidationError("The token anonymous has no secret for --file.")
        }
        if terms.jwt.issuer != nil, secret.file != nil {
            throw ValidationError("A token with --issuer has no secret for --file.")
        }
        if terms.role ?? .removed != .removed, terms.jwt.anySubject {
            throw ValidationError("--role needs --claim in place of --any-subject.")
        }
        try terms.jwt.requireWhole()
    }

    func run() async throws {
        let server = try connection.connect()
        let body = try await terms.checked(for: name, replacing: TokenBody(), at: server)
        var change = TokenSubmission(name, body.json, at: server)
        change.isCreation = true
        let hasSecret = name != TokenSubmission.anonymous && terms.jwt.issuer == nil
        if hasSecret { try await change.send(with: secret) } else { try await change.send() }
        // A token for JWTs without rights is a ban.
        guard body.allowsNothing, !terms.jwt.isGiven else { return }
        let warning = Diagnosis(
            .warning, "no_rights", "the token has neither rights nor a role",
            advice: server.command("token update --read kv:PREFIX", shellQuoted(name)))
        report(warning, format: .text)
    }
}

struct UpdateTokenCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "update",
        abstract: "Change the role, rights, limits or expiry of a token. Its secret stays.",
        discussion: """
            What the options do not name stays as it is. --read replaces all prefixes that
            the token may read, and --write those that it may write. The value none removes
            prefixes, a role or a limit.

              martlet token update shop --requests-per-second 500
              martlet token update shop --read kv:shop/ --read kv:stock/
              martlet token update shop --write none --ttl never --no-audit
            """)

    @Argument(help: "The name of the token.") var name: String
    @OptionGroup var terms: TokenOptions
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
        let server = try connection.connect(to: .versioned)
        let stored = try await TokenBody(of: name, at: server)
        let body = try await terms.checked(for: name, replacing: stored, at: server)
        try await TokenSubmission(name, body.json, at: server).send()
    }
}

extension TokenOptions {
    /// Returns the changed token, unless the change gives users more than the options state.
    fileprivate func checked(
        for name: String, replacing stored: TokenBody, at server: NodeClient
    ) async throws -> TokenBody {
        let body = try applied(to: stored)
        guard body["jwt"] != nil else {
            for prefix in read + write where !base64 { try TextForm.refuseVariable(in: prefix) }
            return body
        }
        if body.lacksAllowance, !stored.lacksAllowance, writeBytesPerDay == nil {
            throw CommandFailure(
                .usage, "no_allowance",
                "every user of the issuer could write, and one of them could fill the disk",
                advice: "the same with --write-bytes-per-day 1MiB   # or none, for no limit")
        }
        try await server.checkSubjects(of: body, named: name, mayShare: jwt.sharedSubjects)
        return body
    }
}

struct RotateTokenCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rotate",
        abstract: "Give a token a new secret, and print it. The old one stops working.",
        discussion: """
              martlet token rotate shop --file shop.token
            """)

    @Argument(help: "The name of the token.") var name: String
    @OptionGroup var secret: SecretOptions
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
        try await TokenSubmission(name, JSONObject(), at: try connection.connect()).send(
            with: secret)
    }
}

struct RevokeTokenCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "revoke",
        abstract: "Delete a token. Its open watches and streams end.",
        discussion: """
              martlet token revoke shop
            """)

    @Argument(help: "The name of the token.") var name: String
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
        let server = try connection.connect()
        let response = try await server.call(
            "DELETE", TokenSubmission.target(name), changes: .tokens)
        try TokenSubmission.mentionPendingStores(response, at: server)
    }
}

struct RecoverTokenCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "recover",
        abstract: "Create an admin token when all others are lost, and print its secret.",
        discussion: """
            Run it on the machine of a running node, as a user who can read its data
            directory. The node must be asked over loopback. Other tokens stay valid.

              sudo martlet token recover --data-dir /var/lib/martlet --file admin.token
            """)

    @Argument(help: "The name of the token. If it exists, it is replaced.") var name = "recovered"

    @Option(
        help: ArgumentHelp("The data directory of the node.", valueName: "dir"),
        completion: .directory)
    var dataDir: String

    @OptionGroup var key: EncryptionKeyOption
    @OptionGroup var secret: SecretOptions
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
        let path = "\(dataDir)/\(DataDirectory.peerSecretName)"
        if access(path, F_OK) != 0, errno == ENOENT {
            throw CommandFailure(
                Diagnosis(
                    .error, "no_tokens",
                    "\(TextTable.printable(dataDir)) is no data directory of a cluster with tokens",
                    advice: "martlet config show   # names the data directory"), .dataWrong)
        }
        try refuseIgnored(
            ["--token-file": connection.rules.token.tokenFile != nil], "on a recovery",
            advice: "--file FILE   # receives the new secret")
        var options = connection
        options.rules.token.use(try peerSecret(), from: path)
        let server = try options.connect()
        // The secret of the stores is worth more than any token, and no node would accept it.
        guard server.nodes.count == 1, server.mayReceivePeerSecret else {
            throw CommandFailure(
                Diagnosis(
                    .error, "not_loopback", "a token is recovered at one node, over loopback",
                    advice: "--url http://127.0.0.1:7171"), .usage)
        }
        var body = JSONObject()
        body.add("role", "admin")
        var submission = TokenSubmission(name, body, at: server)
        submission.nextTokenFile = secret.file ?? "NEW"
        try await submission.send(with: secret)
    }

    private func peerSecret() throws -> String {
        let keys = try key.read(for: dataDir)
        do throws(DataDirectoryError) {
            return try DataDirectory.peerSecret(in: dataDir, masterKeys: keys)
        } catch {
            var fact = "\(dataDir): \(error.code)"
            switch error {
            case .keyMismatch(let path, let mismatch):
                throw CommandFailure(
                    StartError(mismatch, in: path, keyFile: key.path), format: .text)
            case .unwritable(let path, let reason), .failed(let path, let reason),
                .corrupt(let path, let reason):
                fact = "\(path): \(reason)"
            default: break
            }
            throw CommandFailure(
                Diagnosis(
                    .error, "token_unreadable", TextTable.printable(fact),
                    advice: "repeat the command as the user of the node, or at another node"),
                .notAllowed)
        }
    }
}

extension NodeClient {
    fileprivate var mayReceivePeerSecret: Bool {
        // A path means a proxy, which may pass the secret on to another machine.
        guard origin.basePath.isEmpty else { return false }
        return origin.isLoopback
    }
}
