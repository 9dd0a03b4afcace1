/// `martlet drain` and `undrain`: take the leaders or all replicas off a store, and end that.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import Glibc
internal import HTTPCore
internal import Replication
internal import Terminal

struct DrainCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "drain",
        abstract: "Move all leaders off a store until it restarts, or all its data.",
        discussion: """
              martlet drain 2
              martlet drain 4 --empty

            The store continues to answer requests. A node drains itself on SIGTERM.
            With --empty the store stays without data until martlet undrain, also after a
            restart. On a terminal the command shows the progress; interrupting it does
            not stop the copying.
            """)

    @Argument(help: "The store.") var store: StoreNumber
    @Flag(help: "Move all replicas to other stores.") var empty = false
    @Flag(help: "With --empty: wait until the store is empty, also without a terminal.")
    var wait = false
    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if wait, !empty { throw ValidationError("--wait goes with --empty.") }
    }

    func run() async throws {
        let view = try await ClusterView.current(connection, output).view
        if empty { return try await moveReplicas(try view.connect(to: view.own, connection)) }
        let server = try view.connect(to: store.id, connection)
        let response = try await server.call(
            "POST", Bytes("/v1/stores/\(store)/drain".utf8), changes: .stores, json: output.isJSON)
        if output.isDocument { return try output.emitDocument(response.body) }
        printLine("store \(store) is drained: it only leads if no other store can")
    }

    private func moveReplicas(_ server: NodeClient) async throws {
        let response = try await server.call(
            "PATCH", Bytes("/v1/stores/\(store)".utf8),
            headers: [ClientHeader("content-type", "application/json")],
            body: Bytes(#"{"empty":true}"#.utf8), changes: .stores, json: output.isJSON)
        var answer = ClusterView.Answer(bytes: response.body, origin: server.origin)
        let waits = wait || StandardStream.isInteractive(STDERR_FILENO)
        if waits {
            var wait = PlacementWait("the emptying of store \(store)", server, connection, output)
            try await wait.run { _ in
                answer = try await ClusterView.list(server, output)
                let found = try ClusterView(answer).stores.first { $0.id == store.id }
                return found?.placement?.state == "empty" ? nil : found?.leftovers
            }
        }
        if output.isDocument { return try output.emitDocument(answer.bytes) }
        printLine(
            "store \(store) is \(waits ? "empty" : "being emptied"): it gets no data until "
                + "martlet undrain \(store)")
    }
}

struct UndrainCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "undrain",
        abstract: "Let a drained or emptied store have leaders and data again.",
        discussion: """
              martlet undrain 4
            """)

    @Argument(help: "The store.") var store: StoreNumber
    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
        let view = try await ClusterView.current(connection, output).view
        // Only the store itself knows that its leaders were drained, and a restart ends that.
        let isDown = view.isActive && view.stores.contains { $0.id == store.id && !$0.isReachable }
        let server = try view.connect(to: isDown ? view.own : store.id, connection)
        let response = try await server.call(
            "DELETE", Bytes("/v1/stores/\(store)/drain".utf8), changes: .stores,
            json: output.isJSON)
        if output.isDocument { return try output.emitDocument(response.body) }
        printLine("store \(store) takes leaders and data again")
    }
}
