// The locks of a running transaction, as an operator sees them through a leader and a follower.
import Foundation
import ProcessSupport
import Testing

@Suite struct LockDiagnosticsTests {
    private func list(_ node: FaultyNode, _ options: String...) throws -> Program.Outcome {
        try Program(arguments: ["txn", "list", "--url", node.url] + options).run()
    }

    private func withFollower(of leader: FaultyNode, _ body: (FaultyNode) throws -> Void) throws {
        try withFolder { folder in
            let follower = try FaultyNode(
                in: folder, port: freePort(), "--join", leader.url)
            defer { follower.program.kill() }
            let isServing = try poll(.seconds(30)) {
                try follower.ask("GET", "/v1/kv/k/10001")?.status == 200
            }
            try #require(isServing)
            try body(follower)
        }
    }

    @Test func locksAreShownWhileReadsWaitForThem() throws {
        try withFailpointNode { leader, folder in
            // The first write starts the searches for expiries and for garbage. Each has one read
            // at a time, so they stay in the first two pauses and take no step of the commit.
            try leader.set("read.begin", "2*pause->2*off->1*pause")
            try #require(try leader.ask("PUT", "/v1/kv/k/10001", "-d", "old")?.status == 200)
            try leader.waitForHit(of: "read.begin", after: 1)
            try withFollower(of: leader) { follower in
                // Three parts of two keys. Each prewrite runs on a reader thread; the last stops.
                let puts = try savePuts(6, valueBytes: 400_000, in: folder)
                let client = try follower.curl("POST", "/v1/txn?timeout_ms=300000", puts).start()
                defer { client.kill() }
                try leader.waitForHit(of: "read.begin", after: 2)
                let isLocked = try poll(.seconds(15)) {
                    try (leader.ask("GET", "/v1/locks")?.member("locks") as? [Any])?.count == 2
                }
                try #require(isLocked)
                let reader = try follower.curl("GET", "/v1/count?timeout_ms=300000").start()
                defer { reader.kill() }
                let isWaiting = try poll(.seconds(15)) {
                    let metrics = try leader.ask("GET", "/metrics")?.body
                    return metrics?.contains(/lock_waits_total [1-9]/) == true
                }
                try #require(isWaiting)
                for node in [leader, follower] { try checkLocks(at: node) }
                #expect(reader.isRunning)

                try leader.clear()
                #expect(client.wait(.seconds(20))?.text.hasPrefix(#"{"succeeded":true"#) == true)
                // The count began before the commit, and sees none of its keys.
                #expect(reader.wait(.seconds(20))?.text.hasPrefix(#"{"count":1,"#) == true)
                let isFree = try poll(.seconds(20)) {
                    try list(follower, "-o", "table").messages == "no transaction holds locks\n"
                }
                #expect(isFree)
                let key = try follower.ask("GET", "/v1/debug/versions?key=k/10001")
                #expect(sizes(in: key) == [400_000, 3])
                #expect(key?.member("pending_write") as? Bool == false)
            }
        }
    }

    private func sizes(in answer: FaultyNode.Answer?) -> [Int]? {
        (answer?.member("versions") as? [[String: Any]])?.compactMap { $0["value_bytes"] as? Int }
    }

    private func checkLocks(at node: FaultyNode) throws {
        #expect(try node.ask("GET", "/v1/kv/k/10001?timeout_ms=100")?.code == "deadline_exceeded")
        let key = try node.ask("GET", "/v1/debug/versions?key=k/10001")
        #expect(sizes(in: key) == [3] && key?.member("pending_write") as? Bool == true)
        let locks = try #require(key?.member("locks") as? [[String: Any]])
        #expect(locks.map { $0["first_key"] as? String } == ["k/10000"])
        let free = try node.ask("GET", "/v1/debug/versions?key=other")
        #expect((free?.member("locks") as? [Any])?.isEmpty == true)

        let start = try #require(locks.first?["start_version"] as? String)
        let all = try list(node)
        #expect(all.text.replacing(/\t\d\d?s\t/, with: " ") == "\(start) 2\t4\t0\t4\tk/10000\n")
        #expect(all.status == 0 && all.messages.isEmpty)
        let oldest = try list(node, "--limit", "1", "--base64")
        #expect(oldest.text.hasSuffix("\t1\t2\t0\t2\tay8xMDAwMA==\n"))
        #expect(oldest.messages.hasPrefix("warning[list_truncated]"))
    }

    @Test func anEmptyListPrintsNoRow() throws {
        try withFailpointNode { node, _ in
            let rows = try list(node)
            #expect(rows.status == 0 && rows.text.isEmpty && rows.messages.isEmpty)
            #expect(
                try list(node, "--json").text
                    == #"{"locks":[],"open_transactions":[],"truncated":false}"# + "\n")
            #expect(try list(node, "--limit", "501").status == 64)
        }
    }

    @Test func theManualShowsWhatHappens() throws {
        let steps = ReadmeTests.steps(in: try ReadmeTests.text("docs/applications/transactions.md"))
        #expect(steps.count == 2)
        try RecordedNode.run { node in try ReadmeTests.follow(steps, node) }
    }
}
