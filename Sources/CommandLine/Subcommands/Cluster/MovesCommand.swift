/// `martlet moves`: the replicas that are moving, why, and what keeps others from moving.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import Glibc
internal import HTTPCore
internal import Replication
internal import Settings
internal import Terminal

struct MovesCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "moves",
        abstract: "List the replicas that are moving between stores, with the reasons.",
        discussion: """
              martlet moves
              martlet moves --wait

            Regions that should move and cannot are reported on standard error.
            """)

    @Flag(help: "First wait until nothing moves and no region lacks a copy.")
    var wait = false
    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ConnectionOptions

    /// The planner may pause for a second between two moves, so this many polls must see none.
    private static let quietPolls = 12

    func run() async throws {
        let server = try connection.connect()
        if wait { try await awaitQuiet(server) }
        let body = try await server.call("GET", Bytes("/v1/moves".utf8), json: output.isJSON).body
        if output.isDocument { return try output.emitDocument(body) }
        let answer = try AnswerObject(body, of: server.origin)
        if let view = await server.clusterView(), view.regionsLackingReplicas > 0,
            answer.objects("moves").isEmpty, answer.objects("blocked").isEmpty
        {
            ClusterVerdict(view, connection).show()
        }
        for blocked in answer.objects("blocked") {
            let regions = counted(blocked.count("regions") ?? 0, "region")
            let reason = TextTable.printable(blocked.text("reason") ?? "")
            report(
                Diagnosis(
                    .warning, "moves_blocked", "\(regions) cannot move: \(reason)",
                    advice: server.command("stores", because: "shows states, sizes and labels")),
                format: .text)
        }
        let moves = answer.objects("moves")
        if moves.isEmpty, output.isAligned { return printLine("no replica is moving") }
        var table = TextTable("region", "from", "to", "step", "size", "reason")
        for move in moves {
            let bytes = move.count("bytes") ?? 0
            table.add(
                ["region_id", "from_store_id", "to_store_id", "step"].map { move.text($0) ?? "-" }
                    + [output.isAligned ? "\(ByteSize(bytes: bytes))" : "\(bytes)"]
                    + [move.text("reason") ?? ""])
        }
        emit(Bytes(table.text(aligned: output.isAligned).utf8))
    }

    private func awaitQuiet(_ server: NodeClient) async throws {
        var wait = PlacementWait("the moving of replicas", server, connection, output)
        var quiet = 0
        try await wait.run { _ in
            let view = try ClusterView(try await ClusterView.list(server, output))
            let moves = view.placement?.moves ?? 0
            let lacking = view.regionsLackingReplicas
            let isKnown = view.isActive == (view.placement != nil) && view.toleratedFailures() >= 0
            quiet = moves == 0 && lacking == 0 && isKnown ? quiet + 1 : 0
            guard quiet < Self.quietPolls else { return nil }
            let filling = view.stores.compactMap { store in
                store.placement?.percentFilled.map { (id: store.id, percent: $0) }
            }.min { $0.percent < $1.percent }
            let leaving = view.stores.first {
                ["emptying", "leaving"].contains($0.placement?.state)
            }
            return [
                counted(moves, "move"), leaving?.leftovers,
                filling.map { "store \($0.id) has \($0.percent) % of its share" },
                lacking == 0 ? nil : "\(counted(lacking, "region")) with too few copies",
            ].compactMap(\.self).joined(separator: "; ")
        }
    }
}
