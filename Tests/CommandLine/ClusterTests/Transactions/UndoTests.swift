// Undo and the length of the history on three nodes, which are all restarted in between.
import Base
import Foundation
import Glibc
import HTTP
import ProcessSupport
import Testing

@Suite(.serialized) struct UndoTests {
    private static func ask(
        _ method: String, _ path: String, _ body: String? = nil, at node: Int, of nodes: ThreeNodes
    ) async throws -> [String: Any] {
        let headers =
            body == nil ? [] : [ClientHeader("content-type", "application/json")]
        let request = ClientRequest(
            method, path, headers: headers, body: body.map { Bytes($0.utf8) })
        var answer: ClientResponse?
        // After the restart of all nodes there is no leader for a moment.
        try await nodes.wait("an answer to \(method) \(path)") {
            let response = try await nodes.send(request, at: node)
            answer = response
            return response.status != 503
        }
        let response = try #require(answer)
        try #require(response.status == 200, "\(response.text)")
        let object = try JSONSerialization.jsonObject(with: Data(response.body))
        return try #require(object as? [String: Any])
    }

    private static func put(
        _ key: String, _ value: String, at node: Int, of nodes: ThreeNodes
    ) async throws {
        _ = try await ask(
            "PUT", "/v1/entry", #"{"key":"\#(key)","value":"\#(value)"}"#, at: node, of: nodes)
    }

    @Test func aMistakeIsUndoneAfterARestartOfAllNodes() async throws {
        try await withThreeNodes { nodes in
            for number in 0..<20 {
                try await Self.put("a/\(number)", "right", at: 1 + number % 3, of: nodes)
            }
            let changed = try await Self.ask(
                "PATCH", "/v1/settings", #"{"history_seconds":7200}"#, at: 2, of: nodes)
            #expect(changed["history_seconds"] as? Int == 7_200)
            let now = try await Self.ask("GET", "/v1/version?age_seconds=0", at: 3, of: nodes)
            let before = try #require(now["version"] as? String)

            try await Self.put("a/3", "wrong", at: 1, of: nodes)
            try await Self.put("a/new", "wrong", at: 1, of: nodes)
            _ = try await Self.ask(
                "POST", "/v1/delete-range", #"{"prefix":"a/1"}"#, at: 2, of: nodes)
            for node in ThreeNodes.all { try nodes.signal(node, SIGKILL) }
            for node in ThreeNodes.all { try nodes.start(node) }

            for node in ThreeNodes.all {
                let settings = try await Self.ask("GET", "/v1/settings", at: node, of: nodes)
                #expect(settings["history_seconds"] as? Int == 7_200)
            }
            let body = #"{"prefix":"a/","version":"\#(before)"}"#
            let undone = try await Self.ask("POST", "/v1/undo", body, at: 3, of: nodes)
            // a/1 and a/10 to a/19, and a/3.
            #expect(undone["restored"] as? Int == 12)
            #expect(undone["deleted"] as? Int == 1)
            let page = try await Self.ask("GET", "/v1/scan?prefix=a/", at: 1, of: nodes)
            let entries = try #require(page["entries"] as? [[String: Any]])
            #expect(entries.count == 20)
            #expect(entries.allSatisfy { $0["value"] as? String == "right" })
        }
    }
}
