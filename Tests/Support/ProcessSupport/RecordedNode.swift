// A node process behind a recording proxy (Tests/EndToEnd/contract/tap.py).
//
// At the end of the test, check_exchanges.py checks every response against openapi.yaml.
package import Foundation
private import Testing

package struct RecordedNode {
    /// The URL of the proxy.
    package let url: String
    package let folder: URL
    private let node: RunningProgram
    private let tap: RunningProgram
    private let record: URL

    /// Runs a node in a folder of its own, calls `body`, ends it, and checks what was answered.
    package static func run(_ arguments: String..., body: (RecordedNode) throws -> Void) throws {
        try withFolder { folder in
            let serve = ["serve", "--data-dir", "data", "--listen", "127.0.0.1:0"]
            let node = try Program(arguments: serve + ["--log-level", "info"] + arguments)
                .in(folder).start()
            defer { node.close() }
            let base = try node.readyURL()
            let port = try #require(base.split(separator: ":").last.map(String.init))
            let record = folder.appending(path: "exchanges.ndjson")
            let tap = try Tool.python("tap.py", port, record.path).start()
            defer { tap.kill() }
            let listening = poll(.seconds(20)) { tap.output.last == UInt8(ascii: "\n") }
            try #require(listening, "the tap: \(tap.messages)")
            let tapPort = String(decoding: tap.output, as: UTF8.self).trimmingCharacters(
                in: .newlines)
            let recorded = RecordedNode(
                url: "http://127.0.0.1:\(tapPort)", folder: folder, node: node, tap: tap,
                record: record)
            try body(recorded)
            try recorded.judge()
        }
    }

    private func judge() throws {
        #expect(node.isRunning, "the node ended: \(node.messages.suffix(2000))")
        tap.send(SIGTERM)
        let ended = try #require(tap.wait(.seconds(30)), "the tap does not end")
        try #require(ended.status == 0, "the tap: \(ended.messages)")
        let check = try Tool.python(
            "check_exchanges.py", Tool.root.appending(path: "openapi.yaml").path, record.path
        ).run(within: .seconds(60))
        #expect(check.status == 0, "\(check.text)\(check.messages.suffix(2000))")
    }
}
