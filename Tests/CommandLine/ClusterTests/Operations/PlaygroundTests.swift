// `martlet playground`, as a new user runs it.
import Base
import Foundation
import HTTP
import ProcessSupport
import Testing

@Suite(.serialized) struct PlaygroundTests {
    /// Below the ports of all other tests, which must stay free while one of their nodes is down.
    private static let ports = 8_200..<9_000

    /// A running playground and the addresses of its nodes.
    private struct Playground {
        let program: RunningProgram
        let urls: [String]

        init(_ folder: URL, _ arguments: String..., failpoints: String = "") throws {
            let all = ["playground", "--port", "\(Int.random(in: PlaygroundTests.ports))"]
            program = try Program(arguments: all + arguments).with("TMPDIR", folder.path)
                .with("MARTLET_FAILPOINTS", failpoints).in(folder).start()
            _ = try #require(program.line(with: "Ctrl-C stops it"), "\(program.messages)")
            urls = program.messages.matches(of: /node \d+  (http:\S+)/).map { String($0.1) }
        }

        func send(_ request: ClientRequest, at node: Int) async throws -> ClientResponse {
            try await HTTPClient.patient(try Origin.parse(urls[node]).origin).ask(request)
        }

        func stop() throws {
            program.send(SIGINT)
            let outcome = try #require(program.wait(.seconds(20)), "it did not end")
            #expect(outcome.status == 0, "\(outcome.messages)")
            #expect(outcome.messages.hasSuffix("stopped cleanly, nothing to undo\n"))
        }
    }

    private func withFolder(_ body: (URL) async throws -> Void) async throws {
        let folder = try makeFolder()
        defer { try? FileManager.default.removeItem(at: folder) }
        try await body(folder)
    }

    private let put = ClientRequest("PUT", "/v1/raw/kv/greeting", body: Bytes("hello".utf8))
    private let get = ClientRequest("GET", "/v1/raw/kv/greeting")

    @Test func nothingIsLeftBehind() async throws {
        try await withFolder { folder in
            let playground = try Playground(folder)
            defer { playground.program.kill() }
            #expect(playground.urls.count == 3)
            #expect(try await playground.send(put, at: 0).status == 200)
            for node in 0..<3 {
                #expect(try await playground.send(get, at: node).text == "hello")
            }
            try playground.stop()
            #expect(try FileManager.default.contentsOfDirectory(atPath: folder.path).isEmpty)
        }
    }

    // History: the process ended without deleting its temporary data.
    @Test func nothingIsLeftBehindOfAStoreThatFails() async throws {
        try await withFolder { folder in
            // The start needs fewer syncs than this.
            let playground = try Playground(folder, failpoints: "log.sync=200*off->1*return->off")
            defer { playground.program.kill() }
            for _ in 0..<400 {
                guard let response = try? await playground.send(put, at: 0) else { break }
                if response.status != 200 { break }
            }
            let outcome = try #require(playground.program.wait(.seconds(20)), "it did not end")
            #expect(outcome.status == 74, "\(outcome.messages)")
            #expect(try FileManager.default.contentsOfDirectory(atPath: folder.path).isEmpty)
        }
    }

    @Test func ctrlCIsHeardWhileItStarts() async throws {
        try await withFolder { folder in
            let program = try Program(
                arguments: [
                    "playground", "--nodes", "9", "--port",
                    "\(Int.random(in: PlaygroundTests.ports))",
                ]
            ).with("TMPDIR", folder.path).in(folder).start()
            defer { program.kill() }
            let end = ContinuousClock.now + Patience.scaled(.seconds(20))
            while try FileManager.default.contentsOfDirectory(atPath: folder.path).isEmpty {
                try #require(ContinuousClock.now < end, "\(program.messages)")
                usleep(1_000)
            }
            program.send(SIGINT)
            let outcome = try #require(program.wait(.seconds(20)), "it did not end")
            #expect(outcome.status == 0, "\(outcome.messages)")
            #expect(!outcome.messages.contains("ready after"))
            #expect(outcome.messages.hasSuffix("stopped cleanly, nothing to undo\n"))
            #expect(try FileManager.default.contentsOfDirectory(atPath: folder.path).isEmpty)
        }
    }

    @Test func twoDoNotShareTheirData() async throws {
        try await withFolder { folder in
            let playground = try Playground(folder, "--data-dir", "play")
            defer { playground.program.kill() }
            let second = try Program("playground", "--data-dir", "play").in(folder).run()
            #expect(second.status == 75)
            #expect(second.messages.contains("error[data_in_use]: "), "\(second.messages)")
            #expect(
                second.messages.contains("for another node: martlet playground "),
                "\(second.messages)")
            try playground.stop()
        }
    }

    // History: three empty nodes started in the directory of a lone node, whose keys seemed lost.
    @Test(arguments: [
        (["IDENTITY", ".notes"], "play holds the data of one node", "serve --data-dir play"),
        (["notes.txt"], "play is no playground: it holds notes.txt", "playground --data-dir "),
        (["n1", "n5"], "play holds 5 nodes", "playground --nodes 5 --data-dir play"),
    ]) func itBeginsNowhereElse(names: [String], said: String, advice: String) async throws {
        try await withFolder { folder in
            let home = folder.appendingPathComponent("play")
            try FileManager.default.createDirectory(at: home, withIntermediateDirectories: false)
            for name in names {
                try Data("mine".utf8).write(to: home.appendingPathComponent(name))
            }
            let outcome = try Program("playground", "--data-dir", "play").in(folder).run()
            #expect(outcome.status == 65)
            #expect(outcome.messages.contains("]: \(said)"), "\(outcome.messages)")
            #expect(outcome.messages.contains("try: martlet \(advice)"), "\(outcome.messages)")
            let left = try FileManager.default.contentsOfDirectory(atPath: home.path)
            #expect(left.sorted() == names.sorted())
        }
    }

    @Test func aFileIsNoPlayground() async throws {
        try await withFolder { folder in
            try Data("mine".utf8).write(to: folder.appendingPathComponent("play"))
            let outcome = try Program("playground", "--data-dir", "play").in(folder).run()
            #expect(outcome.status == 77)
            let said = "play: open play: Not a directory"
            #expect(outcome.messages.contains(said), "\(outcome.messages)")
        }
    }

    // The ports may change, which makes the stored addresses outdated.
    @Test func itGoesOnWithItsData() async throws {
        try await withFolder { folder in
            for round in 0..<2 {
                let playground = try Playground(folder, "--data-dir", "play")
                defer { playground.program.kill() }
                if round == 0 { #expect(try await playground.send(put, at: 2).status == 200) }
                for node in 0..<3 {
                    #expect(try await playground.send(get, at: node).text == "hello")
                }
                try playground.stop()
            }
        }
    }
}
