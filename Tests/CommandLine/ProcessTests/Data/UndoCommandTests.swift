// `martlet kv undo`, and reads of an earlier time.
import Foundation
import ProcessSupport
import Testing

@Suite struct UndoCommandTests {
    private func run(_ url: String, _ words: String) throws -> Program.Outcome {
        try Program(arguments: words.split(separator: " ").map(String.init))
            .with("MARTLET_URL", url).run()
    }

    @Test func aPrefixIsRestoredAndTheUndoIsTakenBack() throws {
        try withNode { _, url, _ in
            for key in ["app/a", "app/b", "other"] { _ = try run(url, "kv put \(key) old") }
            let before = try run(url, "kv put app/c old").text.dropLast()
            for change in ["put app/a new", "put app/new 1", "delete app/b", "put other new"] {
                try #expect(run(url, "kv \(change)").status == 0)
            }
            let undo = "kv undo --prefix app/ --to \(before)"
            let plan = try run(url, undo + " --dry-run").text
            #expect(
                plan == """
                    restore\tapp/a
                    restore\tapp/b
                    delete\tapp/new
                    2 keys would be restored, 1 key would be deleted

                    """)
            try #expect(run(url, "kv get app/a").text == "new")
            let outcome = try run(url, undo)
            let pattern = #/2 keys restored, 1 key deleted\n +undo: martlet (kv undo .*) +# .*\n/#
            let shown = try #require(outcome.text.wholeMatch(of: pattern), "\(outcome)")
            let scan = "app/a\told\napp/b\told\napp/c\told\nother\tnew\n"
            try #expect(run(url, "kv scan").text == scan)
            // The command that is printed leads back.
            try #expect(run(url, String(shown.1)).status == 0)
            try #expect(run(url, "kv scan --keys").text == "app/a\napp/c\napp/new\nother\n")
            try #expect(run(url, "kv undo other --to \(before)").status == 0)
            try #expect(run(url, "kv get other").text == "old")
            try #expect(run(url, undo + " --json").text.contains("\"restored\":2"))
        }
    }

    /// A script says `--yes`; a person is asked.
    @Test(.enabled(if: FileManager.default.isExecutableFile(atPath: "/usr/bin/script")))
    func everythingIsRestoredOnlyIfConfirmed() throws {
        try withNode { _, url, _ in
            let before = try run(url, "kv put a old").text.dropLast()
            try #expect(run(url, "kv put a new").status == 0)
            let undo = "kv undo --all --to \(before)"
            let refused = try run(url, undo)
            #expect(refused.status == 64)
            #expect(refused.messages.hasPrefix("error[confirmation_needed]"), "\(refused.messages)")
            for (answer, value) in [("n\n", "new"), ("y\n", "old")] {
                var person = Program("-qec", "\(Program.binary.path) \(undo)", "/dev/null")
                    .with("MARTLET_URL", url).reading(Data(answer.utf8))
                person.executable = URL(filePath: "/usr/bin/script")
                let text = try person.run().text
                let question = "1 key would be restored, 0 keys would be deleted. Continue? [y/N]"
                #expect(text.contains(question), "\(text)")
                try #expect(run(url, "kv get a").text == value, "\(text)")
            }
            try #expect(run(url, "kv put a new").status == 0)
            try #expect(run(url, undo + " --yes").status == 0)
            try #expect(run(url, "kv get a").text == "old")
        }
    }

    /// Before the first write nothing existed. An age beyond the history is refused.
    @Test func agesAndTimesAreMomentsToo() throws {
        try withNode { _, url, _ in
            try #expect(run(url, "kv put a 1").status == 0)
            try #expect(run(url, "kv get a --at 0s").text == "1")
            try #expect(run(url, "kv get a --at 5m").status == 1)
            try #expect(run(url, "kv count --at 300").text == "0\n")
            let now = Date().formatted(.iso8601)
            try #expect(run(url, "kv count --at \(now)").status == 0)
            let future = try run(url, "kv get a --at 2100-01-01T00:00:00+01:00")
            #expect(future.status == 65, "\(future.messages)")
        }
    }

    @Test func aUnixTimeIsATime() throws {
        try withNode { _, url, _ in
            let version = try #require(UInt64(try run(url, "kv put app/a old").text.dropLast()))
            let milliseconds = version >> 18
            try #expect(run(url, "kv put app/a new").status == 0)
            try #expect(run(url, "kv get app/a --at \(milliseconds - 1)").status == 1)
            for time in ["\(milliseconds)", "\(milliseconds)000000"] {
                try #expect(run(url, "kv get app/a --at \(time)").text == "old")
            }
            let seconds = milliseconds / 1000 + 1
            try #require(
                poll(.seconds(20)) { try run(url, "kv count --at \(seconds)").status == 0 })
            let then = try run(url, "kv get app/a --at \(seconds)").text
            try #expect(run(url, "kv put app/a newest").status == 0)
            try #expect(run(url, "kv undo --prefix app/ --to \(seconds)").status == 0)
            try #expect(["old", "new"].contains(then) && run(url, "kv get app/a").text == then)
        }
    }

    @Test func aDeletedFolderIsRestoredByThePrintedCommands() throws {
        try withNode { _, url, _ in
            let before = try run(url, "kv put app/a 1").text.dropLast()
            let deletion = try run(url, "kv delete --prefix app/ --yes")
            #expect(deletion.text == "1 key removed\n")
            let forgotten = try run(url, "kv undo app/ --to \(before)").messages
            let advice = "try: martlet kv undo --to \(before) --prefix app/ --dry-run\n"
            #expect(forgotten.hasSuffix(advice), "\(forgotten)")
            let undo = try #require(deletion.messages.firstMatch(of: /undo: martlet (.*) +#/))
            try #expect(run(url, String(undo.1)).text.hasPrefix("1 key restored"))
            try #expect(run(url, "kv get app/a").text == "1")
        }
    }

    @Test(arguments: [
        ("kv undo a --to 2026-12-24T18:00:00", "It has no time zone."),
        ("kv undo a --to 47185920000000000", "A number of 17 digits is neither a version"),
        ("kv put a 1 --ttl 1798135200", "which is a Unix time and not a duration"),
        ("kv get a --at yesterday", "It must be an age such as 5m, a time such as"),
        ("kv undo --to 5m", "Give a key, --prefix or --all, and only one of them."),
        ("kv undo a --all --to 5m", "Give a key, --prefix or --all, and only one of them."),
        ("kv undo a --to 5m --yes", "--yes goes with --all."),
        ("kv undo a", "Missing expected argument '--to <time>'"),
        ("undo a --to 5m", "unknown command undo. Did you mean kv undo?"),
    ]) func misuse(_ command: String, _ fact: String) throws {
        let outcome = try run("http://127.0.0.1:1", command)
        #expect(outcome.status == 64)
        #expect(outcome.messages.contains(fact), "\(outcome.messages)")
    }
}
