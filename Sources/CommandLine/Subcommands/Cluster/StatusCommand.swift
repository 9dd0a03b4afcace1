/// `martlet status` and `martlet healthcheck`: the state of a node, for operators and containers.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import Glibc
internal import HTTPCore
internal import Settings
internal import Terminal

struct StatusCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status",
        abstract: "Print the state of a node, and what its cluster would survive.",
        discussion: """
              martlet status
              martlet status https://db1:7171 --output yaml

            On a terminal it prints a summary; --output table lists every field.
            """)

    @Flag(help: "Exit 1 if the node is not ready, or its cluster has a problem.") var check = false
    @Flag(help: "Like --check, but also for warnings about what the cluster would survive.")
    var strict = false
    @OptionGroup var output: OutputOptions
    @OptionGroup var node: NodeArgument

    func run() async throws {
        let server = try node.connect("martlet status")
        let response = try await server.call("GET", Bytes("/v1/status".utf8), json: output.isJSON)
        if output.isDocument, !check, !strict { return try output.emitDocument(response.body) }
        let answer = try AnswerObject(response.body, of: server.origin)
        let view = await server.clusterView()
        let verdict = view.map { ClusterVerdict($0, node.options) }
        if let diagnosis = unready(answer, because: verdict?.causeOfUnreadiness) {
            report(diagnosis, format: .text)
        } else {
            verdict?.show()
        }
        let isProtected = SurvivalView.check(view, isStrict: strict)
        await server.reportUnfinishedRestores()
        if output.isDocument {
            try output.emitDocument(response.body)
        } else {
            await show(answer, view, of: server)
        }
        // This request serves only a warning, so its failure must not change the verdict.
        if server.hasToken { _ = try? await server.askForOwnToken() }
        let isWell = answer.flag("ready") == true && verdict != nil && verdict?.diagnosis == nil
        if check || strict, !isWell || !isProtected { throw CommandFailure(.no) }
    }

    private func show(_ answer: AnswerObject, _ view: ClusterView?, of server: NodeClient) async {
        if output.isAligned, output.output == nil {
            let load = await ClusterLoad.ifAvailable(at: server)
            let screen = StatusScreen(status: answer, origin: server.origin, view: view, load: load)
            return emit(Bytes(screen.text.utf8))
        }
        var table = TextTable("name", "value")
        add(answer.members, under: "", to: &table)
        for (name, value) in view.flatMap({ SurvivalView($0) })?.facts ?? [] {
            table.add("survival." + name.split(separator: " ").joined(separator: "_"), value)
        }
        emit(Bytes(table.text(aligned: output.isAligned).utf8))
    }

    /// Reports the failed readiness checks. A missing leader is left to `ClusterVerdict`, which
    /// knows the cause.
    private func unready(_ answer: AnswerObject, because cause: Diagnosis?) -> Diagnosis? {
        let failing = answer.objects("checks").filter { check in
            check.flag("ok") == false && check.text("name") != "caught_up"
        }
        guard !failing.isEmpty else { return nil }
        let reasons = failing.compactMap { $0.text("detail") }.joined(separator: "; ")
        return Diagnosis(
            .error, "not_ready", "not ready: \(TextTable.printable(reasons))", advice: cause?.advice
        )
    }

    /// Adds a row per member. Names of nested members are joined with dots.
    private func add(_ members: [AnswerMember], under path: String, to table: inout TextTable) {
        for member in members { add(member.value, path + member.name, to: &table) }
    }

    private func add(_ value: AnswerValue, _ name: String, to table: inout TextTable) {
        switch value {
        case .text(let bytes): table.add(name, String(decoding: bytes, as: UTF8.self))
        case .number(let number):
            let size =
                name.hasSuffix("_bytes") ? " (\(ByteSize(bytes: Int(clamping: number))))" : ""
            table.add(name, "\(number)\(size)")
        case .boolean(let flag): table.add(name, flag ? "yes" : "no")
        case .object(let members): add(members, under: name + ".", to: &table)
        case .list(let items):
            for (index, item) in items.enumerated() { add(item, "\(name).\(index)", to: &table) }
        case .fraction, .other: break
        }
    }
}

struct HealthcheckCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "healthcheck",
        abstract: "Exit 0 if a node is ready, 1 if not; for containers.",
        discussion: """
              HEALTHCHECK CMD ["martlet", "healthcheck"]
            """)

    @Flag(help: "{\"ready\":true}, or the problem that the server answers.") var json = false
    @Flag(help: "Ask whether it serves clients, as a load balancer should.") var serving = false
    @OptionGroup var node: NodeArgument

    func run() async throws {
        var node = node
        // `/readyz` needs no token, and the file with which the node has joined may be gone.
        if (try? node.connection.rules.token.authorization()) == nil {
            node.connection.rules.token.tokenFile = ""
        }
        let server = try node.connect("martlet healthcheck", isAboutOneNode: true)
        let response: ClientResponse
        do throws(CommandFailure) {
            let target = serving ? "/readyz?serving=true" : "/readyz"
            response = try await server.exchange("GET", Bytes(target.utf8))
        } catch {
            // Docker's health check allows only the statuses 0 and 1.
            throw CommandFailure(error.diagnosis, .no)
        }
        guard response.status != 200 else {
            // The node is ready and a restart would not help, but its cluster may have a problem.
            let found = await server.clusterVerdict(node.options, after: response)?.diagnosis
            let fault = found.flatMap { $0.severity == .error ? $0 : nil }
            guard json else {
                if let fault { report(fault, format: .text) }
                return printLine("ready")
            }
            // The successful response of `/readyz` is plain text.
            var object = JSONObject()
            object.add("ready", true)
            if let fault {
                object.add("code", fault.code)
                object.add("detail", fault.fact)
                if let advice = fault.advice { object.add("try", advice) }
            }
            return printLine(object.text)
        }
        throw ServerProblem(response).failure(
            of: server, json: json, status: .no,
            cause: await server.clusterVerdict(node.options, after: response)?.causeOfUnreadiness)
    }
}

extension ClusterVerdict {
    /// A node only reports that it knows no leader, or how much space it needs. The cluster shows
    /// why, and what to do.
    fileprivate var causeOfUnreadiness: Diagnosis? {
        diagnosis.flatMap { cause in
            let isLost = cause.code == "no_leader" && cause.severity == .error
            return isLost || cause.code == "disk_full" ? cause : nil
        }
    }
}

extension NodeClient {
    /// A challenge from `/readyz` says that `/v1/stores` would refuse, and audit that.
    fileprivate func clusterVerdict(
        _ options: ConnectionOptions, after probe: ClientResponse
    ) async -> ClusterVerdict? {
        guard probe["www-authenticate"] == nil else { return nil }
        return await clusterView().map { ClusterVerdict($0, options) }
    }

    /// Returns nil if `/v1/stores` fails. The command then prints its result without a verdict.
    func clusterView() async -> ClusterView? {
        do throws(CommandFailure) {
            let response = try await call(
                "GET", Bytes("/v1/stores".utf8), headers: ClusterView.headers)
            return try ClusterView(.init(bytes: response.body, origin: origin))
        } catch {
            return nil
        }
    }
}
