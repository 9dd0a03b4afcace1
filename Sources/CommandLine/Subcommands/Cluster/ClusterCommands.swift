/// `martlet stores` and `transfer-leader`: show and change a cluster.
///
/// The user may name any node. A command that needs the leader or a particular store finds its
/// address in `/v1/stores`.
internal import API
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import Glibc
internal import HTTPCore
internal import Replication
internal import Settings
internal import Terminal

struct StoresCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "stores",
        abstract: "List the stores of a cluster, or remove one permanently.",
        discussion: """
              martlet stores
              martlet stores --links
              martlet stores --safe-to-stop 3 --wait
              martlet stores --remove 3

            A store that may stop counts as stopping for two minutes, so that no
            other check relies on it. Its restart or martlet undrain ends that.

            If regions are on a subset of the stores, a removal first copies the store's
            replicas to others. It continues if the command is interrupted, and martlet
            undrain cancels it.

            A store that was removed cannot come back under its number: move its
            directory away and join it as a new store.
            """)

    @Option(help: ArgumentHelp("Remove this store, even if it is unreachable.", valueName: "id"))
    var remove: StoreNumber?

    @Flag(help: "With --remove: do not ask on a terminal.") var yes = false

    @Option(
        help: ArgumentHelp(
            "Exit 0 if every region stays writable without this store, and 1 if not. \"self\" is "
                + "the node at the only address of --url.", valueName: "id"))
    var safeToStop: String?

    @Flag(help: "With --safe-to-stop: if waiting can help, wait an hour or for --timeout.")
    var wait = false

    @Flag(help: "Exit 1 if stores or regions have a problem.") var check = false

    @Flag(help: "Like --check, but also for warnings about what the cluster would survive.")
    var strict = false

    @Flag(help: "List the round trips between the stores.") var links = false

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if wait, safeToStop == nil { throw ValidationError("--wait goes with --safe-to-stop.") }
        if let store = safeToStop {
            guard remove == nil else { throw ValidationError("Use --safe-to-stop or --remove.") }
            guard store == "self" || StoreNumber(argument: store) != nil else {
                throw ValidationError("--safe-to-stop needs the number of a store, or self.")
            }
        }
        if check, remove != nil || safeToStop != nil {
            throw ValidationError("--check goes with neither --safe-to-stop nor --remove.")
        }
        if strict, remove != nil || safeToStop != nil {
            throw ValidationError("--strict goes with neither --safe-to-stop nor --remove.")
        }
        if links, remove != nil || safeToStop != nil {
            throw ValidationError("--links goes with neither --safe-to-stop nor --remove.")
        }
        if yes, remove == nil { throw ValidationError("--yes goes with --remove.") }
    }

    func run() async throws {
        if let safeToStop { return try await checkStop(of: safeToStop) }
        if let remove { return try show(try await perform(remove)) }
        if output.isDocument, !check, !strict {
            let answer = try await ClusterView.list(try connection.connect(), output)
            return try output.emitDocument(answer.bytes)
        }
        let (view, answer) = try await ClusterView.current(connection, output)
        let verdict = ClusterVerdict(view, connection)
        verdict.show()
        let isProtected = SurvivalView.check(view, isStrict: strict)
        for note in view.notesOnLeaders { writeLine(note, to: STDERR_FILENO) }
        try show(answer)
        if check || strict, verdict.diagnosis != nil || !isProtected { throw CommandFailure(.no) }
    }

    /// Long enough to copy a store of 400 GiB at the default rate.
    private static let stopWaitMax = Duration.seconds(3_600)

    private func checkStop(of name: String) async throws {
        let first = try connection.connect()
        let end = connection.rules.hasTimeout ? first.deadline : .now + Self.stopWaitMax
        var store = name
        if name == "self" {
            // History otherwise: (1) MARTLET_URL names all nodes, (2) each machine checks the
            // first of them, (3) the others stop unchecked.
            guard !first.hasSeveralAddresses else {
                throw CommandFailure(
                    Diagnosis(
                        .error, "self_ambiguous", "self could mean any of several addresses",
                        advice: "--url with only the node that will stop, or give its number"),
                    .usage)
            }
            store = "\(try ClusterView(try await ClusterView.list(first, output)).own)"
        }
        var line = ProgressLine()
        var canWaitingHelp = wait
        // While a lost store is being replaced, the list has neither it nor its successor.
        var mostStores = 0
        while true {
            let server = try connection.connect()
            let target = Bytes("/v1/stores?safe_to_stop=\(store)".utf8)
            let response = try await server.exchange("GET", target)
            let problem = ServerProblem(response)
            guard response.status != 503 || !canWaitingHelp || .now >= end else {
                // The next answer decides, because the store may have been emptied meanwhile.
                let view = await server.clusterView()
                mostStores = max(mostStores, view?.stores.count ?? 0)
                canWaitingHelp = view?.hasTooFewCopies(toSpare: store, among: mostStores) != true
                line.show(TextTable.printable(problem.detail ?? ""))
                // Two commands that ask at the same moments would refuse each other again.
                try await Task.sleep(for: .milliseconds(Int.random(in: 150...350)))
                continue
            }
            line.clear()
            guard problem.code != ProblemCode.storeNeeded.rawValue else {
                throw problem.failure(of: server, json: output.isJSON, status: .no)
            }
            let body = try server.success(response, changes: .nothing, json: output.isJSON).body
            if output.isDocument { return try output.emitDocument(body) }
            return printLine("store \(store) may be stopped")
        }
    }

    private func show(_ answer: ClusterView.Answer) throws {
        if output.isDocument { return try output.emitDocument(answer.bytes) }
        let view = try ClusterView(answer)
        if links { return emit(Bytes(view.tableOfLinks.text(aligned: output.isAligned).utf8)) }
        var table = TextTable("store", "address", "role", "reachable")
        if view.isActive { table.header += PlacedStore.columns }
        // Scripts may rely on the number of columns.
        let showsLinks = output.isAligned && view.stores.count > 1
        if showsLinks { table.header.append("round_trip_ms") }
        let isMoving = view.placement?.moves ?? 0 > 0
        for store in view.stores {
            let cells = [
                "\(store.id)", store.address.isEmpty ? "-" : store.address, store.role,
                store.isReachable ? "yes" : "no",
            ]
            let placed = store.placement?.cells(isForPeople: output.isAligned, isMoving: isMoving)
            table.add(cells + (placed ?? []) + (showsLinks ? [store.links.majority] : []))
        }
        emit(Bytes(table.text(aligned: output.isAligned).utf8))
    }

    private func perform(_ store: StoreNumber) async throws -> ClusterView.Answer {
        let asked = try await ClusterView.current(connection, output).view
        if asked.isActive { return try await removePlaced(store, asked) }
        var leader = try asked.leader(connection)
        // The leader's connections determine how many voters may fail afterwards.
        let view = try ClusterView(try await ClusterView.list(leader, output))
        leader.successor = view.voters.first { $0.id != view.own && $0.isReachable }?.id
        try confirm(store, view)
        let response = try await leader.call(
            "DELETE", Bytes("/v1/stores/\(store)".utf8), changes: .stores, json: output.isJSON)
        let answer = ClusterView.Answer(bytes: response.body, origin: leader.origin)
        if !output.isDocument {
            let rest = try ClusterView(answer)
            let tolerated = ClusterVerdict.tolerated(rest.toleratedFailures())
            let place = rest.leader?.address ?? ""
            let joining = "martlet serve --data-dir NEW --join \(place.isEmpty ? "URL" : place)"
            writeLine(
                "store \(store) was removed; \(tolerated)"
                    + (rest.toleratedFailures() < 1 ? "\n     try: \(joining)" : ""),
                to: STDERR_FILENO)
        }
        return answer
    }

    /// Removes a store of an active cluster, and waits until its replicas are elsewhere.
    private func removePlaced(
        _ store: StoreNumber, _ view: ClusterView
    ) async throws -> ClusterView.Answer {
        // With few stores, each still has every region.
        if view.stores.count <= view.placement?.replicas ?? 0 { try confirm(store, view) }
        // The removed store would not hear of the end.
        let other = view.stores.first { $0.id != store.id && $0.isReachable }
        let asked = view.own == store.id ? other?.id ?? view.own : view.own
        let server = try view.connect(to: asked, connection)
        var wait = PlacementWait("the removal of store \(store)", server, connection, output)
        var answer = ClusterView.Answer(bytes: [], origin: server.origin)
        let target = "/v1/stores/\(store)"
        if let body = try await wait.begin("DELETE", target) {
            answer.bytes = body
        } else {
            var hasBegun = false
            try await wait.run { wait in
                answer = try await ClusterView.list(server, output)
                let view = try ClusterView(answer)
                let found = view.stores.first { $0.id == store.id }
                guard let found, view.placement != nil else { return found?.leftovers }
                if found.placement?.state == "leaving" {
                    hasBegun = true
                } else if hasBegun {
                    throw CommandFailure(
                        Diagnosis(
                            .error, "membership_conflict",
                            "the removal of store \(store) was cancelled by an undrain",
                            advice: server.storesAdvice), .no)
                } else {
                    _ = try await wait.begin("DELETE", target)
                }
                return found.leftovers
            }
        }
        if !output.isDocument {
            let tolerated = ClusterVerdict.tolerated(try ClusterView(answer).toleratedFailures())
            writeLine("store \(store) was removed; \(tolerated)", to: STDERR_FILENO)
        }
        return answer
    }

    /// Asks for confirmation on a terminal if the cluster would tolerate no further failure. The
    /// leader itself refuses a removal that would lose the majority.
    private func confirm(_ store: StoreNumber, _ view: ClusterView) throws(CommandFailure) {
        guard !yes, StandardStream.isInteractive(STDIN_FILENO),
            view.voters.contains(where: { $0.id == store.id }), store.id != view.own,
            view.toleratedFailures(without: store.id) == 0
        else { return }
        let question =
            "Without store \(store) no further voter may fail, or writes stop. Remove it? [y/N] "
        writeAll(Bytes(question.utf8), to: STDERR_FILENO)
        guard ["y", "yes"].contains(readLine()?.lowercased()) else {
            throw CommandFailure(
                Diagnosis(
                    .error, "not_confirmed", "store \(store) was not removed",
                    advice: connection.rules.command(
                        "stores --remove \(store) --yes", at: connection.url,
                        because: "does not ask; or let another one join first")), .no)
        }
    }
}

struct TransferLeaderCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "transfer-leader",
        abstract: "Make another store the leader of a region.",
        discussion: """
              martlet transfer-leader 2
            """)

    @Argument(help: "The number of the new leader's store.") var store: StoreNumber
    @Option(help: ArgumentHelp("The region's number.", valueName: "id"))
    var region = StoreNumber.first
    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
        let view = try await ClusterView.current(connection, output).view
        let (response, leader) = try await view.post(
            "transfer-leader", #"{"store_id":"\#(store)"}"#, toRegion: "\(region)",
            changes: .stores, connection, output)
        let answer = try leader.success(response, changes: .stores, json: output.isJSON).body
        let body = try await awaitLeader(answer, leader)
        try ShowRegionCommand.show(body, of: leader.origin, output)
    }

    /// Waits until the former leader knows its successor, because a table without a leader would
    /// look like a failure.
    private func awaitLeader(_ body: Bytes, _ server: NodeClient) async throws -> Bytes {
        var body = body
        for _ in 0..<Self.pollsMax {
            if try AnswerObject(body, of: server.origin).text("leader_store_id") != nil { break }
            try await Task.sleep(for: .milliseconds(50))
            let target = Bytes("/v1/regions/\(region)".utf8)
            body = try await server.call("GET", target, json: output.isJSON).body
        }
        return body
    }

    /// The number of polls, 50 ms apart: long enough for an election.
    private static let pollsMax = 60
}

/// The positive number of a store or region.
struct StoreNumber: ExpressibleByArgument, CustomStringConvertible {
    private let number: UInt32

    static let first = StoreNumber(number: 1)

    private init(number: UInt32) { self.number = number }

    init?(argument: String) {
        guard let number = UInt32(argument), number > 0 else { return nil }
        self.number = number
    }

    var id: StoreID { StoreID(number) }

    var description: String { "\(number)" }
}
