// What the client of a transaction learns if it is repeated, too large, or has an unknown outcome.
import Foundation
import ProcessSupport
import Testing

/// Runs a node with failpoints in a temporary folder.
func withFailpointNode(_ body: (FaultyNode, URL) throws -> Void) throws {
    try withFolder { folder in
        let node = try FaultyNode(in: folder)
        defer { node.program.kill() }
        try body(node, folder)
    }
}

/// Saves a transaction that puts the keys `k/10000`, `k/10001` and so on.
/// - Returns: the arguments with which curl sends it.
func savePuts(_ count: Int, valueBytes: Int, in folder: URL) throws -> [String] {
    let value = String(repeating: "v", count: valueBytes)
    let puts = (0..<count).map { #"{"op":"put","key":"k/\#(10_000 + $0)","value":"\#(value)"}"# }
    let file = folder.appending(path: "puts.json")
    try Data(#"{"then":[\#(puts.joined(separator: ","))]}"#.utf8).write(to: file)
    return ["--json", "@\(file.path)"]
}

@Suite struct TransactionOutcomeTests {
    @Test func aRepeatedUndoKeepsLaterWrites() throws {
        try withFailpointNode { node, _ in
            let first = try node.ask("PUT", "/v1/kv/a", "-d", "right")
            let version = try #require(first?.member("version") as? String)
            try #require(try node.ask("PUT", "/v1/kv/a", "-d", "wrong")?.status == 200)
            let undo = [
                "--json", #"{"all":true,"version":"\#(version)"}"#, "-H", "Idempotency-Key: u",
            ]
            let undone = try node.ask("POST", "/v1/undo", undo)
            #expect(undone?.member("restored") as? Int == 1)
            try #require(try node.ask("PUT", "/v1/kv/a", "-d", "later")?.status == 200)
            #expect(try node.ask("POST", "/v1/undo", undo) == undone)
            #expect(try node.ask("GET", "/v1/kv/a")?.body == "later")
        }
    }

    @Test func aRepeatedChangeOfSettingsKeepsLaterChanges() throws {
        try withFailpointNode { node, _ in
            func change(_ seconds: Int, key: String) throws -> FaultyNode.Answer? {
                try node.ask(
                    "PATCH", "/v1/settings", "--json", #"{"history_seconds":\#(seconds)}"#, "-H",
                    "Idempotency-Key: \(key)")
            }
            let first = try change(60, key: "first")
            #expect(first?.member("history_seconds") as? Int == 60)
            #expect(try change(900, key: "first")?.code == "idempotency_key_reused")
            #expect(try change(900, key: "second")?.status == 200)
            #expect(try change(60, key: "first") == first)
            #expect(try node.ask("GET", "/v1/settings")?.member("history_seconds") as? Int == 900)
        }
    }

    @Test func anUnknownOutcomeNamesTheNextStep() throws {
        try withFailpointNode { node, _ in
            try node.set("shard.write", "3*return(outcome_unknown)")
            let plain = try #require(try node.ask("PUT", "/v1/kv/a", "-d", "1"))
            #expect(plain.code == "outcome_unknown" && plain.member("txn_id") == nil)
            #expect(plain.body.contains("had no Idempotency-Key. Read a key that it writes."))

            let put = ["-d", "1", "-H", "Idempotency-Key: p"]
            let id = try #require(try node.ask("PUT", "/v1/kv/a", put)?.member("txn_id") as? String)
            #expect(try node.ask("GET", "/v1/txns/\(id)")?.body.contains("Ask again.") == true)
            let known = try node.ask("GET", "/v1/txns/\(id)")
            #expect(known?.member("state") as? String == "not_committed")
            #expect(try node.ask("PUT", "/v1/kv/a", put)?.code == "txn_aborted")
        }
    }

    @Test(arguments: [(10_001, 1, 10_000), (16, 1 << 20, 16 << 20)])
    func aTransactionBeyondALimitIsRefused(count: Int, valueBytes: Int, limit: Int) throws {
        try withFailpointNode { node, folder in
            let tooMany = try savePuts(count, valueBytes: valueBytes, in: folder)
            let refused = try #require(try node.ask("POST", "/v1/txn", tooMany))
            #expect(refused.status == 413 && refused.member("limit") as? Int == limit)
            #expect(refused.body.contains("Nothing was written. Divide the"), "\(refused)")
            #expect(try node.ask("GET", "/v1/count")?.member("count") as? Int == 0)

            let most = try savePuts(count - 1, valueBytes: valueBytes, in: folder)
            #expect(try node.ask("POST", "/v1/txn", most)?.status == 200)
            #expect(try node.ask("GET", "/v1/count")?.member("count") as? Int == count - 1)
        }
    }
}
