/// `martlet playground`: runs a cluster on this machine with one command.
///
/// All nodes run in this process, so none is left running if it is killed. Each has its own
/// threads, sockets and directory, and they communicate over loopback. To kill single nodes, start
/// three `martlet serve` processes instead.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import Glibc
internal import HTTP
internal import Replication
internal import RocksStorage
internal import Runtime
internal import Settings
internal import Storage
internal import Subcommands
internal import Terminal

struct PlaygroundCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "playground",
        abstract: "Run a cluster on this machine, to try it.",
        discussion: """
              martlet playground
              martlet playground --nodes 5 --data-dir ./play
            """)

    @Option(help: ArgumentHelp("The number of nodes.", valueName: "n")) var nodes = 3

    @Option(
        help: ArgumentHelp(
            "Keep the data there for later runs. [a folder that is removed at the end]",
            valueName: "dir"),
        completion: .directory)
    var dataDir: String?

    @Option(
        help: ArgumentHelp(
            "The port of the first node. The others use the next free ports. [7171]",
            valueName: "n"))
    var port: UInt16?

    @Flag(
        inversion: .prefixedNo,
        help: "Add example data and a light load. [on a terminal, without --data-dir]")
    var examples: Bool?

    /// A script that starts a playground expects an empty cluster, and kept data is the user's own.
    private var hasExamples: Bool { examples ?? (dataDir == nil && isatty(STDERR_FILENO) == 1) }

    private var firstPort: UInt16 { port ?? 7171 }

    func validate() throws {
        guard 1...PlaygroundCluster.nodesMax ~= nodes else {
            throw ValidationError("--nodes is from 1 to \(PlaygroundCluster.nodesMax).")
        }
        guard 1...65_000 ~= firstPort else { throw ValidationError("--port is from 1 to 65000.") }
        if dataDir == "" { throw ValidationError("--data-dir names no folder.") }
        if examples == true, dataDir != nil {
            throw ValidationError("--examples would change the kept data. Leave out --data-dir.")
        }
    }

    func run() async throws {
        let variables = try nodeVariables()
        let began = ContinuousClock.now
        let signals = StopSignals()
        if let dataDir { try PlaygroundCluster.checkMayBegin(nodes, in: dataDir) }
        let home = try dataDir ?? Self.makeTemporaryFolder()
        var cluster = PlaygroundCluster(
            home: home, count: nodes, variables: variables, failed: signals.failed)
        do {
            try await cluster.start(from: firstPort, isStopWanted: signals.isStopWanted)
        } catch {
            // The start error determines the exit status. A failed cleanup is only printed.
            do {
                try await cluster.stop()
                try removeIfTemporary(home)
            } catch let second {
                writeLine("and stopping what had started failed: \(second)", to: STDERR_FILENO)
            }
            if error is CancellationError { return writeStopped() }
            throw error
        }
        show(cluster, home, took: began.duration(to: .now))
        let urls = cluster.urls
        let load = hasExamples ? Task { await PlaygroundExamples.run(on: urls) } : nil
        // A reload is ignored, because the nodes have no certificates.
        var last = StopSignals.Request.stop
        for await request in signals.requests where request != .reload {
            last = request
            break
        }
        load?.cancel()
        try await cluster.stop()
        if case .failed(let failure) = last {
            // The failure has already been logged.
            do throws(CommandFailure) { try removeIfTemporary(home) } catch {
                writeLine(error.diagnosis?.text ?? "and \(home) is left", to: STDERR_FILENO)
            }
            throw CommandFailure(failure.exitStatus)
        }
        try removeIfTemporary(home)
        writeStopped()
    }

    /// The variables that apply to every node. Those that contradict a playground are refused.
    private func nodeVariables() throws(CommandFailure) -> [String: String] {
        var variables: [String: String]
        do throws(SettingsError) { variables = try nodeEnvironment() } catch {
            throw CommandFailure(.settings(error), format: .text)
        }
        var fixed: [SettingName] = [.tlsCert, .tlsKey, .peerCA, .join, .advertise]
        if dataDir == nil { fixed.append(.dataDir) }
        if port == nil { fixed.append(.listen) }
        let given = fixed.map(\.variable).filter { variables[$0] != nil }
        try refuseIgnored(
            given, "on a playground",
            advice: "unset \(given.joined(separator: " "))   # or run martlet serve")
        // This one is for the client commands.
        variables[SettingName.tokenFile.variable] = nil
        return variables
    }

    private func writeStopped() {
        writeLine("stopped cleanly, nothing to undo", to: STDERR_FILENO)
    }

    private func show(_ cluster: PlaygroundCluster, _ home: String, took: Duration) {
        let urls = cluster.urls
        var lines = [
            "Martlet \(Build.version): \(urls.count) nodes on this machine hold the same data, "
                + "ready after \(took.wholeMilliseconds) ms"
        ]
        for (index, url) in urls.enumerated() { lines.append("  node \(index + 1)  \(url)") }
        let (first, last) = (urls[0], urls[urls.count - 1])
        lines += [
            "  page    \(first)/ui/",
            "  data    \(home)" + (dataDir == nil ? ", removed at the end" : ""),
        ]
        if hasExamples {
            lines.append("  load    an example shop in /v1/kv; --no-examples starts empty")
        }
        lines += [
            "  try     curl -X PUT -d hello \(first)/v1/kv/greeting",
            "          curl \(last)/v1/kv/greeting",
            "          martlet stores --url \(first)",
            "  Ctrl-C stops it.",
        ]
        // One write keeps log lines out of the banner.
        writeLine(lines.joined(separator: "\n"), to: STDERR_FILENO)
    }

    private static func makeTemporaryFolder() throws(CommandFailure) -> String {
        let parent = environmentVariables()["TMPDIR"] ?? "/tmp"
        var template = Array((parent + "/martlet-playground-XXXXXX").utf8CString)
        guard mkdtemp(&template) != nil else {
            throw CommandFailure(
                .dataUnwritable(
                    path: parent, reason: String(cString: strerror(errno)),
                    command: newFolder("play").map {
                        "martlet playground --data-dir \(shellQuoted($0))"
                    } ?? "TMPDIR=DIR martlet playground   # one that \(userName()) can write"),
                format: .text)
        }
        return String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    private func removeIfTemporary(_ home: String) throws(CommandFailure) {
        guard dataDir == nil else { return }
        do throws(StorageError) {
            try DataDirectory.removeAll(in: home)
        } catch {
            throw CommandFailure(
                .diskFailed(path: home, reason: "it cannot be removed: \(error.reason)"),
                format: .text)
        }
    }
}

/// The nodes of a playground.
struct PlaygroundCluster {
    private let home: String
    private let count: Int
    private let variables: [String: String]
    private let failed: @Sendable (NodeFailure) -> Void
    private var started: [NodeStart.Started] = []
    private(set) var urls: [String] = []

    static let nodesMax = 9
    private static var elsewhere: String {
        newFolder("playground").map { "martlet playground --data-dir \(shellQuoted($0))" }
            ?? "martlet playground   # in a folder that is removed at the end"
    }
    /// The interval and the time limit for polling until all nodes are voters.
    private static let pause = Duration.milliseconds(20)
    private static let startTimeout = Duration.seconds(30)
    /// The nodes are small and quiet, because they share a machine and a terminal.
    private static let defaults = [
        SettingName.cores.variable: "1", SettingName.cacheSize.variable: "64MiB",
        SettingName.logLevel.variable: "error",
    ]

    init(
        home: String, count: Int, variables: [String: String],
        failed: @escaping @Sendable (NodeFailure) -> Void
    ) {
        self.home = home
        self.count = count
        self.variables = Self.defaults.merging(variables) { $1 }
        self.failed = failed
    }

    /// Refuses a folder with other content, or with more nodes than `count`, which could leave no
    /// majority. History: (1) a user named the directory of a node, (2) three empty nodes started
    /// among its files, (3) every key seemed to be lost.
    static func checkMayBegin(_ count: Int, in home: String) throws(CommandFailure) {
        let names: [String]
        do throws(StorageError) {
            names = try DataDirectory.names(in: home)
        } catch {
            throw CommandFailure(
                .dataUnwritable(path: home, reason: error.reason, command: elsewhere),
                format: .text)
        }
        guard !names.contains(DataDirectory.identityName) else {
            throw CommandFailure(
                .dataBelongsToOther(
                    path: home, reason: "holds the data of one node",
                    command: "martlet serve --data-dir \(shellQuoted(home))"), format: .text)
        }
        let known = (1...nodesMax).last { names.contains("n\($0)") }
        guard let known else {
            guard let foreign = names.first else { return }
            throw CommandFailure(
                .dataBelongsToOther(
                    path: home, reason: "is no playground: it holds \(foreign)",
                    command: elsewhere), format: .text)
        }
        guard known <= count else {
            throw CommandFailure(
                .dataBelongsToOther(
                    path: home, reason: "holds \(known) nodes, and more than half of them must run",
                    command: "martlet playground --nodes \(known) --data-dir \(shellQuoted(home))"),
                format: .text)
        }
    }

    /// Returns when all nodes are voters and have caught up.
    ///
    /// - Throws: `CancellationError` if a stop is requested first.
    mutating func start(from port: UInt16, isStopWanted: () -> Bool) async throws {
        var places: [(LayeredSettings, ServeSettings)] = []
        var next = port
        for index in 0..<count {
            let place = try place(index, from: &next, joining: urls.first)
            places.append(place)
            urls.append("http://127.0.0.1:\(place.1.listen[0].port)")
        }
        let peers = try knownStores(places)
        for (layers, settings) in places {
            if isStopWanted() { throw CancellationError() }
            var start = NodeStart(
                settings: settings, checks: StartChecks(layers: layers, settings: settings),
                format: .text, failed: failed)
            start.shouldWarn = false
            start.peers = peers
            do throws(StartError) {
                started.append(try await start.run())
            } catch {
                throw CommandFailure(error, format: .text)
            }
        }
        try await awaitVoters(isStopWanted)
    }

    private func place(
        _ index: Int, from port: inout UInt16, joining first: String?
    ) throws(CommandFailure) -> (LayeredSettings, ServeSettings) {
        do throws(SettingsError) {
            while true {
                let layers = try LayeredSettings(
                    flags: [
                        .dataDir: ["\(home)/n\(index + 1)"], .listen: ["127.0.0.1:\(port)"],
                        .join: first.map { [$0] } ?? [],
                    ],
                    environment: variables, file: nil)
                let settings = try ServeSettings(layers)
                let checks = StartChecks(layers: layers, settings: settings)
                let isLast = port == .max
                if checks.bindingError(settings.listen[0]) == nil || isLast {
                    port += isLast ? 0 : 1
                    return (layers, settings)
                }
                writeLine("port \(port) is taken, trying the next", to: STDERR_FILENO)
                port += 1
            }
        } catch {
            throw CommandFailure(.settings(error), format: .text)
        }
    }

    /// Maps the store ids in the directories of an earlier run to their new addresses.
    private func knownStores(
        _ places: [(LayeredSettings, ServeSettings)]
    ) throws(CommandFailure) -> [StoreID: String] {
        var known: [StoreID: String] = [:]
        for ((layers, settings), url) in zip(places, urls) {
            guard resolvedPath(settings.dataDirectory) != nil else { continue }
            do throws(DataDirectoryError) {
                guard case .store(let identity) = try DataDirectory.inspect(settings.dataDirectory)
                else { continue }
                known[StoreID(UInt32(clamping: identity.store))] = url
            } catch {
                var reason = StartChecks(layers: layers, settings: settings).startError(error)
                if case .dataInUse(let path, let holder, _) = reason {
                    reason = .dataInUse(path: path, holder, command: Self.elsewhere)
                }
                throw CommandFailure(reason, format: .text)
            }
        }
        return known
    }

    private func awaitVoters(_ isStopWanted: () -> Bool) async throws {
        let end = ContinuousClock.now + Self.startTimeout
        let clients = try urls.map { HTTPClient(try Origin.parse($0).origin) }
        while ContinuousClock.now < end {
            if isStopWanted() { throw CancellationError() }
            if try await areAllVoters(clients) { return }
            try await Task.sleep(for: Self.pause)
        }
        throw CommandFailure(
            Diagnosis(
                .error, "no_leader", "the nodes have not found each other",
                advice: Self.elsewhere), .tryAgain)
    }

    private func areAllVoters(_ clients: [HTTPClient]) async throws -> Bool {
        let list = try await clients[0].send(ClientRequest("GET", "/v1/stores"))
        guard list.status == 200 else { return false }
        let answer = ClusterView.Answer(bytes: list.body, origin: clients[0].origin)
        guard try ClusterView(answer).stores.count(where: { $0.role != "learner" }) >= count else {
            return false
        }
        for client in clients {
            guard try await client.send(ClientRequest("GET", "/readyz")).status == 200 else {
                return false
            }
        }
        return true
    }

    /// Stops all nodes concurrently. Otherwise the last one would wait for a transfer target.
    mutating func stop() async throws {
        let nodes = started.map(\.node)
        started = []
        try await withThrowingTaskGroup(of: Void.self) { group in
            for node in nodes { group.addTask { try await node.drain() } }
            try await group.waitForAll()
        }
    }
}
