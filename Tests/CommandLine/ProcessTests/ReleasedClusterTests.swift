// The data directories that three nodes of the first release with regions have left: every later
// build serves them.
//
// They have 13 regions, two of which the third node got by snapshot. All nodes were killed, so a
// part of the data is only in the logs. Four transactions (`half/`) and two range deletes (`gone/`,
// `stays/`) were stopped half way, and each has only one correct outcome.
//
// The data ages. Old versions have to be exact for the 30 days of their history, and a repeated
// request has to get its first answer for a day. Later the cleanup may have removed them.
import Foundation
import ProcessSupport
import Testing

@Suite struct ReleasedClusterTests {
    private typealias Entry = ReleasedHistory.Entry

    private static let folder = Tool.root.appending(path: "Tests/CommandLine/ProcessTests/Released")
    /// Seconds before the end of a period in which it may have ended during the test.
    private static let margin: TimeInterval = 3_600

    @Test func aLaterProgramServesTheData() throws {
        var history = try ReleasedHistory(Self.folder.appending(path: "three.ndjson"))
        try #require(try history.entries().count > 200)
        // The nodes call their former addresses until they have learnt the new ones.
        let former = try (1...3).map { try Self.reserve("127.0.78.\($0)", port: 17_171) }
        defer { for socket in former { close(socket) } }
        try withFolder { folder in
            let archive = Self.folder.appending(path: "three.tar.gz").path
            try Tool.shell("tar --no-same-owner -xzf '\(archive)'", in: folder)
            for isFirst in [true, false] {
                let cluster = try ReleasedCluster(in: folder)
                try cluster.wait("all locks to end") {
                    try cluster.list("locks", of: "/v1/locks?limit=100").isEmpty
                }
                try checkBorders(history, cluster)
                try checkOldVersions(history, cluster)
                if isFirst { try repeatRequests(history, cluster) }
                // A store shows its own versioned keys only while it leads.
                for node in isFirst ? [0, 1, 2] : [2] {
                    try cluster.moveLeaders(to: node)
                    try checkEntries(history, cluster, at: node)
                }
                if isFirst { try writeOverFormerLocks(&history, cluster) }
                cluster.stop()
            }
        }
    }

    private func checkBorders(_ history: ReleasedHistory, _ cluster: ReleasedCluster) throws {
        let starts = try cluster.regions(at: 2).map {
            ($0["start_space"] as? String, ReleasedHistory.bytes("start", in: $0))
        }
        for border in history.facts("border") {
            let wanted = (border["space"] as? String, ReleasedHistory.bytes("key", in: border))
            #expect(starts.contains { $0 == wanted }, "\("\(border)".prefix(100))")
        }
    }

    private func checkEntries(
        _ history: ReleasedHistory, _ cluster: ReleasedCluster, at node: Int
    ) throws {
        let versioned = try cluster.list("entries", of: "/v1/scan?limit=100", at: node)
        try expect(versioned, are: history.entries(), "versioned keys of node \(node)")
        let raw = try cluster.list("entries", of: "/v1/raw/scan?limit=20", at: node)
        // Scans do not show etags.
        let written = try history.facts("raw").map { try Entry($0.filter { $0.key != "etag" }) }
        try expect(raw, are: written, "raw keys of node \(node)")
    }

    private func checkOldVersions(_ history: ReleasedHistory, _ cluster: ReleasedCluster) throws {
        let settings = try #require(history.facts("settings").first)
        let seconds = try #require(settings["history_seconds"] as? Int)
        let oldest = try #require((settings["kept"] as? String).flatMap { UInt64($0) })
        #expect(try cluster.ask("GET", "/v1/settings").body["history_seconds"] as? Int == seconds)
        for moment in history.facts("moment") {
            let version = try #require((moment["version"] as? String).flatMap { UInt64($0) })
            let reply = try cluster.ask("GET", "/v1/scan?limit=10000&at=\(version)")
            if reply.status == 410 {
                let end = ReleasedHistory.time(of: version) + TimeInterval(seconds)
                #expect(version < oldest || end < .now + Self.margin, "\(version) is removed")
                continue
            }
            let found = try cluster.list("entries", of: "/v1/scan?limit=10000&at=\(version)")
            try expect(found, are: history.entries(at: version), "version \(version)")
        }
    }

    /// A request that is carried out again fails its condition, and so changes nothing.
    private func repeatRequests(_ history: ReleasedHistory, _ cluster: ReleasedCluster) throws {
        for request in history.facts("request") {
            let name = try #require(request["name"] as? String)
            let reply = try cluster.ask(
                try #require(request["method"] as? String),
                try #require(request["path"] as? String), request["body"], name: name)
            let sent = Date(timeIntervalSince1970: Double(try #require(request["time"] as? Int)))
            guard sent + 86_400 > .now + Self.margin else { continue }
            let first = try #require(request["answer"] as? [String: Any])
            #expect(reply.status == request["status"] as? Int, "\(name.suffix(20))")
            for member in ["version", "code"] {
                #expect(reply.body[member] as? String == first[member] as? String)
            }
        }
    }

    /// The transaction that never got an answer was rolled back, so its repetition takes effect.
    private func writeOverFormerLocks(
        _ history: inout ReleasedHistory, _ cluster: ReleasedCluster
    ) throws {
        let unanswered = try #require(history.facts("unanswered").first)
        let puts = ["half/a/async", "half/n/committed", "half/u/partly", "new"].map {
            ["op": "put", "key": $0, "value": "later"]
        }
        let requests: [(String?, [String: Any])] = [
            (unanswered["name"] as? String, try #require(unanswered["body"] as? [String: Any])),
            ("later", ["then": puts]),
        ]
        for (name, body) in requests {
            let reply = try cluster.ask("POST", "/v1/txn", body, name: name)
            try #require(reply.body["succeeded"] as? Bool == true, "\(reply.body)")
            try history.add(
                try #require(body["then"] as? [[String: Any]]),
                at: try #require(reply.body["version"] as? String))
        }
    }

    private func expect(_ found: [[String: Any]], are expected: [Entry], _ what: String) throws {
        let found = try found.map(Entry.init)
        let wrong = Set(found).symmetricDifference(expected).map { entry in
            "\(String(decoding: entry.key.prefix(40), as: UTF8.self)) at \(entry.version ?? 0)"
        }
        let isEqual = found == expected
        #expect(isEqual, "\(what): \(wrong.sorted().prefix(10))")
    }

    /// Binds a socket without listening, so that no other program receives the calls to it.
    private static func reserve(_ host: String, port: UInt16) throws -> Int32 {
        let held = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        var isShared: Int32 = 1
        setsockopt(held, SOL_SOCKET, SO_REUSEADDR, &isShared, 4)
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = port.bigEndian
        address.sin_addr.s_addr = inet_addr(host)
        let result = withUnsafeBytes(of: &address) { bytes in
            bind(held, bytes.baseAddress?.assumingMemoryBound(to: sockaddr.self), 16)
        }
        try #require(result == 0, "\(host):\(port) is in use; end the program that listens there")
        return held
    }
}

/// The three nodes on new ports, and a client that repeats requests while leaders change.
private final class ReleasedCluster {
    private var nodes: [(program: RunningProgram, url: String)] = []

    init(in folder: URL) throws {
        for name in ["n1", "n2", "n3"] {
            let serve = Program(
                "serve", "--data-dir", name, "--listen", "127.0.0.1:0", "--cache-size", "16MiB")
            let joining = nodes.first.map { ["--join", $0.url] } ?? []
            let program = try serve.with(joining).in(folder).start()
            nodes.append((program, ""))
            nodes[nodes.count - 1].url = try program.readyURL()
        }
    }

    deinit { for node in nodes { node.program.kill() } }

    func stop() {
        for node in nodes { node.program.send(SIGTERM) }
        for (program, _) in nodes {
            #expect(program.wait(.seconds(60))?.status == 0, "\(program.messages.suffix(2000))")
        }
    }

    func wait(_ what: String, _ condition: () throws -> Bool) throws {
        let isMet = try poll(.seconds(90), condition)
        try #require(isMet, "waited for \(what): \(nodes.map { $0.program.messages.suffix(800) })")
    }

    /// - Parameters:
    ///   - body: JSON as bytes or as an object.
    ///   - name: the `Idempotency-Key`.
    func ask(
        _ method: String, _ target: String, _ body: Any? = nil, name: String? = nil,
        at node: Int = 0
    ) throws -> (status: Int, body: [String: Any]) {
        var curl = try Tool.system("curl", package: "curl", "-sS", "-X", method)
            .with([nodes[node].url + target, "-w", "%{http_code}"])
        if let name { curl = curl.with(["-H", "Idempotency-Key: \(name)"]) }
        if let body {
            curl = curl.with(["--json", "@-"])
                .reading(try body as? Data ?? JSONSerialization.data(withJSONObject: body))
        }
        var reply: (status: Int, body: [String: Any]) = (0, [:])
        try wait("an answer to \(method) \(target.prefix(100))") {
            let outcome = try curl.run(within: .seconds(60))
            try #require(outcome.status == 0, "\(outcome.messages)")
            let object = try JSONSerialization.jsonObject(with: Data(outcome.output.dropLast(3)))
            reply.body = try #require(object as? [String: Any])
            reply.status = Int(String(decoding: outcome.output.suffix(3), as: UTF8.self)) ?? 0
            return ![503, 504].contains(reply.status)
                && reply.body["retry"] as? String != "same_request"
        }
        return reply
    }

    /// The elements of all pages.
    func list(_ member: String, of target: String, at node: Int = 0) throws -> [[String: Any]] {
        var elements: [[String: Any]] = []
        var cursor = ""
        try wait("the last page of \(target)") {
            let page = try ask("GET", target + cursor, at: node).body
            elements += try #require(page[member] as? [[String: Any]], "\(page)")
            guard let next = page["next_cursor"] as? String else { return true }
            cursor = "&cursor=\(next)"
            return false
        }
        return elements
    }

    func regions(at node: Int) throws -> [[String: Any]] {
        try list("regions", of: "/v1/regions?limit=100", at: node)
    }

    /// Hands each region to the node once. The balancing may move it on later.
    func moveLeaders(to node: Int) throws {
        let stores = try nodes.indices.map { index in
            try #require(try ask("GET", "/v1/status", at: index).body["store_id"] as? String)
        }
        var moved: Set<String> = []
        try wait("node \(node) to lead") {
            let regions = try regions(at: node)
            for region in regions {
                let id = try #require(region["region_id"] as? String)
                let leader = stores.firstIndex { $0 == region["leader_store_id"] as? String }
                if leader == node { moved.insert(id) }
                guard let leader, !moved.contains(id) else { continue }
                _ = try ask(
                    "POST", "/v1/regions/\(id)/transfer-leader", ["store_id": stores[node]],
                    at: leader)
            }
            return moved.count == regions.count
        }
    }
}
