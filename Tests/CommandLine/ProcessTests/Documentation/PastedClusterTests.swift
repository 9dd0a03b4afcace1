// The blocks of the documentation that start several nodes, pasted into one shell in a clone: each
// has to end in a cluster of three. Only the ports are replaced, by free ones.
import Foundation
import ProcessSupport
import Testing

@Suite struct PastedClusterTests {
    @Test(arguments: ["docs/setup/cluster.md"])
    func threeNodesStart(_ page: String) throws {
        let text = try String(contentsOf: Tool.root.appending(path: page), encoding: .utf8)
        let blocks = text.matches(of: /(?ms)^```sh\n(.*?)^```$/).map { String($0.1) }
        var block = try #require(blocks.first { $0.contains("--join") }, "no block in \(page)")
        var urls: [String] = []
        for match in block.matches(of: /--listen (127\.0\.0\.1:\d+)/) {
            let address = "127.0.0.1:\(try freePort())"
            block = block.replacing(match.1, with: address)
            urls.append("http://\(address)")
        }
        try #require(urls.count == 3)
        try withFolder { folder in
            let release = folder.appending(path: ".build/release")
            try FileManager.default.createDirectory(at: release, withIntermediateDirectories: true)
            try FileManager.default.createSymbolicLink(
                at: release.appending(path: "martlet"), withDestinationURL: Program.binary)
            // `wait` returns when the trap has run; the second one waits for the nodes to end.
            let script = "trap 'kill $(jobs -p)' TERM\n\(block)\nwait\nwait"
            var program = Program("-c", script).in(folder)
                .with("PATH", "\(release.path):/usr/bin:/bin")
            program.executable = URL(filePath: "/bin/bash")
            let terminal = try program.start()
            defer {
                terminal.send(SIGTERM)
                #expect(terminal.wait(.seconds(30)) != nil, "the nodes do not end")
                terminal.kill()
            }
            for url in urls {
                let isComplete = try poll(.seconds(30)) {
                    let stores = try Program("stores", "--url", url).run()
                    return urls.allSatisfy { stores.text.contains($0) }
                }
                #expect(isComplete, "\(url) does not list three nodes: \(terminal.messages)")
            }
        }
    }
}
