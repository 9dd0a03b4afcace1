/// The requests that restore one file.
///
/// After a failure it sends a plain file again, to the next node. It never repeats a restore that
/// may be complete. History otherwise: (1) the range opens, and the response is lost, (2) a client
/// writes a key, (3) the repeated restore replaces that key.
internal import API
internal import BackupFiles
internal import Base
internal import CommandSupport
internal import HTTPCore
internal import MartletClient
internal import Replication
internal import Settings
internal import Terminal

struct RestoreTransfer {
    let file: any BackupSource
    /// nil if the file can be read only once.
    let header: BackupHeader?
    let query: [String]
    let opensRange: Bool
    let server: NodeClient
    let json: Bool
    /// The first key that is restored, unless the backup begins behind it.
    let start: Bytes
    /// For an archive: the option with which another command sends the same backup.
    var pinnedMoment: String?
    /// The bytes that the last request has sent.
    var sentBytes = 0
    /// Whether an earlier request may have completed the restore.
    var mayBeComplete = false
    /// The last response, if it was an error.
    var refusal: ServerProblem?
    /// The input, while a request that has not begun leaves it unsent.
    var unsent: SteadyInput?

    static let adviceOnClock = "--ignore-clock   # if no client relies on rising versions"

    /// - Returns: the body of the response.
    mutating func run(_ outage: inout Outage) async throws(CommandFailure) -> Bytes {
        var furthest = 0
        while true {
            do throws(CommandFailure) {
                let answer = try await send(continuing: mayBeComplete ? try await ownID() : nil)
                outage.end()
                return answer
            } catch {
                // A pipe cannot be read again.
                guard header != nil || sentBytes == 0 else { throw final(error) }
                if sentBytes > furthest { outage.end() }
                furthest = max(furthest, sentBytes)
                do { try await outage.wait(after: error) } catch { throw final(error) }
            }
        }
    }

    private mutating func send(continuing id: String?) async throws(CommandFailure) -> Bytes {
        var line = ProgressLine()
        defer { line.clear() }
        let target = server.target("restore", query + [id.map { "restore_id=\($0)" } ?? ""])
        let type = ClientHeader("content-type", ContentType.ndjson.rawValue)
        // The node waits for leaders, and closes and opens each region, without a sign of life.
        let request = ClientRequest("PUT", target, headers: [type], timeout: server.timeout * 6)
        (sentBytes, refusal) = (0, nil)
        if unsent == nil { try file.rewind() }
        var input = if let unsent { unsent } else { try SteadyInput(file) }
        unsent = input
        let upload: Upload
        do { upload = try await server.nodes.upload(request) } catch {
            throw await server.explain(error)
        }
        unsent = nil
        var isTaken = true
        while isTaken, let piece = try input.next() {
            sentBytes += piece.count
            isTaken = await upload.send(piece)
            line.show(file.progress("sent", sentBytes))
        }
        let response: ClientResponse
        do {
            response = try await upload.finish()
        } catch {
            if isTaken, opensRange { mayBeComplete = true }
            throw await server.explain(error)
        }
        guard response.status != 200 else { return response.body }
        let problem = ServerProblem(response)
        refusal = problem
        // The status tells `Outage` whether to go on. `final` reports the refusal itself.
        var failure = problem.failure(of: server, json: false)
        switch ProblemCode(rawValue: problem.code ?? "") {
        case .outcomeUnknown: (mayBeComplete, failure.status) = (true, .tryAgain)
        case .storeOutdated: failure.status = .no
        case .unauthenticated:
            let hadBegun = problem.detail?.contains("The restore is unfinished") == true
            let isRenewed = await server.nodes.renewToken(after: request, hadBegun: hadBegun)
            if isRenewed { failure.status = .tryAgain }
        default: break
        }
        throw failure
    }

    /// The id of the restore that the last request has left unfinished.
    private mutating func ownID() async throws(CommandFailure) -> String {
        let body = try await server.call("GET", server.target("restores")).body
        let first = max(Key(start), header?.range.start ?? .least).bytes
        let own = try AnswerObject(body, of: server.origin).objects("restores").first {
            $0.text("backup_cluster") == header?.cluster && $0.bytes("start") ?? [] == first
        }
        if let id = own?.text("restore_id") { return id }
        refusal = nil
        throw CommandFailure(
            Diagnosis(
                .error, ProblemCode.outcomeUnknown.rawValue,
                "the restore of \(file.name) is either complete or has not begun",
                advice: server.command(
                    "restore --dry-run", pinnedMoment.map { "--archive ARCHIVE \($0)" } ?? "FILE",
                    because: "compares a full backup with the cluster")
            ), .outcomeUnknown)
    }

    private func advice(_ problem: ServerProblem) -> String? {
        switch ProblemCode(rawValue: problem.code ?? "") {
        case .rangeNotEmpty:
            "--dry-run   # counts the differences; --replace overwrites them; if a restore has "
                + "ended after its keys, --without-keys --with-configuration completes it"
        case .clockBehind: Self.adviceOnClock
        case .backupChain: "name the full backup first, and then each incremental one in order"
        case .backupInvalid: "martlet verify FILE   # for each copy of this backup"
        case .restoreConflict where problem.member("index") != nil: server.indexesAdvice
        case .restoreConflict, .restoreNotFound, .outcomeUnknown: server.command("restore --list")
        default: nil
        }
    }

    /// The failure with which the command ends.
    private func final(_ failure: CommandFailure) -> CommandFailure {
        if let refusal { return refusal.failure(of: server, advice: advice(refusal), json: json) }
        guard failure.status != .outcomeUnknown, sentBytes > 0 || mayBeComplete else {
            return failure
        }
        var failure = failure
        failure.diagnosis?.advice = server.command(
            "restore --list",
            because: "if it lists the restore, repeat this command"
                + (pinnedMoment.map { " with \($0)" } ?? ""))
        return failure
    }
}
