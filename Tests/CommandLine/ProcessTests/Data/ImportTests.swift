// Entries out of one node and into another, as lines: `martlet raw export` and `import`.
import Foundation
import ProcessSupport
import Testing

@Suite struct ImportTests {
    private func `import`(_ text: some DataProtocol, _ url: String) throws -> Program.Outcome {
        try Program("raw", "import", "--url", url).reading(Data(text)).run()
    }

    @Test func whatIsExportedIsImported() throws {
        try withNode { _, url, folder in
            for (key, value) in [
                ("a", "1"), ("empty", ""), ("ü \"q\"\\", "two\nlines\t"), ("m/1", "x"),
                ("m/2", "y"),
            ] {
                try #expect(Program("raw", "put", "--url", url, "--", key, value).run().status == 0)
            }
            // No text at all, and as long as a value may be.
            let bytes = Data(
                (0..<4 << 20).map { UInt8(truncatingIfNeeded: $0 &* 2_654_435_761 >> 9) })
            try #expect(Program("raw", "put", "big", "--url", url).reading(bytes).run().status == 0)
            try #expect(
                Program("raw", "put", "--base64", "/wAB", "aGk=", "--url", url).run().status == 0)
            try #expect(
                Program("raw", "put", "lock", "me", "--ttl", "1h", "--url", url).run().status == 0)
            let all = try Program("raw", "export", "--url", url).run()
            #expect(all.status == 0 && all.output.split(separator: 0x0A).count == 8)
            try withNode { _, other, _ in
                let file = folder.appending(path: "all.ndjson")
                try all.output.write(to: file)
                let outcome = try Program("raw", "import", file.path, "--url", other).run()
                #expect(outcome.text == "8 entries imported\n", "\(outcome.messages)")
                // Ignores the entry with an expiry, whose milliseconds differ.
                func lasting(_ text: Data) -> [Data] {
                    text.split(separator: 0x0A).filter {
                        !$0.starts(with: Data("{\"key\":\"lock".utf8))
                    }
                }
                let copied = try Program("raw", "export", "--url", other).run().output
                #expect(lasting(copied) == lasting(all.output))
                try #expect(Program("raw", "get", "big", "--url", other).run().output == bytes)
                let lock = try Program("raw", "get", "lock", "--json", "--url", other).run().text
                #expect(lock.contains("\"expires_at\":\""))
            }
            let some = try Program("raw", "export", "m/", "--after", "bS8x", "--url", url).run()
            #expect(some.text == "{\"key\":\"m/2\",\"value\":\"y\"}\n")
        }
    }

    @Test func anExportHasManyPages() throws {
        try withNode { _, url, _ in
            let lines = (1_000..<3_500).map { #"{"key":"k\#($0)","value":"1"}"# + "\n" }
            let text = lines.joined()
            try #expect(`import`(Data(text.utf8), url).text == "2500 entries imported\n")
            try #expect(Program("raw", "export", "--url", url).run().text == text)
            let rest = try Program("raw", "export", "k", "--after", "azM0OTg=", "--url", url).run()
            #expect(rest.text == lines.suffix(1).joined())
        }
    }

    @Test func linesOfOtherKindsAreImported() throws {
        try withNode { _, url, _ in
            let lines = [
                "\u{FEFF}{\"key\":\"a\",\"value\":\"1\"}", "",
                "{\"key_base64\":\"Yg==\",\"value\":\"2\"}",
            ].joined(separator: "\r\n")
            try #expect(`import`(Data(lines.utf8), url).text == "2 entries imported\n")
            let pages = try Program("raw", "scan", "--json", "--url", url).run().output
            try #expect(`import`(pages, url).text == "2 entries imported\n")
            let old = "{\"key\":\"c\",\"value\":\"3\",\"expires_at\":\"2001-01-01T00:00:00Z\"}"
            try #expect(`import`(Data(old.utf8), url).text == "0 entries imported; 1 had expired\n")
            try #expect(Program("raw", "scan", "--url", url).run().text == "a\t1\nb\t2\n")
            // Null says the same as nothing, and some languages have no whole numbers.
            let lax = #"{"key":"c","value":"3","ttl_seconds":60.0,"expires_at":null}"#
            try #expect(`import`(Data(lax.utf8), url).text == "1 entry imported\n")
            let entry = try Program("raw", "get", "c", "--json", "--url", url).run().output
            try #expect(`import`(entry, url).text == "1 entry imported\n")
            let empty = try `import`(Data(), url)
            #expect(empty.status == 0 && empty.messages.hasPrefix("warning[input_empty]: "))
        }
    }

    @Test func aMistakeNamesItsLine() throws {
        try withNode { _, url, _ in
            let start = "error[invalid_line]: line 2: "
            for (line, fact) in [
                (#"{"key":"a"}"#, "it has no \"value\" that is a text"),
                (#"{"key":"a","value":"1","ttl":5}"#, "it has a member \"ttl\""),
                (#"{"key":"a","key_base64":"YQ==","value":"1"}"#, "it has both"),
                (#"{"key":"a","value":"1","expires_at":"soon"}"#, "\"expires_at\" is no"),
                (#"{"key":"","value":"1"}"#, "a key has 1 to 4096"),
                (#"{"key":"a","value":"1","ttl_seconds":0}"#, "\"ttl_seconds\" is from"),
                ("key,value", "it is not well-formed"),
            ] {
                let text = "{\"key\":\"ok\",\"value\":\"1\"}\n\(line)\n"
                let outcome = try `import`(Data(text.utf8), url)
                #expect(outcome.status == 65)
                #expect(outcome.messages.hasPrefix(start + fact), "\(outcome.messages)")
            }
            try #expect(Program("raw", "scan", "--url", url).run().text.isEmpty)
        }
    }

    /// What went before the fault is written, and the import waits for a node that comes back.
    @Test func aNodeThatIsBusyIsAskedAgain() throws {
        try withFolder { folder in
            let faults = "gateway.admit=1*return(no_leader);shard.write=1*return(overloaded)"
            let node = try FaultyNode(in: folder, failpoints: faults)
            defer { node.program.kill() }
            let outcome = try `import`(Data("{\"key\":\"a\",\"value\":\"1\"}\n".utf8), node.url)
            #expect(outcome.text == "1 entry imported\n", "\(outcome.messages)")
        }
    }
}
