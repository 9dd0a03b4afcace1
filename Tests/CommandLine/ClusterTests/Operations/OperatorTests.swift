// The output of commands for an unhealthy cluster. The first line names the fact and the next step.
// Tables, JSON and exit statuses stay the same for scripts.
import Foundation
import Glibc
import ProcessSupport
import Testing

@Suite(.serialized) struct OperatorTests {
    private func run(
        _ nodes: ThreeNodes, at node: Int, _ arguments: String...
    ) throws -> Program.Outcome {
        try Program(arguments: arguments + ["--url", nodes.url(node)]).run()
    }

    private func object(_ outcome: Program.Outcome) throws -> [String: Any] {
        try #require(JSONSerialization.jsonObject(with: outcome.output) as? [String: Any])
    }

    @Test func oneOfThreeIsDownAndThenTwo() async throws {
        try await withThreeNodes { nodes in
            try await nodes.lead(1)
            try await nodes.wait("nothing to be wrong") {
                try run(nodes, at: 1, "stores").messages.isEmpty
            }
            try nodes.signal(3, SIGKILL)
            #expect(try await nodes.put("k", "v", at: 1) == 200)
            for node in 1...2 {
                try await nodes.wait("store 3 to be missed") {
                    try run(nodes, at: node, "stores").messages.contains("cannot reach store 3")
                }
            }
            // This also works at a follower, although only the leader knows the progress.
            for node in 1...2 {
                let region = try run(nodes, at: node, "region")
                #expect(region.messages.contains("no further voter may fail"))
                #expect(region.text.contains("store 3\tvoter\n"), "\(region.text)")
                let progress = /store 3 progress\tunreachable, \d+ entries behind/
                #expect(region.text.contains(progress), "\(region.text)")
                #expect(region.text.contains("store 2 progress\thas all entries"))
            }
            #expect(try run(nodes, at: 1, "healthcheck").messages.isEmpty, "writes go on")
            // A new leader does not know the progress of store 3, and must not report zero.
            try await nodes.lead(2)
            let region = try run(nodes, at: 2, "region")
            #expect(region.text.contains("store 3 progress\tunreachable\n"), "\(region.text)")
            try await nodes.lead(1)

            try nodes.signal(2, SIGKILL)
            try await nodes.wait("stores 2 and 3 to be missed") {
                try run(nodes, at: 1, "status").messages.hasPrefix("error[no_leader]")
            }
            for command in ["status", "stores", "region", "healthcheck"] {
                let outcome = try run(nodes, at: 1, command)
                // A failure would restart the container, which does not help.
                #expect(outcome.status == 0)
                #expect(
                    outcome.messages.hasPrefix(
                        "error[no_leader]: writes fail because no store can lead: store 1 reaches "
                            + "1 of 3 voters, and 2 are needed; "
                            + "missing: store 2 (\(nodes.url(2)))"),
                    "\(command): \(outcome.messages)")
            }
            let health = try object(run(nodes, at: 1, "healthcheck", "--json"))
            #expect(health["ready"] as? Bool == true && health["code"] as? String == "no_leader")
            // The leader steps down after an election timeout without a majority.
            try await nodes.wait("the leader to step down") {
                try object(run(nodes, at: 1, "status", "--json"))["leader_store_id"] == nil
            }
            // A restarted node is not ready until it knows a leader, and says what it waits for.
            try nodes.signal(1, SIGKILL)
            try nodes.start(1)
            try await nodes.wait("the node to answer") {
                try run(nodes, at: 1, "healthcheck").messages.hasPrefix("error[not_ready]")
            }
            let waiting = try run(nodes, at: 1, "healthcheck")
            #expect(waiting.status == 1)
            #expect(waiting.messages.contains("store 1 reaches 1 of 3 voters"))
            #expect(waiting.messages.contains("start them with --join \(nodes.url(1));"))
        }
    }

    @Test func aRemovedStoreShowsWhatMembersSay() async throws {
        try await withThreeNodes { nodes in
            try await nodes.lead(1)
            let removed = try run(nodes, at: 2, "stores", "--remove", "3")
            #expect(removed.status == 0)
            #expect(removed.messages.hasPrefix("store 3 was removed; no further voter may fail"))
            try await nodes.wait("store 3 to know") {
                try object(run(nodes, at: 3, "stores", "--json"))["not_member"] != nil
            }
            let stores = try run(nodes, at: 3, "stores")
            #expect(stores.text.contains("1\t\(nodes.url(1))\tleader\tyes"), "\(stores.text)")
            #expect(!stores.text.contains("\n3\t"))
            #expect(stores.messages.hasPrefix("error[not_member]"), "\(stores.messages)")
            // After a restart the store remembers its removal.
            try nodes.signal(3, SIGTERM)
            for node in 1...2 { try nodes.signal(node, SIGKILL) }
            try nodes.start(3)
            #expect(try await nodes.put("k", "v", at: 3) == 503)
            let messages = try #require(nodes.programs[3]?.messages)
            #expect(messages.contains("\"code\":\"store_removed\""), "\(messages)")
            #expect(messages.contains("mv n3 n3.removed && martlet serve "), "\(messages)")
        }
    }

    /// The program `script` provides the terminal.
    @Test func aPersonIsAskedBeforeNoFailureIsLeft() async throws {
        try await withThreeNodes { nodes in
            try await nodes.lead(1)
            func remove(_ answer: String, _ flags: String = "") throws -> Program.Outcome {
                let command =
                    "\(Program.binary.path) stores --remove 3 \(flags) --url \(nodes.url(1))"
                var program = Tool.named("script", ["-qec", command, "/dev/null"]).in(nodes.folder)
                program.input = Data("\(answer)\n".utf8)
                return try program.run()
            }
            let refused = try remove("n")
            #expect(refused.status == 1)
            #expect(refused.text.contains("no further voter may fail"), "\(refused.text)")
            #expect(refused.text.contains("error[not_confirmed]: store 3 was not removed"))
            #expect(try await nodes.stores(1).count == 3)
            #expect(try remove("", "--yes").status == 0)
            #expect(try await nodes.stores(1).count == 2)
        }
    }
}
