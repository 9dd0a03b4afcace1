/// A request that creates or changes a token, and the way of its new secret to the user.
///
/// The command draws the secret and sends only its digest, so the request can be repeated after a
/// lost response. A secret that may have become valid is never dropped.
internal import API
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import Glibc
internal import HTTP
internal import MartletClient
internal import Settings
internal import Terminal
internal import TokenRules

struct SecretOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Write the secret to this file, which only its owner can read. [standard output]",
            valueName: "file"), completion: .file())
    var file: String?
}

struct TokenSubmission {
    static let anonymous = "anonymous"

    /// Fails if the name exists.
    var isCreation = false
    /// The file that advice names, if that of this command is good for nothing else.
    var nextTokenFile: String?
    private let name: String
    private var body: JSONObject
    private let server: NodeClient

    /// A node waits for the other stores for 5 seconds, and twice for the first token.
    private static let timeoutMin = Duration.seconds(20)

    init(_ name: String, _ body: JSONObject, at server: NodeClient) {
        self.name = name
        self.body = body
        self.server = server
    }

    static func target(_ name: String) -> Bytes { Bytes("/v1/tokens/\(percentEncoded(name))".utf8) }

    /// Sends a change that leaves the secret as it is.
    func send() async throws(CommandFailure) { try await send(secret: nil) }

    /// Sends the change with a new secret, and hands that to the user.
    func send(with options: SecretOptions) async throws(CommandFailure) {
        let secret = Secrets.draw()
        var change = self
        change.body.add("secret_sha256", Secrets.digest(of: Bytes(secret.utf8)).hex)
        let draft = try options.file.map { (path) throws(CommandFailure) in
            try SecretDraft(secret, for: path, mayReplace: !isCreation)
        }
        do throws(CommandFailure) {
            try await change.send(secret: secret)
        } catch {
            guard error.status == .outcomeUnknown else {
                draft?.discard()
                throw error
            }
            if draft == nil {
                printLine(secret, before: error.status)
                Self.syncSecret(in: nil)
            }
            var failure = error
            failure.diagnosis?.advice = server.command(
                "token show --token-file \(draft.map { shellQuoted($0.path) } ?? "NEW")",
                because: "succeeds if the new secret is valid")
            throw failure
        }
        if let draft { try draft.install() } else { printLine(secret) }
        Self.syncSecret(in: options.file)
    }

    /// A failure is only a warning, because the token has already changed.
    /// - Parameter file: nil for standard output, which the shell may have redirected to a file.
    private static func syncSecret(in file: String?) {
        do throws(SystemError) { try syncFile(file ?? "/proc/self/fd/1") } catch {
            let fact = "the file with the new secret cannot be synced: \(error.reason)"
            let advice = "copy it to another disk"
            report(Diagnosis(.warning, "output_unwritable", fact, advice: advice), format: .text)
        }
    }

    static func mentionPendingStores(
        _ response: ClientResponse, at server: NodeClient, tokenFile: String? = nil
    ) throws(CommandFailure) {
        let answer = try AnswerObject(response.body, of: server.origin)
        guard case .list(let stores)? = answer["pending_stores"], !stores.isEmpty else { return }
        let fact =
            "\(counted(stores.count, "store has", "stores have")) not confirmed the change, and "
            + "may use the earlier tokens for up to 60 seconds"
        let option = tokenFile.map { " --token-file \(shellQuoted($0))" } ?? ""
        let advice = server.command("stores" + option, because: "shows which")
        report(Diagnosis(.warning, "stores_pending", fact, advice: advice), format: .text)
    }

    private func send(secret: String?) async throws(CommandFailure) {
        var unknown: CommandFailure
        do throws(CommandFailure) {
            return try await attempt()
        } catch {
            guard error.status == .outcomeUnknown else { throw error }
            unknown = error
        }
        var failover = Failover(
            among: server.nodes, .byAttempt, pauses: RetryPauses(within: server.timeout))
        while await failover.goOn(mayWait: true) {
            do throws(CommandFailure) {
                return try await attempt()
            } catch {
                // The first token, or a new secret for its own, locks this command out.
                if error.status == .notAllowed, let secret, await isValid(secret) { return }
                if error.status == .outcomeUnknown { unknown = error }
            }
        }
        throw unknown
    }

    private func attempt() async throws(CommandFailure) {
        var headers = [ClientHeader("content-type", "application/json")]
        if isCreation { headers.append(ClientHeader("if-none-match", "*")) }
        let request = ClientRequest(
            "PUT", Self.target(name), headers: headers, body: Bytes(body.text.utf8),
            timeout: max(server.timeout, Self.timeoutMin))
        let response = try await server.sendWithinLimits(request, changes: .tokens)
        let isTaken = ServerProblem(response).code == ProblemCode.preconditionFailed.rawValue
        let advice = server.command(
            "token show", shellQuoted(name), because: "then token update or token rotate")
        try Self.mentionPendingStores(
            try server.success(response, changes: .tokens, advice: isTaken ? advice : nil),
            at: server, tokenFile: nextTokenFile)
    }

    private func isValid(_ secret: String) async -> Bool {
        let request = ClientRequest(
            "GET", "/v1/token", headers: [ClientHeader("authorization", "Bearer \(secret)")],
            timeout: server.timeout)
        // After a failure the outcome stays unknown, which the caller reports.
        return (try? await server.send(request, changes: .nothing))?.status == 200
    }
}

/// A new secret beside its file. It is on disk before the cluster learns of it, and replaces the
/// file only when it is valid.
private struct SecretDraft {
    let path: String
    private let target: String

    init(_ secret: String, for target: String, mayReplace: Bool) throws(CommandFailure) {
        var present = stat()
        let exists = stat(target, &present) == 0
        if exists, !mayReplace || present.st_mode & S_IFMT != S_IFREG {
            throw Self.unwritable(target, mayReplace ? "it is no regular file" : "it exists")
        }
        self.target = resolvedPath(target) ?? target
        path = "\(self.target).new"
        let file = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard file >= 0 else { throw Self.unwritable(path, SystemError.last.reason) }
        defer { close(file) }
        // The service that reads the file must be able to read its replacement.
        let hasRights =
            !exists
            || (fchown(file, present.st_uid, present.st_gid) == 0
                && fchmod(file, present.st_mode & 0o770) == 0)
        do throws(SystemError) {
            guard hasRights, writeAll(Bytes("\(secret)\n".utf8), to: file) else { throw .last }
            try syncFile(path)
        } catch {
            discard()
            throw Self.unwritable(path, error.reason)
        }
    }

    func discard() { unlink(path) }

    func install() throws(CommandFailure) {
        guard rename(path, target) != 0 else { return }
        throw CommandFailure(
            Diagnosis(
                .error, "output_unwritable",
                "the secret is valid, but is still in \(TextTable.printable(path)): "
                    + SystemError.last.reason,
                advice: "cp \(shellQuoted(path)) \(shellQuoted(target))"), .disk)
    }

    private static func unwritable(_ path: String, _ reason: String) -> CommandFailure {
        CommandFailure(
            Diagnosis(
                .error, "output_unwritable",
                "\(TextTable.printable(path)): \(reason); no token was changed",
                advice: "--file FILE   # a new file in a folder that you can write"), .disk)
    }
}
