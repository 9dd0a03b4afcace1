// A node as a program of its own, for as long as a test wants to talk to it.
import Foundation
import ProcessSupport
import Testing

/// Runs a node in a folder of its own on a free port, calls `body` with it, its URL and the folder,
/// and ends it.
func withNode(
    _ arguments: String..., body: (RunningProgram, String, URL) throws -> Void
) throws {
    try withFolder { folder in
        let program = Program(
            arguments: ["serve", "--data-dir", "data", "--listen", "127.0.0.1:0"] + arguments)
        let node = try program.in(folder).start()
        defer { node.close() }
        try body(node, node.readyURL(), folder)
    }
}

/// Runs a bash script in which `martlet` asks the node at `url`. Every command has to succeed.
func runScript(_ script: String, _ url: String, in folder: URL) throws -> Program.Outcome {
    var program = Program("-euc", "martlet() { \"$MARTLET\" \"$@\"; }; \(script)").in(folder)
        .with("MARTLET", Program.binary.path).with("MARTLET_URL", url)
    program.executable = URL(filePath: "/bin/bash")
    let outcome = try program.run(within: .seconds(60))
    try #require(outcome.status == 0, "\(outcome.messages)")
    return outcome
}
