// The guarantees of three nodes: every node answers, one may be killed, and all may restart.
import Base
import Foundation
import Glibc
import HTTP
import ProcessSupport
import Testing

@Suite(.serialized) struct ClusterTests {
    /// Repeats a write until it succeeds. Every other response must allow a retry.
    private func put(
        _ key: String, _ value: String, at node: Int, _ nodes: ThreeNodes
    ) async throws {
        try await nodes.wait("\(key) to be written at \(node)") {
            let status = try await nodes.put(key, value, at: node)
            #expect([200, 503, 504].contains(status))
            return status == 200
        }
    }

    private func everyoneSaysWhoServes(_ nodes: ThreeNodes) async throws {
        struct Status: Decodable {
            var store: String

            enum CodingKeys: String, CodingKey { case store = "store_id" }
        }
        let leader = try await nodes.leader()
        for node in ThreeNodes.all {
            let get = try await nodes.send(ClientRequest("GET", "/v1/raw/kv/k1"), at: node)
            #expect(get["martlet-served-by"] == "store=\(leader) role=leader")
            let about = try await nodes.send(ClientRequest("GET", "/v1/status"), at: node)
            #expect(about["martlet-served-by"] == nil)
            let status = try JSONDecoder().decode(Status.self, from: Data(about.body))
            #expect(status.store == "\(node)")
        }
    }

    @Test func anyNodeAnswersAndAnyMayBeKilled() async throws {
        try await withThreeNodes { nodes in
            for node in ThreeNodes.all {
                #expect(try await nodes.put("k\(node)", "v\(node)", at: node) == 200)
                for other in ThreeNodes.all {
                    #expect(try await nodes.get("k\(node)", at: other) == "v\(node)")
                }
            }
            try await everyoneSaysWhoServes(nodes)
            let large = String(repeating: "x", count: 1 << 20)
            #expect(try await nodes.put("large", large, at: 3) == 200)
            for node in ThreeNodes.all { #expect(try await nodes.get("large", at: node) == large) }

            let leader = try await nodes.leader()
            func changes(_ node: Int) -> Int {
                let messages = nodes.programs[node]?.messages ?? ""
                return messages.matches(of: /"event":"leader_changed"/).count
            }
            let noted = Dictionary(uniqueKeysWithValues: ThreeNodes.all.map { ($0, changes($0)) })
            try nodes.signal(leader, SIGKILL)
            for node in ThreeNodes.all where node != leader {
                try await put("after\(node)", "x", at: node, nodes)
                #expect(try await nodes.get("k1", at: node) == "v1")
            }
            try await nodes.wait("the others to say who leads now") {
                ThreeNodes.all.allSatisfy { $0 == leader || changes($0) > noted[$0] ?? 0 }
            }
            try nodes.start(leader)
            try await nodes.wait("the killed one to answer") {
                try await nodes.get("k1", at: leader) == "v1"
            }
            for node in ThreeNodes.all where node != leader {
                #expect(try await nodes.get("after\(node)", at: leader) == "x")
            }
        }
    }

    // A node without a majority cannot serve, and has to log the reason.
    @Test func theLastOfThreeLogsThatThereIsNoLeader() async throws {
        try await withThreeNodes { nodes in
            for node in [1, 2] { try nodes.signal(node, SIGKILL) }
            try await nodes.wait("the last one to say so") {
                nodes.programs[3]?.messages.contains("\"event\":\"leader_unknown\"") == true
            }
            let put = try await nodes.send(ClientRequest("PUT", "/v1/raw/kv/a", body: [1]), at: 3)
            #expect(put.status == 503 && put.text.contains("more than half"), "\(put.text)")
        }
    }

    // The table of stores is only in the logs, and cannot be applied before an election.
    @Test func allAreKilledAndStartAgain() async throws {
        try await withThreeNodes { nodes in
            for number in 0..<20 {
                #expect(try await nodes.put("n\(number)", "\(number)", at: 1 + number % 3) == 200)
            }
            for node in ThreeNodes.all { try nodes.signal(node, SIGKILL) }
            for node in ThreeNodes.all { try nodes.start(node, joining: node == 1 ? nil : 1) }
            _ = try await nodes.leader()
            for number in 0..<20 {
                let node = 1 + (number + 1) % 3
                try await nodes.wait("n\(number) to be read at \(node)") {
                    try await nodes.get("n\(number)", at: node) == "\(number)"
                }
            }
            #expect(try await nodes.metric("martlet_peer_connections", at: 1) == 2)
            #expect(try await nodes.metric("martlet_peer_streams", at: 1) == 4)
        }
    }

    // A paused leader keeps its connections open. The new leader has to answer instead.
    @Test func theLeaderIsPaused() async throws {
        try await withThreeNodes { nodes in
            let leader = try await nodes.leader()
            try await put("a", "1", at: leader, nodes)
            #expect(try await nodes.get("a", at: leader) == "1")
            try nodes.signal(leader, SIGSTOP)
            let other = try #require(ThreeNodes.all.first { $0 != leader })
            try await put("a", "2", at: other, nodes)
            try nodes.signal(leader, SIGCONT)
            // The former leader must not answer from the state before its pause.
            try await nodes.wait("the paused one to read what it missed") {
                let get = ClientRequest("GET", "/v1/raw/kv/a")
                let answer = try await nodes.send(get, at: leader)
                let isNew = answer.status == 200 && answer.text == "2"
                try #require(isNew || [503, 504].contains(answer.status), "\(answer.text)")
                return isNew
            }
        }
    }

    // The leader transfers its role before it stops, so the next write waits for no election.
    @Test func aLeaderThatEndsHandsOver() async throws {
        try await withThreeNodes { nodes in
            let leader = try await nodes.leader()
            let other = try #require(ThreeNodes.all.first { $0 != leader })
            try nodes.signal(leader, SIGTERM)
            #expect(try await nodes.put("k", "v", at: other) == 200)
            let regions = try await nodes.send(ClientRequest("GET", "/v1/regions/1"), at: other)
            #expect(!regions.text.contains("\"leader_store_id\":\"\(leader)\""))
            try nodes.start(leader)
            #expect(try await nodes.get("k", at: leader) == "v")
        }
    }

    @Test func theLeadIsHandedOverOnRequest() async throws {
        try await withThreeNodes { nodes in
            for target in [3, 1, 2] where try await nodes.leader() != target {
                let leader = try await nodes.leader()
                try await nodes.lead(target)
                #expect(try await nodes.put("k\(target)", "v", at: leader) == 200)
            }
            let leader = try await nodes.leader()
            let drain = ClientRequest("POST", "/v1/stores/\(leader)/drain")
            let other = try #require(ThreeNodes.all.first { $0 != leader })
            #expect(try await nodes.send(drain, at: other).status == 409)
            #expect(try await nodes.send(drain, at: leader).status == 200)
            #expect(try await nodes.send(drain, at: leader).status == 200, "it is done already")
            try await nodes.wait("another to lead") { try await nodes.leader() != leader }
            #expect(try await nodes.put("k", "v", at: leader) == 200)
            let list = try await nodes.send(ClientRequest("GET", "/v1/stores"), at: leader)
            #expect(list.text.contains("\"draining\":true"), "\(list.text)")
        }
    }

    @Test func aStoreIsRemovedForGood() async throws {
        try await withThreeNodes { nodes in
            #expect(try await nodes.put("k", "v", at: 2) == 200)
            let leader = try await nodes.leader()
            let gone = try #require(ThreeNodes.all.first { $0 != leader })
            try nodes.signal(gone, SIGKILL)
            let request = ClientRequest("DELETE", "/v1/stores/\(gone)")
            #expect(try await nodes.send(request, at: leader).status == 200)
            #expect(try await nodes.send(request, at: leader).status == 404)
            let own = ClientRequest("DELETE", "/v1/stores/\(leader)")
            let refusal = try await nodes.send(own, at: leader)
            #expect(refusal.status == 409)
            #expect(refusal.text.contains("martlet transfer-leader"), "\(refusal.text)")
            let absent = ClientRequest("POST", "/v1/stores/99/drain")
            #expect(try await nodes.send(absent, at: leader).status == 404)
            #expect(try await nodes.stores(leader).count == 2)
            try await put("k", "w", at: leader, nodes)
            // The removed store restarts with its directory and learns that it is no member.
            try nodes.start(gone)
            let readiness = ClientRequest("GET", "/readyz?verbose=true")
            try await nodes.wait("the removed one to say so") {
                let answer = try await nodes.send(readiness, at: gone)
                return answer.status == 503 && answer.text.contains("join again (--join)")
            }
        }
    }

    // A load balancer must stop using the store, and its clients must not wait long.
    @Test func aStoreThatIsRemovedWhileItRunsSaysSo() async throws {
        try await withThreeNodes { nodes in
            #expect(try await nodes.put("k", "v", at: 1) == 200)
            let leader = try await nodes.leader()
            let gone = try #require(ThreeNodes.all.first { $0 != leader })
            let request = ClientRequest("DELETE", "/v1/stores/\(gone)")
            #expect(try await nodes.send(request, at: leader).status == 200)
            let readiness = ClientRequest("GET", "/readyz?verbose=true")
            try await nodes.wait("the removed one to say so") {
                let answer = try await nodes.send(readiness, at: gone)
                return answer.status == 503 && answer.text.contains("join again (--join)")
            }
            try await put("k", "w", at: leader, nodes)
            // History: a removed store was recovered, and accepted writes beside the cluster.
            try nodes.signal(gone, SIGTERM)
            let others = ThreeNodes.all.filter { $0 != gone }.map(String.init)
            let refusal = try Program(
                "recover", "--data-dir", "n\(gone)", "--lost", others.joined(separator: ",")
            ).in(nodes.folder).run()
            #expect(refusal.status == 78)
            #expect(refusal.messages.contains("error[store_removed]"), "\(refusal.messages)")
            let doctor = try Program("doctor", "--data-dir", "n\(gone)", "--listen", "127.0.0.1:0")
                .in(nodes.folder).run()
            #expect(doctor.text.contains("[store_removed]"), "\(doctor.text)")
        }
    }

    /// History: the response advised a retry, so the client repeated the request forever.
    @Test func aFollowerRefersChangesToTheLeader() async throws {
        try await withThreeNodes { nodes in
            let leader = try await nodes.leader()
            let follower = try #require(ThreeNodes.all.first { $0 != leader })
            try await nodes.wait("the follower to know who leads") {
                try await nodes.stores(follower).contains { $0.role == "leader" }
            }
            func post(_ path: String, _ body: String) -> ClientRequest {
                ClientRequest(
                    "POST", path, headers: [ClientHeader("content-type", "application/json")],
                    body: Bytes(body.utf8))
            }
            for request in [
                ClientRequest("DELETE", "/v1/stores/\(leader)"),
                post("/v1/stores", #"{"address":"http://127.0.0.1:9"}"#),
                post("/v1/regions/1/transfer-leader", #"{"store_id":"\#(follower)"}"#),
            ] {
                let refusal = try await nodes.send(request, at: follower)
                #expect(refusal.status == 409 && refusal["retry-after"] == nil)
                #expect(refusal.text.contains(#""code":"not_leader""#), "\(refusal.text)")
                let place = "\"leader\":\"\(nodes.url(leader))\""
                #expect(refusal.text.contains(place), "\(refusal.text)")
            }
        }
    }

    /// A request to join from an address at which no node listens.
    private func joining(_ port: Int) -> ClientRequest {
        ClientRequest(
            "POST", "/v1/stores", headers: [ClientHeader("content-type", "application/json")],
            body: Bytes("{\"address\":\"http://127.0.0.1:\(port)\"}".utf8))
    }

    // A store that asks to join and never connects does not vote, and their number is limited.
    @Test func storesThatNeverCome() async throws {
        try await withThreeNodes { nodes in
            let leader = try await nodes.leader()
            for port in 8...9 {
                #expect(try await nodes.send(joining(port), at: leader).status == 200)
            }
            let refusal = try await nodes.send(joining(10), at: leader)
            #expect(refusal.status == 409)
            #expect(refusal.text.contains("DELETE /v1/stores/4"), "\(refusal.text)")
            try await put("k", "v", at: leader, nodes)
            let remove = ClientRequest("DELETE", "/v1/stores/4")
            #expect(try await nodes.send(remove, at: leader).status == 200)
            #expect(try await nodes.send(joining(10), at: leader).status == 200)
            let others = try await nodes.stores(leader).filter { $0.role == "learner" }
            #expect(others.map(\.store).sorted() == ["5", "6"])
        }
    }

    // The cluster accepted the store, which crashed before it recorded its identity.
    @Test func aJoinerThatDiedIsTheSameStoreAgain() async throws {
        let folder = try makeFolder()
        defer { try? FileManager.default.removeItem(at: folder) }
        let nodes = try await ThreeNodes(in: folder, started: 1)
        for _ in 0..<4 {
            try nodes.start(2, joining: 1, dying: "start.identity")
            #expect(try nodes.awaitEnd(2).status != 0)
        }
        #expect(try await nodes.stores(1).map(\.store) == ["1", "2"])
        try nodes.start(2, joining: 1)
        try await nodes.votes(2, asking: 1)
        #expect(try await nodes.stores(1).map(\.store) == ["1", "2"])
    }

    // The conflict is reported immediately with the next step, because a retry cannot help.
    @Test func aJoinerHearsWhoIsInTheWay() async throws {
        let folder = try makeFolder()
        defer { try? FileManager.default.removeItem(at: folder) }
        let nodes = try await ThreeNodes(in: folder, started: 1)
        for port in 8...9 {
            #expect(try await nodes.send(joining(port), at: 1).status == 200)
        }
        let outcome = try Program(
            "serve", "--data-dir", "n4", "--listen", "127.0.0.1:1", "--join", nodes.url(1)
        ).in(folder).run()
        #expect(outcome.status == 69, "\(outcome.messages)")
        let advice = "martlet stores --remove 2 --url \(nodes.url(1))"
        #expect(outcome.messages.contains(advice), "\(outcome.messages)")
        #expect(!outcome.messages.contains("join_waits"), "\(outcome.messages)")
    }

    @Test func aStoreOfAnotherClusterIsRefused() async throws {
        try await withThreeNodes { nodes in
            let port = ["serve", "--data-dir", "other", "--listen", "127.0.0.1:0"]
            let other = try Program(arguments: port).in(nodes.folder).start()
            _ = try other.ready()
            other.kill()
            let outcome = try Program(arguments: port + ["--join", nodes.url(1)])
                .in(nodes.folder).run()
            #expect(outcome.status == 78)
            #expect(outcome.messages.contains("wrong_cluster"), "\(outcome.messages)")
        }
    }

    // History: entries that were read from the log arrived out of order, or after newer ones from
    // the leader's memory. Each time, all following entries were sent again.
    @Test func missingEntriesAreSentOnce() async throws {
        try await withThreeNodes { nodes in
            let leader = try await nodes.leader()
            let away = try #require(ThreeNodes.all.first { $0 != leader })
            try nodes.signal(away, SIGKILL)
            let (count, value) = (50, Bytes(repeating: 0x78, count: 1 << 20))
            for number in 0..<count {
                let put = ClientRequest("PUT", "/v1/raw/kv/\(number)", body: value)
                try #require(try await nodes.send(put, at: leader).status == 200)
            }
            let sent = #"martlet_peer_transferred_bytes_total{direction="sent"}"#
            let before = try #require(try await nodes.metric(sent, at: leader))
            try nodes.start(away)
            try await nodes.wait("store \(away) to have everything") {
                try await nodes.send(ClientRequest("GET", "/readyz"), at: away).status == 200
            }
            let bytes = try #require(try await nodes.metric(sent, at: leader)) - before
            #expect(bytes < count * value.count * 5 / 4, "\(bytes)")
        }
    }
}
