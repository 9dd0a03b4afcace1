// The library with lost responses, missing nodes, cancelled tasks and wrong arguments.
import Foundation
import MartletClient
import ProcessSupport
import Testing

@Suite(.serialized) struct ClientFaultTests {
    @Test func manyTasksCountExactlyWhileResponsesAreLost() async throws {
        try await withNode { _, node in
            let db = try Client([refusingURL(), node.readyURL()], timeout: patience)
            // The first response is that of this request.
            try await db.setFailpoint("http.answer", "1*off->20*return(closed)")
            let plain = try await failure {
                try await db.request("POST", "/v1/raw/increment", body: ["key": "n"])
            }
            #expect(plain?.code == "outcome_unknown")
            let sums = try await withThrowingTaskGroup { group in
                for _ in 1...200 { group.addTask { try await db.increment("n") } }
                return try await group.reduce(into: []) { $0.append($1) }
            }
            #expect(sums.sorted() == Array(1...200))
            #expect(try await db.request("GET", "/v1/raw/kv/n").text == "1")
            #expect(try await (1...64).contains(db.metric("martlet_http_connections")))
        }
    }

    @Test func anUnknownOutcomeIsSettledOnce() async throws {
        try await withNode { db, node in
            let hasty = try Client([node.readyURL()], timeout: Patience.scaled(.milliseconds(500)))
            try await db.put("n", 0)
            try await db.setFailpoint("log.sync", "pause")
            let error = try #require(try await failure { try await hasty.increment("n") })
            #expect(error.code == "outcome_unknown")
            try await db.setFailpoint("log.sync", "off")
            for _ in 1...2 { #expect(try await db.repeat(error).results[0].number == 1) }
            #expect(try await db.get("n")?.text == "1")
        }
    }

    @Test func cancelledWritesSayWhetherTheyWereSent() async throws {
        try await withNode { db, node in
            let observer = try Client([node.readyURL()], timeout: patience)
            try await observer.put("n", 0)
            try await observer.setFailpoint("log.sync", "pause")
            let tasks = (1...100).map { _ in
                Task { try await failure { try await db.increment("n") } }
            }
            try await waitUntil("all turns") {
                try await observer.metric("martlet_http_connections") > 64
            }
            for task in tasks.reversed() { task.cancel() }
            var sent: [MartletError] = []
            for task in tasks {
                switch await task.result {
                case .success(let error): sent.append(try #require(error))
                case .failure(let error): #expect(error is CancellationError)
                }
            }
            try await observer.setFailpoint("log.sync", "off")
            for task in sent.map({ error in Task { try await db.repeat(error) } }) {
                #expect(try await task.value.succeeded)
            }
            #expect(sent.count >= 64)
            #expect(try await db.get("n")?.decode() == sent.count)
        }
    }

    @Test func aWatchEndsWithItsLoopOrItsTask() async throws {
        try await withNode { db, node in
            let watch = try await db.watch(.only("a"), previous: true)
            for key in ["a", "ab"] { try await db.put(key, key) }
            try await db.delete("a")
            let changes = try await watch.prefix(2).reduce(into: []) { $0 += $1.changes }
            #expect(
                changes.map { [$0.entry?.text, $0.previous?.text] } == [["a", nil], [nil, "a"]])
            try await waitUntil("its end") { try await db.metric("martlet_watches_open") == 0 }
            let future = try await failure {
                try await db.watch(since: 1 << 62).first { _ in true }
            }
            #expect(future?.status == 400)
            let task = Task { try await watch.allSatisfy { _ in true } }
            try await waitUntil("a watch") { try await db.metric("martlet_watches_open") == 1 }
            node.kill()
            task.cancel()
            await #expect(throws: CancellationError.self) { try await task.value }
        }
    }

    @Test func certificatesAreChecked() async throws {
        let folder = try makeFolder()
        defer { try? FileManager.default.removeItem(at: folder) }
        let files = try TestCertificate(in: folder, for: "IP:127.0.0.1")
        try await withNode("--tls-cert", files.certificate, "--tls-key", files.key) { db, node in
            #expect(
                try await failure { try await db.increment("n") }?.code == "certificate_rejected")
            let trusting = try Client(
                [node.readyURL()], tlsCA: files.certificate, timeout: patience)
            #expect(try await trusting.increment("n") == 1)
            let address = String(try node.readyURL().dropFirst("https://".count))
            let implied = try Client([address], tlsCA: files.certificate, timeout: patience)
            #expect(try await implied.increment("n") == 2)
        }
    }

    @Test func wrongArgumentsAreRefusedWithoutARequest() async throws {
        let url = try refusingURL()
        let db = try Client([url])
        let calls: [() async throws -> Any] = [
            { try Client([]) }, { try Client(["ftp://127.0.0.1"]) },
            { try Client([url], token: "a\r\nb") }, { try Client([url], tlsCA: "/nowhere") },
            { try Client([url], timeout: .zero) }, { try await db.request("GET", "/a b") },
            { try await db.txn(then: [.delete("a")], idempotencyKey: "a\nb") },
            { try await db.put("a", Date(timeIntervalSince1970: .nan)) },
        ]
        for call in calls { #expect(try await failure(call)?.code == "invalid_argument") }
        let large = try await failure {
            try await db.request("PUT", "/v1/kv/a", body: Data(count: 17 << 20))
        }
        #expect(large?.code == "request_too_large")
    }
}
