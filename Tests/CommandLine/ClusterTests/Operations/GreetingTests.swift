// Reasons why stores refuse each other. Both processes log the same reason and count it.
import Base
import Foundation
import Glibc
import HTTP
import Peers
import ProcessSupport
import Replication
import Testing

@Suite(.serialized) struct GreetingTests {
    private func withNodes(
        _ count: Int, _ body: (ThreeNodes) async throws -> Void
    ) async throws {
        let folder = try makeFolder()
        defer { try? FileManager.default.removeItem(at: folder) }
        try await body(try await ThreeNodes(in: folder, started: count))
    }

    private static let heard = #"martlet_peer_connection_events_total{event="refused"}"#

    private func refused(_ reason: String, at node: Int, _ nodes: ThreeNodes) async throws -> Int {
        try await nodes.metric(
            "martlet_peer_refused_total{reason=\"\(reason)\"}", at: node) ?? 0
    }

    private func said(_ words: String, by program: RunningProgram?) -> Bool {
        program?.messages.contains(words) == true
    }

    private func serve(
        _ nodes: ThreeNodes, _ arguments: String..., preloading library: String? = nil
    ) throws -> RunningProgram {
        var program = Program(arguments: ["serve", "--cache-size", "16MiB"] + arguments)
            .in(nodes.folder)
        if let library { program = program.with("LD_PRELOAD", library) }
        let running = try program.start()
        _ = try running.ready()
        return running
    }

    // Store 2 of another cluster now listens at the address of store 2.
    @Test func aForeignCluster() async throws {
        try await withNodes(2) { nodes in
            try nodes.signal(2, SIGKILL)
            let first = try serve(nodes, "--data-dir", "b1", "--listen", "127.0.0.1:0")
            defer { first.kill() }
            let second = try serve(
                nodes, "--data-dir", "b2", "--listen", "127.0.0.1:\(nodes.port(2))",
                "--join", first.readyURL())
            defer { second.kill() }
            let words = "is not this one: this store belongs to cluster"
            try await nodes.wait("both to say so") {
                said(words, by: second) && said(words, by: nodes.programs[1])
            }
            #expect(try await nodes.metric(Self.heard, at: 1) ?? 0 > 0)
            let metrics = try await nodes.client(2).send(ClientRequest("GET", "/metrics")).text
            let counted = /martlet_peer_refused_total\{reason="wrong_cluster"\} [1-9]/
            #expect(metrics.contains(counted))
        }
    }

    // After a directory is copied, two nodes are store 2. Store 1 keeps the first one.
    @Test func twoOfOneNumber() async throws {
        try await withNodes(2) { nodes in
            try nodes.signal(2, SIGTERM)
            try FileManager.default.copyItem(
                at: nodes.folder.appending(path: "n2"), to: nodes.folder.appending(path: "copy"))
            try nodes.start(2)
            let opened = "\"event\":\"peer_connected\""
            try await nodes.wait("store 2 to connect") { said(opened, by: nodes.programs[2]) }
            let copy = try serve(
                nodes, "--data-dir", "copy", "--listen", "127.0.0.1:\(nodes.port(3))")
            defer { copy.kill() }
            let words = "A directory of store 2 is a copy"
            try await nodes.wait("both sides to say so") {
                let heard = said("it is a copy", by: copy)
                return heard && said(words, by: nodes.programs[1])
            }
            #expect(try await refused("store_conflict", at: 1, nodes) > 0)
            // A write needs both stores. History: the copy replaced store 2, which stayed excluded
            // after the copy had stopped.
            #expect(try await nodes.put("k", "v", at: 2) == 200)
            copy.kill()
            #expect(try await nodes.put("k", "w", at: 2) == 200)
        }
    }

    /// The other stores remember that a member had this address.
    @Test func theFirstNodeWithoutItsDirectory() async throws {
        try await withNodes(3) { nodes in
            #expect(try await nodes.put("k", "v", at: 2) == 200)
            try nodes.signal(1, SIGKILL)
            try FileManager.default.removeItem(at: nodes.folder.appending(path: "n1"))
            try nodes.start(1)
            let verbose = ClientRequest("GET", "/readyz?verbose=true")
            try await nodes.wait("an empty node not to be ready") {
                let answer = try await nodes.send(verbose, at: 1)
                return answer.status == 503 && answer.text.contains("join again (--join")
            }
            #expect(try await nodes.put("k", "w", at: 1) == 503)
            for node in 2...3 { try nodes.signal(node, SIGTERM) }
            try await nodes.wait("it to be ready, since no store calls any more") {
                try await nodes.send(verbose, at: 1).status == 200
            }
        }
    }

    /// Store 1 of a new cluster has the address of store 2. History: it accepted writes, because
    /// the other stores asked for a different store number.
    @Test func aNodeInAnotherFolder() async throws {
        try await withNodes(3) { nodes in
            try nodes.signal(2, SIGKILL)
            let lost = try serve(
                nodes, "--data-dir", "elsewhere", "--listen", "127.0.0.1:\(nodes.port(2))")
            defer { lost.kill() }
            try await nodes.wait("it to refuse writes") {
                try await nodes.put("k", "v", at: 2) == 503
            }
            let refused = try await nodes.send(ClientRequest("GET", "/v1/raw/kv/k"), at: 2)
            #expect(refused.text.contains("expects its store 2 at this address"), "\(refused.text)")
            #expect(said("\"event\":\"address_claimed\"", by: lost))
            // Runs the command that the error suggests for giving up store 2.
            let command = try #require(
                refused.text.firstMatch(of: /martlet (stores --remove 2 --url [^"]+)"/)?.1)
            let removal = try Program(arguments: command.split(separator: " ").map(String.init))
                .run()
            #expect(removal.status == 0, "\(removal.messages)")
            try await nodes.wait("it to serve, since it is not called any more") {
                try await nodes.put("k", "v", at: 2) == 200
            }
        }
    }

    /// History: the node did not start, and its error advised moving the data away.
    @Test func aMemberJoinsThroughANewCluster() async throws {
        try await withNodes(3) { nodes in
            try nodes.signal(2, SIGKILL)
            try FileManager.default.removeItem(at: nodes.folder.appending(path: "n2"))
            try nodes.start(2)
            try nodes.signal(1, SIGTERM)
            try nodes.start(1, joining: 2)
            #expect(said("\"event\":\"join_ignored\"", by: nodes.programs[1]))
            #expect(try await nodes.put("k", "v", at: 1) == 200)
        }
    }

    /// All nodes get new addresses at once, and each is given the address of a running one.
    @Test func allAddressesChange() async throws {
        try await withNodes(3) { nodes in
            #expect(try await nodes.put("k", "v", at: 1) == 200)
            for node in ThreeNodes.all { try nodes.signal(node, SIGTERM) }
            for node in ThreeNodes.all { try nodes.move(node) }
            for node in ThreeNodes.all { try nodes.start(node, joining: node == 1 ? nil : 1) }
            try await nodes.wait("all of them to write") {
                for node in ThreeNodes.all where try await nodes.put("k", "w", at: node) != 200 {
                    return false
                }
                return true
            }
        }
    }

    /// Sends the greeting of a store whose clock shows 1970.
    private func greet(
        _ nodes: ThreeNodes, version: UInt64 = 1, store: UInt32 = 7, milliseconds: UInt64 = 0
    ) async throws -> ClientResponse {
        let list = try await nodes.send(ClientRequest("GET", "/v1/stores"), at: 1)
        let cluster = try #require(
            list.text.firstMatch(of: /"cluster_id":"([0-9a-f]+)"/)?.1)
        var hello = PeerHello(
            cluster: String(cluster), store: StoreID(store), addressee: StoreID(1), incarnation: 9,
            address: "http://127.0.0.1:9", wall: WallTime(milliseconds: milliseconds),
            lane: .urgent, level: .current)
        hello.version = version
        let client = HTTPClient.patient(
            try Origin.parse(nodes.url(1)).origin, options: ClientOptions(version: .http2))
        // The exchange is not recorded, because openapi.yaml describes client requests only.
        return try await client.send(
            ClientRequest("POST", "/v1/peers/stream", body: .record(hello.encoded)))
    }

    // Different clocks make keys expire early or late, and only this warning shows it. A greeting
    // with an earlier time may just have been delayed.
    @Test func wallClocksThatDiffer() async throws {
        try await withNodes(1) { nodes in
            #expect(try await greet(nodes).status == 200)
            #expect(try await greet(nodes, store: 8, milliseconds: 1 << 43).status == 200)
            try await nodes.wait("it to say so") {
                said("\"event\":\"wall_clocks_differ\"", by: nodes.programs[1])
            }
            #expect(!said("\"ahead_ms\":\"-", by: nodes.programs[1]))
        }
    }

    @Test func withTokensOnlyThePeerSecretOpensAStream() async throws {
        try await withNodes(1) { nodes in
            let list = try await nodes.send(ClientRequest("GET", "/v1/stores"), at: 1)
            let cluster = try #require(list.text.firstMatch(of: /"cluster_id":"([0-9a-f]+)"/)?.1)
            let admin = ClientRequest(
                "PUT", "/v1/tokens/root",
                headers: [ClientHeader("content-type", "application/json")],
                body: Bytes(#"{"role":"admin"}"#.utf8))
            #expect(try await nodes.send(admin, at: 1).status == 201)
            let file = nodes.folder.appending(path: "n1/PEER_SECRET")
            let secret = String(try String(contentsOf: file, encoding: .utf8).dropLast())
            let client = HTTPClient.patient(
                try Origin.parse(nodes.url(1)).origin, options: ClientOptions(version: .http2))
            func greet(_ id: Substring, _ secret: String) async throws -> ClientResponse {
                var hello = PeerHello(
                    cluster: String(id), store: StoreID(7), addressee: StoreID(1), incarnation: 9,
                    address: "", wall: WallTime(milliseconds: 0), lane: .urgent, level: .current)
                hello.secret = secret
                return try await client.send(
                    ClientRequest("POST", "/v1/peers/stream", body: .record(hello.encoded)))
            }
            let guess = try await greet("guessed", "")
            #expect(guess.status == 403 && !guess.text.contains(cluster))
            #expect(try await greet(cluster, "").status == 403)
            #expect(try await greet(cluster, secret.dropLast() + "x").status == 403)
            #expect(try await greet(cluster, secret).status == 200)
        }
    }

    @Test func anotherVersion() async throws {
        try await withNodes(1) { nodes in
            let answer = try await greet(nodes, version: 2)
            #expect(answer.status == 409)
            #expect(answer.text.contains("\"code\":\"peer_version\""), "\(answer.text)")
            let words = "The peer uses protocol version 2, and this store supports version 1."
            #expect(answer.text.contains(words), "\(answer.text)")
            #expect(said(words, by: nodes.programs[1]))
            #expect(try await refused("peer_version", at: 1, nodes) == 1)
        }
    }

    // MARK: Clocks

    /// A library that makes the monotonic clocks run three times as fast.
    private static let fastClock = """
        #define _GNU_SOURCE
        #include <dlfcn.h>
        #include <time.h>

        int clock_gettime(clockid_t clock, struct timespec *time) {
            static int (*real)(clockid_t, struct timespec *);
            static long long start[16];
            if (!real) *(void **)&real = dlsym(RTLD_NEXT, "clock_gettime");
            int result = real(clock, time);
            if (result != 0 || (clock != CLOCK_MONOTONIC && clock != CLOCK_BOOTTIME)) return result;
            long long now = time->tv_sec * 1000000000LL + time->tv_nsec;
            if (!start[clock]) start[clock] = now;
            now = start[clock] + (now - start[clock]) * 3;
            time->tv_sec = now / 1000000000LL;
            time->tv_nsec = now % 1000000000LL;
            return 0;
        }
        """

    /// Compiles a library with the C compiler of the Swift toolchain.
    private func compile(_ source: String, _ library: String, in folder: URL) throws {
        let arguments = ["-shared", "-fPIC", "-o", library, source, "-ldl"]
        try Tool.succeed(Tool.named("clang", arguments).in(folder), within: .seconds(60))
    }

    // The clocks of one of two stores run three times as fast.
    @Test func clocksThatDiffer() async throws {
        try await withNodes(2) { nodes in
            try Data(Self.fastClock.utf8).write(to: nodes.folder.appending(path: "fast.c"))
            try compile("fast.c", "fast.so", in: nodes.folder)
            try nodes.signal(2, SIGTERM)
            let fast = try serve(
                nodes, "--data-dir", "n2", "--listen", "127.0.0.1:\(nodes.port(2))",
                preloading: nodes.folder.appending(path: "fast.so").path)
            defer { fast.kill() }
            let words = "The clock rates differ too much"
            try await nodes.wait("both to say so") {
                said(words, by: fast) && said(words, by: nodes.programs[1])
            }
            // The refusal also applies to the next connection.
            try await nodes.wait("it to be refused again") {
                let counted = try await refused("clocks_differ", at: 1, nodes)
                return try await counted + (nodes.metric(Self.heard, at: 1) ?? 0) > 2
            }
        }
    }
}
