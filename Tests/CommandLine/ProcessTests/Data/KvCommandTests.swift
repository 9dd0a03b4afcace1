// The commands below `martlet kv`: keys with versions, from a shell.
import Foundation
import ProcessSupport
import Testing

@Suite struct KvCommandTests {
    /// Runs commands of one node, given as the words after `martlet`.
    private struct Shell {
        let url: String

        func run(_ words: [String]) throws -> Program.Outcome {
            try Program(arguments: words).with("MARTLET_URL", url).run()
        }

        /// The output without its line end.
        func callAsFunction(_ words: String...) throws -> String {
            let outcome = try run(words)
            try #require(outcome.status == 0, "\(words): \(outcome.messages)")
            return String(outcome.text.dropLast(outcome.text.hasSuffix("\n") ? 1 : 0))
        }
    }

    private func withShell(_ body: (Shell) throws -> Void) throws {
        try withNode { _, url, _ in try body(Shell(url: url)) }
    }

    @Test func aVersionThatAWriteHasPrintedIsReadable() throws {
        try withShell { martlet in
            let first = try martlet("kv", "put", "k", "one")
            let second = try martlet("kv", "put", "k", "two")
            let (old, new) = (try #require(UInt64(first)), try #require(UInt64(second)))
            #expect(old < new)
            let deletion = try martlet("kv", "delete", "k")
            let missing = try martlet.run(["kv", "get", "k"])
            #expect(missing.status == 1 && missing.output.isEmpty)
            #expect(
                missing.messages.hasSuffix(
                    "     try: martlet kv scan --keys   # lists the keys there are\n"),
                "\(missing.messages)")
            for (version, value) in [(first, "one"), (second, "two"), ("\"\(first)\"", "one")] {
                try #expect(martlet("kv", "get", "k", "--at", version) == value)
            }
            try #expect(martlet("kv", "scan", "--at", second) == "k\ttwo")
            try #expect(martlet("kv", "count", "--at", second) == "1")
            try #expect(martlet("kv", "count", "--at", deletion) == "0")
            let other = try martlet.run(["kv", "get", "none", "--at", second])
            let advice = "martlet kv scan --keys --at \(second)   # lists the keys of that time\n"
            #expect(other.messages.hasSuffix("     try: \(advice)"), "\(other.messages)")
            let entry = try martlet("kv", "get", "k", "--json", "--at", second)
            #expect(entry == #"{"key":"k","value":"two","version":"\#(second)"}"#)
        }
    }

    @Test func writesHaveConditionsOnTheVersion() throws {
        try withShell { martlet in
            let version = try martlet("kv", "put", "lock", "me", "--if-absent", "--ttl", "1h")
            let late = try martlet.run(["kv", "put", "lock", "you", "--if-absent"])
            #expect(late.status == 1)
            let advice = "martlet kv get --json lock   # shows the version that it has now\n"
            #expect(late.messages.hasSuffix("     try: \(advice)"), "\(late.messages)")
            let renewed = try martlet(
                "kv", "touch", "lock", "--ttl", "2h", "--if-version", version)
            for command in ["touch lock --persist", "put lock x", "delete lock"] {
                let words = ["kv"] + command.split(separator: " ").map(String.init)
                try #expect(martlet.run(words + ["--if-version", version]).status == 1)
            }
            try #expect(martlet("kv", "get", "lock") == "me")
            #expect(try !martlet("kv", "delete", "lock", "--if-version", renewed).isEmpty)
            try #expect(martlet("kv", "count") == "0")
        }
    }

    @Test func otherCommandsWorkAsInTheRawSpace() throws {
        try withShell { martlet in
            try #expect(martlet("kv", "increment", "visits", "--by", "-3") == "-3")
            try #expect(martlet("kv", "increment", "visits") == "-2")
            for key in ["a/1", "a/2", "b"] { _ = try martlet("kv", "put", key, "v") }
            _ = try martlet("kv", "put", "--base64", "/w==", "aGk=")
            try #expect(martlet("kv", "get", "--base64", "/w==") == "aGk=")
            try #expect(martlet("kv", "scan", "--delimiter", "/", "--limit", "2") == "a/\nb\tv")
            try #expect(martlet("kv", "count", "a/") == "2")
            try #expect(martlet("kv", "delete", "--prefix", "a/", "--yes") == "2 keys removed")
            try #expect(martlet("kv", "scan", "--end", "c") == "b\tv")
            // The same key is another one there.
            _ = try martlet("raw", "put", "b", "raw")
            try #expect(martlet("kv", "get", "b") == "v")
            try #expect(martlet("raw", "count") == "1")
        }
    }

    @Test(arguments: [
        ("kv gte a", "unknown command gte. Did you mean get?", "kv get a"),
        ("kv set a b", "unknown command set. Did you mean put?", "kv put a b"),
        ("kv status", "unknown command kv status. Did you mean status?", "status"),
        ("validate", "unknown command validate. Did you mean config validate?", "config validate"),
        ("help kv ls", "unknown command ls. Did you mean scan?", "help kv scan"),
        ("kv get a --host db1", "Did you mean '--url'?", "kv get a --url http://db1:7171"),
        (
            "kv get a --if-etag b", "",
            "kv get [OPTIONS] -- KEY   # if it is a key or a value; else "
        ),
        ("kv put a b --if-version 1x", "--if-version is \"1x\"", "kv put --help"),
        ("kv put a b --if-version +1", "--if-version is \"+1\"", "kv put --help"),
        ("kv put a b --if-absent --if-version 1", "exclude each other", "kv put --help"),
    ]) func misuse(_ command: String, _ fact: String, _ advice: String) throws {
        let outcome = try Program(arguments: command.split(separator: " ").map(String.init)).run()
        #expect(outcome.status == 64)
        #expect(fact.isEmpty || outcome.messages.contains(fact), "\(outcome.messages)")
        #expect(outcome.messages.contains("     try: martlet \(advice)"), "\(outcome.messages)")
    }
}
