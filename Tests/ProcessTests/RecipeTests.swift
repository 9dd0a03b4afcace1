// The programs in docs/recipes.md, as a reader saves them: alone, at once, and when one fails.
import Foundation
import ProcessSupport
import Testing

@Suite struct RecipeTests {
    /// Saves the blocks whose first line is a file name in a comment.
    private func save(
        in folder: URL, _ changes: KeyValuePairs<String, String> = [:]
    ) throws {
        let page = try ReadmeTests.text("docs/recipes.md")
        let blocks = page.matches(of: #/```(?:python|sh)\n(# (\S+)\n(?s:.*?))```/#)
        try #require(blocks.count == 6)
        for block in blocks {
            try Data(block.1.utf8).write(to: folder.appending(path: String(block.2)))
        }
        for (file, change) in changes {
            let path = folder.appending(path: file)
            let words = change.components(separatedBy: " -> ")
            let (old, new) = (words[0], words[1])
            let text = try String(contentsOf: path, encoding: .utf8)
            try #require(text.contains(old), "\(file) has no \(old)")
            try Data(text.replacing(old, with: new).utf8).write(to: path)
        }
    }

    private func shell(_ script: String, _ url: String, in folder: URL) throws -> Program {
        var program = Program("-euc", "martlet() { \"$MARTLET\" \"$@\"; }; \(script)").in(folder)
            .with("MARTLET", Program.binary.path).with("MARTLET_URL", url)
        program.executable = URL(filePath: "/bin/bash")
        return program
    }

    private func output(_ script: String, _ url: String, in folder: URL) throws -> String {
        let outcome = try shell(script, url, in: folder).run(within: .seconds(120))
        #expect(outcome.status == 0, "\(outcome.messages)")
        return outcome.text
    }

    @Test func thePageShowsWhatHappens() throws {
        let steps = ReadmeTests.steps(in: try ReadmeTests.text("docs/recipes.md"))
        #expect(steps.count == 9)
        try RecordedNode.run { node in
            try save(in: node.folder)
            try ReadmeTests.follow(steps, node)
        }
    }

    @Test func transfersAtTheSameTimeKeepTheSum() throws {
        try withNode { _, url, folder in
            try save(in: folder)
            let text = try output(
                """
                martlet kv put a 20 > /dev/null; martlet kv put b 20 > /dev/null
                for worker in 1 2 3 4; do
                    for n in 1 2 3 4 5; do
                        python3 transfer.py a b 7 || true; python3 transfer.py b a 5 || true
                    done 2> /dev/null > "moved$worker" &
                done; wait
                cat moved* | wc -l; martlet kv get a; echo; martlet kv get b
                """, url, in: folder)
            let numbers = text.split(separator: "\n").compactMap { Int($0) }
            try #require(numbers.count == 3, "\(text)")
            #expect(numbers[0] > 10 && numbers[1] + numbers[2] == 40, "\(text)")
            #expect(numbers[1] >= 0 && numbers[2] >= 0, "\(text)")
        }
    }

    /// The third response, which is lost, is that of the committed transfer.
    @Test func aTransferSurvivesALostResponse() throws {
        try withNode("--failpoints", "http.answer=2*off->1*return(closed)") { _, url, folder in
            try save(in: folder)
            let text = try output(
                """
                martlet kv put a 100 > /dev/null; python3 transfer.py a b 30 > /dev/null
                martlet kv scan; curl -s $MARTLET_URL/metrics | grep ^martlet_txn_replays_total
                """, url, in: folder)
            #expect(text == "a\t70\nb\t30\nmartlet_txn_replays_total 1\n")
        }
    }

    /// The file is read, and written a moment later: without the lock, steps would be lost.
    @Test func aLockHasOneHolder() throws {
        try withNode { _, url, folder in
            try save(in: folder, ["lock.py": "sleep(0.5) -> sleep(0.05)"])
            let text = try output(
                """
                echo 0 > count
                step='n=$(cat count); sleep 0.05; echo $((n + 1)) > count; echo $TOKEN >> tokens'
                for worker in 1 2 3 4; do
                    for n in 1 2 3; do python3 lock.py count sh -c "$step"; done &
                done; wait
                cat count; sort -nu tokens | cmp - tokens; martlet kv count
                """, url, in: folder)
            #expect(text == "12\n0\n")
        }
    }

    /// With short times: the work takes longer than the lock lives without renewal.
    @Test func aLockIsRenewedAndItsLossEndsTheWork() throws {
        try withNode { _, url, folder in
            try save(
                in: folder,
                [
                    "lock.py": "\"ttl_seconds\": 30 -> \"ttl_seconds\": 2",
                    "lock.py": "timeout=10 -> timeout=0.3",
                ])
            let text = try output(
                """
                python3 lock.py a sh -c 'echo first; sleep 3; echo first' &
                until martlet kv get lock/a > /dev/null 2>&1; do sleep 0.01; done
                python3 lock.py a echo second
                python3 lock.py a sh -c 'echo third; exec sleep 60' &
                until martlet kv get lock/a > /dev/null 2>&1; do sleep 0.01; done
                martlet kv delete lock/a > /dev/null
                wait $! || echo lost
                """, url, in: folder)
            #expect(text == "first\nfirst\nsecond\nthird\nlost\n")
        }
    }

    @Test func aFailedLeaderIsReplaced() throws {
        try withNode { _, url, folder in
            try save(
                in: folder,
                ["leader.sh": ":10} -> :2}", "leader.sh": "sleep 2 -> sleep 0.2"])
            func candidate() throws -> RunningProgram {
                try shell("exec bash leader.sh", url, in: folder).start()
            }
            let first = try candidate()
            defer { first.kill() }
            #expect(poll(.seconds(20)) { first.output == Data("leader\n".utf8) })
            let second = try candidate()
            defer { second.kill() }
            #expect(poll(.seconds(20)) { second.output == Data("follower\n".utf8) })
            #expect(first.output == Data("leader\n".utf8))
            first.send(SIGKILL)
            #expect(poll(.seconds(20)) { second.output == Data("follower\nleader\n".utf8) })
        }
    }

    @Test func eachJobIsDoneOnceByOneOfManyWorkers() throws {
        try withNode { _, url, folder in
            try save(in: folder, ["worker.py": "sleep(1) -> sleep(0.05)"])
            let jobs = (0..<100).map { #"{"key":"job/\#($0)","value":"echo \#($0) >> done"}"# }
            try Data(jobs.joined(separator: "\n").utf8).write(to: folder.appending(path: "jobs"))
            func transactions() throws -> Int {
                let text = try Tool.curl("\(url)/metrics").text
                let rows = text.matches(
                    of: /(?m)^martlet_http_requests_total\{[^}]*route="\/v1\/txn"[^}]*\} (\d+)/)
                return rows.compactMap { Int($0.1) }.reduce(0, +)
            }
            let text = try output(
                """
                martlet kv import jobs
                for worker in 1 2 3 4 5; do python3 worker.py & done; wait
                sort -n done | tr '\\n' ' '; martlet kv count
                """, url, in: folder)
            let numbers = (0..<100).map { "\($0) " }.joined()
            #expect(text == "100 entries imported\n\(numbers)0\n")
            // Workers that wait for the last jobs ask again.
            let count = try transactions()
            #expect(200...300 ~= count, "\(count) requests for 100 jobs")
        }
    }

    /// The claim of a worker that has failed expires.
    @Test func aJobOfAFailedWorkerIsDoneByAnother() throws {
        try withNode { _, url, folder in
            try save(in: folder, ["worker.py": ": 60} -> : 2}"])
            let text = try output(
                """
                martlet kv put job/1 '[ -e begun ] && echo done || { touch begun; sleep 5; }' \
                    > /dev/null
                python3 worker.py & until [ -e begun ]; do sleep 0.01; done; kill -9 $!
                python3 worker.py; martlet kv count
                """, url, in: folder)
            #expect(text == "done\n0\n")
        }
    }
}
