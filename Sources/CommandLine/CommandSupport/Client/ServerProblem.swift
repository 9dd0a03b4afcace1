/// Converts an error response to a message, a suggested command and an exit status.
internal import API
internal import Base
package import HTTPCore
package import Settings
internal import Terminal

/// An error response: a problem document, or the response of another server than Martlet.
package struct ServerProblem {
    package let code: String?
    package let detail: String?
    private let response: ClientResponse

    package init(_ response: ClientResponse) {
        self.response = response
        let isProblem = response["content-type"] == ContentType.problem.rawValue
        (code, detail) = isProblem ? Problem.read(response.body) : (nil, nil)
    }

    /// With `json` the body goes to standard output with `try` and `exit` added, as all failures
    /// have them, and there is no other message. `status` takes the place of the code's own.
    /// - Parameter cause: the fault of the cluster because of which the node is not ready.
    package func failure(
        of server: NodeClient, key: String = "KEY", changes: NodeClient.Change = .nothing,
        advice: String? = nil, json: Bool, status: ExitStatus? = nil, cause: Diagnosis? = nil
    ) -> CommandFailure {
        let origin = server.origin
        let advice = advice ?? self.advice(server, key, changes) ?? cause?.advice
        guard let code else {
            let server = response["server"].map { "Server: \(TextTable.printable($0)), " } ?? ""
            return CommandFailure(
                Diagnosis(
                    .error, "not_martlet",
                    "\(origin) answered, but it is not Martlet "
                        + "(\(server)status \(response.status))",
                    advice: response.status == 413
                        ? "let the proxy take larger requests, in nginx with client_max_body_size 0"
                        : "curl -v \(origin)/"), status ?? .unreachable)
        }
        let status = status ?? exitStatus
        var detail = historyLimit ?? detail
        // The refusals of a unique index name the key only in a member.
        if member("index") != nil, let key = member("key") { detail? += " The key is \(key)." }
        if json {
            emit(completed(advice, status), before: status)
            return CommandFailure(status)
        }
        var failure = CommandFailure(
            Diagnosis(
                .error, TextTable.printable(code),
                TextTable.printable(detail ?? "no detail given")
                    + (cause.map { "; \($0.fact)" } ?? ""),
                advice: advice), status)
        if code == ProblemCode.rateLimited.rawValue {
            let seconds = response["retry-after"].flatMap { UInt32($0) } ?? 0
            failure.retryAfter = .seconds(max(seconds, 1))
        }
        return failure
    }

    /// Returns the problem document with the members `try` and `exit` appended.
    private func completed(_ advice: String?, _ status: ExitStatus) -> Bytes {
        guard let end = response.body.lastIndex(of: 0x7D) else { return response.body }
        var more = JSONObject()
        if let advice { more.add("try", advice) }
        more.add("exit", Int(status.rawValue))
        return response.body[..<end] + [0x2C] + Bytes(more.text.utf8).dropFirst()
            + response.body[(end + 1)...]
    }

    package func member(_ name: String) -> String? {
        do throws(Problem) {
            return try AnswerObject(response.body).text(name)
        } catch {
            return nil
        }
    }

    /// Replaces the detail of `snapshot_expired`, which names the parameters of a request.
    private var historyLimit: String? {
        guard code == ProblemCode.versionExpired.rawValue,
            let oldest = member("oldest_version").flatMap({ UInt64($0) })
        else { return nil }
        return "that state is no longer kept: the history reaches back to "
            + "\(Moment.time(ofVersion: oldest).text); history_seconds in PATCH /v1/settings "
            + "keeps more of it from now on, unless a restore of these keys has ended it"
    }

    private func advice(
        _ server: NodeClient, _ key: String, _ changes: NodeClient.Change
    ) -> String? {
        let origin = server.origin
        return switch ProblemCode(rawValue: code ?? "") {
        case .keyNotFound:
            server.readVersion.map {
                server.keyCommand("scan --keys --at \($0)", because: "lists the keys of that time")
            } ?? server.keyCommand("scan --keys", because: "lists the keys there are")
        case .routeNotFound where !origin.basePath.isEmpty:
            "--url without \(origin.basePath)   # unless a proxy removes that path"
        // Commands only use routes that exist, so the node is older than this program.
        case .routeNotFound: server.command("status", because: "shows the node's version")
        case .preconditionFailed:
            server.keyCommand(
                "get --json", key,
                because: "shows the \(server.space == .raw ? "tag" : "version") that it has now")
        case .invalidArgument where detail?.contains("one step of a JSON Patch") == true:
            "--merge   # sets members with these names; a step needs [ ] around it"
        case .versionExpired:
            member("oldest_version").map {
                "\(server.momentOption) \($0)   # the oldest version that can be read"
            }
        case .quotaExceeded where detail?.contains("write_bytes_per_day") == true:
            server.command("token show", because: "shows this token's limits")
        // The token of an application may not list the quotas.
        case .quotaExceeded where server.hasToken:
            "delete keys, or ask an admin to raise the quota"
        case .outcomeUnknown where changes == .stores: server.storesAdvice
        case .outcomeUnknown where changes == .regions, .regionNotFound: server.regionsAdvice
        case .outcomeUnknown where changes == .tokens, .tokenNotFound: server.tokensAdvice
        case .outcomeUnknown where changes == .quotas, .quotaNotFound, .quotaExceeded:
            server.quotasAdvice
        case .outcomeUnknown where changes == .indexes, .indexNotFound, .indexExists,
            .indexUnusable, .uniqueViolation:
            server.indexesAdvice
        case .unauthenticated: credentialAdvice(server)
        case .permissionDenied: server.command("token show", because: "shows this token's rights")
        case .requestNotFound: server.command("requests", because: "lists the ids")
        case .lastAdmin: server.command("token create NAME --role admin", because: "first")
        case .storeNotFound: server.command("stores", because: "lists the store numbers")
        case .storeLeads:
            server.command(
                "transfer-leader \(server.successor.map { "\($0)" } ?? "N")",
                because: "then the same again")
        case .outcomeUnknown:
            member("txn_id").map {
                "curl \(shellQuoted("\(origin)/v1/txns/\($0)"))   # says whether it has committed"
            } ?? server.keyCommand("get", key, because: NodeClient.lateWriteAdvice)
        // The detail contains the next step; waiting may not help.
        case .notReady: nil
        case .overloaded, .rateLimited, .noLeader, .requestTimeout, .deadlineExceeded,
            .changeInProgress, .notLeader:
            "repeat the command in a moment; "
                + server.command("status", because: "shows the node's state")
        case .diskFull:
            server.keyCommand(
                "delete", "KEY", because: "deletes and reads go on; or give the node space")
        case .hostForbidden, .originForbidden:
            "--allow-host \(origin.host)   # one more flag for martlet serve of that node"
        case .valueTooLarge, .keyTooLarge, .requestTooLarge, .targetTooLong, .headersTooLarge:
            "curl \(origin)/v1/limits"
        case .internal:
            "look for the request in the node's log; "
                + server.command("status", because: "shows the node's state")
        // This includes codes that only a newer node knows.
        default: "curl \(shellQuoted("\(origin)/problems/\(code ?? "")"))"
        }
    }

    private func credentialAdvice(_ server: NodeClient) -> String {
        if server.isTokenFileUnreadable {
            return server.command(
                "token show", because: "tells why the token file has no secret now")
        }
        guard server.hasToken else { return "--token-file FILE   # or MARTLET_TOKEN_FILE" }
        return detail?.contains("JWT") == true
            ? "a new JWT in the token file   # an admin can test one: martlet token check FILE"
            : "martlet token rotate NAME   # by an admin; without one: martlet token recover"
    }

    var exitStatus: ExitStatus { Self.exitStatus(of: code ?? "", status: response.status) }

    /// - Parameter status: the HTTP status, which also classifies codes of newer nodes.
    package static func exitStatus(of code: String, status: Int) -> ExitStatus {
        switch ProblemCode(rawValue: code) {
        case .keyNotFound, .tokenNotFound, .requestNotFound, .preconditionFailed, .patchFailed: .no
        case .quotaNotFound, .indexNotFound: .no
        case .diskFull, .quotaExceeded: .disk
        case .outcomeUnknown: .outcomeUnknown
        case .changeInProgress, .notLeader: .tryAgain
        default:
            switch status {
            case 401, 403, 421: .notAllowed
            case 408, 429, 503, 504: .tryAgain
            case 400..<500: .dataWrong
            default: .fault
            }
        }
    }
}
