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

    @Test func keysOfOneSpaceAreFoundFromTheOther() throws {
        try withShell { martlet in
            _ = try martlet("put", "raw one", "1")
            _ = try martlet("kv", "put", "versioned", "1")
            for (command, advice) in [
                (["get", "versioned"], "kv get versioned   # the versioned space has this key"),
                (["kv", "get", "raw one"], "get 'raw one'   # the raw space has this key"),
                (["touch", "versioned", "--persist"], "kv get versioned   # the versioned space "),
                (["get", "none"], "scan --keys   # lists"),
            ] {
                let outcome = try martlet.run(command)
                #expect(outcome.status == 1)
                #expect(
                    outcome.messages.contains("     try: martlet \(advice)"),
                    "\(outcome.messages)")
                let json = try martlet.run(command + ["--json"]).text
                #expect(json.contains("\"try\":\"martlet \(advice)"), "\(json)")
            }
        }
    }

    @Test func matchingKeysOfTheOtherSpaceAreMentioned() throws {
        try withShell { martlet in
            let version = try martlet("kv", "put", "a/1", "1")
            for key in ["a/2", "b"] { _ = try martlet("put", key, "1") }
            for (command, effect, advice) in [
                ("export", "exported", "kv export > FILE"),
                ("kv export a/", "exported", "export a/ > FILE"),
                ("scan a/ -o table", "listed", "kv scan a/ -o table"),
                ("kv scan b", "listed", "scan b"), ("count a/", "counted", "kv count a/"),
                ("increment a/1", "incremented", "kv get a/1"),
                ("delete a/1", "deleted", "kv get a/1"),
                ("delete --prefix a/ --yes", "deleted", "kv delete --prefix a/ --dry-run"),
                ("kv undo b --to \(version)", "restored: it has no history", "get b"),
            ] {
                let outcome = try martlet.run(command.split(separator: " ").map(String.init))
                #expect(outcome.status == 0)
                #expect(outcome.messages.hasPrefix("warning[other_key_space]: the "), "\(command)")
                let end = " not \(effect)\n     try: martlet \(advice)\n"
                #expect(outcome.messages.hasSuffix(end), "\(outcome.messages)")
            }
            for silent in [
                ["export", "b"], ["scan", "b"], ["kv", "count", "a/"], ["delete", "b"],
            ] {
                try #expect(martlet.run(silent).messages.isEmpty)
            }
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
            _ = try martlet("put", "b", "raw")
            try #expect(martlet("kv", "get", "b") == "v")
            try #expect(martlet("count") == "1")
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
