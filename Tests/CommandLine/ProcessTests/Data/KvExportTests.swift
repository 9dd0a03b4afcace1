// `martlet kv export` and `import`: snapshots, and copies from one key space to the other.
import Foundation
import ProcessSupport
import Testing

@Suite struct KvExportTests {
    private func shell(_ script: String, _ url: String, in folder: URL) throws -> String {
        try runScript(script, url, in: folder).text
    }

    private func lines(_ value: String) -> Data {
        let entries = (1_000..<4_500).map { #"{"key":"k\#($0)","value":"\#(value)"}"# + "\n" }
        return Data(entries.joined().utf8)
    }

    /// The first page does not fit into a pipe. So the export asks for the next pages only when all
    /// of the old entries are replaced, and one is deleted.
    @Test func anExportShowsOneVersion() throws {
        try withNode { _, url, folder in
            try lines("old").write(to: folder.appending(path: "old"))
            try lines("new").write(to: folder.appending(path: "new"))
            let text = try shell(
                """
                martlet kv import old > /dev/null
                mkfifo pipe; martlet kv export > pipe & exec 3< pipe
                read -r first <&3
                martlet kv import new --replace > /dev/null
                martlet kv delete k4000 > /dev/null
                { echo "$first"; cat <&3; } | grep -c '"old"'
                wait $!
                martlet kv export k4 | grep -c '"new"'
                """, url, in: folder)
            #expect(text == "3500\n499\n")
        }
    }

    /// With expiries, and bytes that are not text.
    @Test func rawDataIsCopiedIntoTheVersionedSpace() throws {
        try withNode { _, url, folder in
            let text = try shell(
                """
                martlet raw put a 1; martlet raw put --base64 /wA= /w==
                martlet raw put lock me --ttl 1h
                martlet raw export | martlet kv import
                martlet kv get --base64 /wA=; martlet kv scan --keys; martlet kv get --json lock
                martlet kv export | martlet raw import
                martlet raw export | grep -v lock
                """, url, in: folder)
            let pattern = #"""
                3 entries imported
                /w==
                a
                lock
                \xff\u0000
                {"key":"lock","value":"me","version":"…","expires_at":"…"}
                3 entries imported
                {"key":"a","value":"1"}
                {"key_base64":"/wA=","value_base64":"/w=="}

                """#
            let shown = text.replacing(/"(version|expires_at)":"[^"]+"/) { "\"\($0.1)\":\"…\"" }
            #expect(shown == pattern)
        }
    }

    @Test(.enabled(if: FileManager.default.isExecutableFile(atPath: "/usr/bin/script")))
    func onlyATerminalShowsProgress() throws {
        try withNode { _, url, folder in
            try lines("v").write(to: folder.appending(path: "in"))
            let commands = #""$MARTLET" raw import in && "$MARTLET" raw export > out"#
            let plain = try runScript(commands, url, in: folder)
            #expect(plain.text == "3500 entries imported\n" && plain.messages.isEmpty)
            let shown = try shell("TERM=xterm script -qec '\(commands)' /dev/null", url, in: folder)
            let states = shown.components(separatedBy: "\r\u{1B}[K")
            #expect(states.contains("1000 entries imported"), "\(states)")
            #expect(states.contains("3500 entries imported\r\n"), "\(states)")
            #expect(states.contains("1000 entries exported") && states.last == "", "\(states)")
        }
    }

    @Test func anInterruptedExportGoesOnAtItsVersion() throws {
        try withFolder { folder in
            let node = try FaultyNode(in: folder)
            defer { node.program.kill() }
            let load = Program("kv", "import", "--replace", "--url", node.url)
            try #expect(load.reading(lines("old")).run().status == 0)
            try node.set("gateway.admit", "2*off->return(no_leader)")
            let half = try Program("kv", "export", "--url", node.url).run()
            #expect(half.status == 75)
            try node.clear()
            let advice = try #require(
                half.messages.firstMatch(of: #/try: martlet (kv export --cursor \S+ --url \S+) /#),
                "\(half.messages)")
            try #expect(load.reading(lines("new")).run().status == 0)
            let words = advice.1.split(separator: " ").map(String.init)
            let rest = try Program(arguments: words).run()
            let all = half.text + rest.text
            #expect(all.split(separator: "\n").filter { $0.contains("\"old\"") }.count == 3_500)
            // A cursor of the other space is not sent.
            let wrong = try Program(arguments: ["raw"] + words.dropFirst()).run()
            #expect(wrong.status == 64)
            #expect(
                wrong.messages.contains("the cursor belongs to a scan of the versioned space"),
                "\(wrong.messages)")
        }
    }
}
