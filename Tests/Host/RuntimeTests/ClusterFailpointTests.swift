// Failpoints between the nodes of a cluster: what a client is told when a request does not get
// through to the leader, and what is left of a change of the members that was broken off.
//
// Deaths at these points are in `ClusterTests` and in the simulator.
import Failpoints
import HTTP
import Testing

@Suite(.serialized) struct ClusterFailpointTests {
    private func other(than leader: Int, _ cluster: LocalCluster) throws -> Int {
        try #require(cluster.nodes.first { $0 != leader })
    }

    private func has(_ code: String, _ answer: ClientResponse) -> Bool {
        answer.text.contains(#""code":"\#(code)""#)
    }

    // MARK: Requests

    /// A request that was never sent may be repeated. One that may have arrived has an unknown
    /// outcome.
    @Test func aRequestThatDoesNotGetThrough() async throws {
        try await LocalCluster.with(2) { cluster in
            let leader = try await cluster.leader()
            let asked = try other(than: leader, cluster)
            try cluster.set("forward.send=1*return(no_leader)", at: asked)
            #expect(try await cluster.put("k", "1", at: asked).status == 200)
            #expect(cluster.hits(.forwardSend, at: asked) == 1)
            try cluster.set("forward.send=1*return(overloaded)", at: asked)
            let refused = try await cluster.put("k", "2", at: asked)
            #expect(refused.status == 429 && refused.text.contains(#""retry":"same_request""#))
            #expect(try await cluster.get("k", at: leader) == "1")

            for (point, node, value) in [
                (Failpoint.forwardArrived, leader, "1"), (.forwardReply, leader, "3"),
                (.forwardAnswered, asked, "3"),
            ] {
                try cluster.set("\(point.name)=1*return", at: node)
                let write = try await cluster.put("k", "3", timeout: "0.3", at: asked)
                #expect(write.status == 504 && has("outcome_unknown", write), "\(write.text)")
                #expect(cluster.hits(point, at: node) == 1)
                #expect(try await cluster.get("k", at: asked) == value, "\(point)")
                try cluster.set("\(point.name)=1*return", at: node)
                let path = "/v1/raw/kv/k"
                let read = try await cluster.send("GET", path, nil, "0.3", at: asked)
                #expect(read.status == 504 && has("deadline_exceeded", read), "\(read.text)")
                #expect(try await cluster.put("k", "3", at: asked).status == 200)
            }
        }
    }

    /// History: the points before a shard were passed by whatever came from other nodes.
    @Test func aShardRefusesRequestsOfOtherNodes() async throws {
        try await LocalCluster.with(2) { cluster in
            let leader = try await cluster.leader()
            let asked = try other(than: leader, cluster)
            try cluster.set("shard.write=return(disk_full);shard.read=return", at: leader)
            let write = try await cluster.put("k", "v", at: asked)
            #expect(write.status == 507 && has("disk_full", write), "\(write.text)")
            #expect(try await cluster.send("GET", "/v1/raw/kv/k", at: asked).status == 500)
            try cluster.set("", at: leader)
            #expect(try await cluster.send("GET", "/v1/raw/kv/k", at: asked).status == 404)
            #expect(try await cluster.put("k", "v", at: asked).status == 200)
        }
    }

    // MARK: Connections

    @Test func callsAndMessagesThatAreLostAreRepeated() async throws {
        try await LocalCluster.with(1) { cluster in
            try cluster.set("peer.accept=3*return;peer.connect=2*return", at: 1)
            try await cluster.start(2, failpoints: "peer.accept=2*return;peer.connect=3*return")
            try await cluster.wait("store 2 to vote") { try await cluster.voters().count == 2 }
            for node in 1...2 {
                let calls = [Failpoint.peerAccept, .peerConnect]
                #expect(calls.reduce(0) { $0 + cluster.hits($1, at: node) } == 5)
                try cluster.set("peer.send=4*return;peer.receive=1*off->4*return", at: node)
            }
            for number in 0..<20 {
                let answer = try await cluster.put("\(number)", "v", at: 1 + number % 2)
                #expect(answer.status == 200, "\(answer.text)")
            }
            for node in 1...2 {
                #expect(cluster.hits(.peerSend, at: node) == 4)
                #expect(cluster.hits(.peerReceive, at: node) == 4)
                for number in 0..<20 {
                    #expect(try await cluster.get("\(number)", at: node) == "v")
                }
            }
        }
    }

    // MARK: The lead

    @Test func aSuccessorThatDoesNotHearOfIt() async throws {
        try await LocalCluster.with(3) { cluster in
            let first = try await cluster.leader()
            let next = try other(than: first, cluster)
            let path = "/v1/regions/1/transfer-leader"
            let body = #"{"store_id":"\#(next)"}"#
            // If every offer is lost, the leader stays and accepts writes.
            try cluster.set("lead.offer=return", at: first)
            let late = try await cluster.send("POST", path, body, at: first)
            #expect(late.status == 504 && has("deadline_exceeded", late), "\(late.text)")
            #expect(late.text.contains(#""retry":"same_request""#))
            #expect(cluster.hits(.leadOffer, at: first) > 0)
            #expect(try await cluster.leader() == first)
            #expect(try await cluster.put("k", "v", at: next).status == 200)
            // One lost offer is repeated, and clients notice nothing.
            try cluster.set("lead.offer=1*return", at: first)
            #expect(try await cluster.send("POST", path, body, at: first).status == 200)
            try await cluster.wait("store \(next) to lead") { try await cluster.leader() == next }
            for node in cluster.nodes { #expect(try await cluster.get("k", at: node) == "v") }
        }
    }

    /// The leader still stops, and the others elect a new one.
    @Test func aLeaderThatEndsWithoutNotice() async throws {
        try await LocalCluster.with(3) { cluster in
            let first = try await cluster.leader()
            let next = try other(than: first, cluster)
            #expect(try await cluster.put("k", "v", at: first).status == 200)
            try cluster.set("drain.yield=return(kept)", at: first)
            try await cluster.drain(first)
            #expect(try await cluster.put("l", "w", at: next).status == 200)
            #expect(try await cluster.get("k", at: next) == "v")
        }
    }

    // MARK: Changes of the members

    /// Nothing has happened, says the answer; and so it is.
    @Test func aChangeThatIsRefused() async throws {
        try await LocalCluster.with(3) { cluster in
            let leader = try await cluster.leader()
            let gone = try other(than: leader, cluster)
            let changes = [
                ("POST", "/v1/stores", #"{"address":"http://127.0.0.1:9"}"#),
                ("DELETE", "/v1/stores/\(gone)", nil),
                ("POST", "/v1/regions/1/transfer-leader", #"{"store_id":"\#(gone)"}"#),
                ("POST", "/v1/stores/\(leader)/drain", nil),
            ]
            for (method, path, body) in changes {
                try cluster.set("change.begin=1*return->1*return(no_leader)", at: leader)
                for code in ["overloaded", "no_leader"] {
                    let answer = try await cluster.send(method, path, body, at: leader)
                    #expect(has(code, answer), "\(answer.text)")
                    #expect(answer.text.contains(#""retry":"same_request""#))
                }
                #expect(try await cluster.stores(at: leader).count == 3)
                #expect(try await cluster.leader() == leader)
            }
            for (method, path, body) in changes[1...1] + changes[3...3] {
                let answer = try await cluster.send(method, path, body, at: leader)
                #expect(answer.status == 200, "\(answer.text)")
            }
            #expect(try await cluster.voters().count == 2)
        }
    }

    /// The change has happened, and a repeated request reports that or gets the same result.
    @Test func aChangeWhoseAnswerIsLost() async throws {
        try await LocalCluster.with(2) { cluster in
            let leader = try await cluster.leader()
            func loses(_ method: String, _ path: String, _ body: String? = nil) async throws {
                try cluster.set("change.answer=1*return", at: leader)
                let answer = try await cluster.send(method, path, body, "0.5", at: leader)
                #expect(answer.status == 504 && has("outcome_unknown", answer), "\(answer.text)")
                #expect(answer.text.contains("check GET /v1/stores"))
            }
            let join = #"{"address":"http://127.0.0.1:9","nonce":"n3"}"#
            try await loses("POST", "/v1/stores", join)
            let joined = try await cluster.join(as: 3)
            #expect(joined.store == "3" && joined.stores.count == 3)
            try await cluster.start(3, joined)
            try await cluster.wait("store 3 to vote") { try await cluster.voters().count == 3 }
            try await cluster.waitForChanges()

            let gone = try other(than: leader, cluster)
            try await loses("DELETE", "/v1/stores/\(gone)")
            try await cluster.wait("its removal") { try await cluster.voters().count == 2 }
            try await cluster.waitForChanges()
            let again = try await cluster.send("DELETE", "/v1/stores/\(gone)", at: leader)
            #expect(again.status == 404, "\(again.text)")
            #expect(again.text.contains("has been removed"), "\(again.text)")

            try await loses("POST", "/v1/stores/\(leader)/drain")
            let drained = try await cluster.send("POST", "/v1/stores/\(leader)/drain", at: leader)
            #expect(drained.status == 200, "\(drained.text)")
            #expect(try await cluster.leader() == 3)
            #expect(try await cluster.put("k", "v", at: leader).status == 200)
        }
    }
}
