// A command that knows several addresses asks the next node if one does not answer.
import Foundation
import ProcessSupport
import Testing

@Suite struct AddressTests {
    private static func down() throws -> String {
        try "http://127.0.0.1:\(freePort())"
    }

    /// By option, variable and file, of which the first that is given counts.
    @Test func theNextNodeIsAsked() throws {
        try withNode { _, url, folder in
            let down = try Self.down()
            try #expect(
                Program("raw", "put", "a", "1", "--url", "\(down),\(url)").run().status == 0)
            let get = Program("raw", "get", "a").in(folder)
            for program in [
                get.with(["--url", down, "--url", url]),
                get.with("MARTLET_URL", "\(down), \(url),"),
            ] {
                let outcome = try program.run()
                #expect(outcome.text == "1" && outcome.messages.isEmpty, "\(outcome.messages)")
            }
            let file = folder.appending(path: "martlet.toml")
            try Data("url = [\"\(down)\", \"\(url)\"]\ntimeout = \"5s\"\ncores = 1\n".utf8)
                .write(to: file)
            let reading = get.with("MARTLET_CONFIG", file.path)
            try #expect(reading.run().text == "1")
            try #expect(reading.with("MARTLET_URL", down).run().status == 69)
            // A node starts with the same file.
            let checked = try Program("config", "validate", "--config", file.path).run()
            #expect(checked.status == 0, "\(checked.messages)")
            try Data("url = \n".utf8).write(to: file)
            try #expect(reading.run().status == 78)
            try #expect(get.with("MARTLET_CONFIG", "none").with(["--url", url]).run().status == 78)
            // It is about one node.
            let health = try Program("healthcheck", "--url", "\(down),\(url)").run()
            #expect(health.status == 64)
        }
    }

    @Test func allThatDoNotAnswerAreNamed() throws {
        let addresses = try [Self.down(), Self.down()]
        let outcome = try Program("raw", "get", "a", "--url", addresses.joined(separator: ","))
            .run()
        #expect(outcome.status == 69)
        #expect(outcome.messages.contains("none of the nodes answers: "), "\(outcome.messages)")
        for address in addresses { #expect(outcome.messages.contains(address.dropFirst(7))) }
    }

    /// The first node takes the request and closes the connection.
    @Test func aWriteThatMayHaveHappenedIsNotSentAgain() throws {
        try withNode { _, url, _ in
            for arguments in [["raw", "put", "a", "1"], ["raw", "delete", "a"]] {
                let socket = try LocalSocket()
                socket.answer(with: "")
                let addresses = "http://127.0.0.1:\(socket.port),\(url)"
                let program = Program(arguments: arguments + ["--url", addresses])
                let outcome = try program.run()
                #expect(outcome.status == 76, "\(outcome.messages)")
            }
            try #expect(Program("raw", "scan", "--url", url).run().output.isEmpty)
            // A read may be repeated.
            let socket = try LocalSocket()
            socket.answer(with: "")
            let addresses = "http://127.0.0.1:\(socket.port),\(url)"
            let outcome = try Program("raw", "scan", "--url", addresses).run()
            #expect(outcome.status == 0, "\(outcome.messages)")
        }
    }
}
