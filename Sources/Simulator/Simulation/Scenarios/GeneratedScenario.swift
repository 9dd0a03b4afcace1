/// Generates short scenarios from a seed.
///
/// A random simulation needs thousands of runs to reach a specific order of events. A generated
/// scenario takes milliseconds and aims at the critical cases of consensus: requests to a deposed
/// leader, restarts of voters, concurrent membership changes, and very short terms. Nodes and
/// delays are random. `martlet-sim scenario` replays the text.
internal import Base

package enum GeneratedScenario {
    package static func text(seed: UInt64) -> String {
        var author = Author(seed: seed)
        return author.write()
    }
}

private struct Author {
    private var generator: SeededGenerator
    private let seed: UInt64
    private var lines: [String] = []
    /// The numbers of initial members, and of stores that may join.
    private var founders = 3
    private var spares = 0
    private var lastValue = 0

    init(seed: UInt64) {
        self.seed = seed
        generator = SeededGenerator(seed: seed)
    }

    private mutating func pick(_ range: ClosedRange<Int>) -> Int {
        Int.random(in: range, using: &generator)
    }

    private mutating func sometimes(_ lines: String...) {
        if generator.chance(1, in: 2) { self.lines += lines }
    }

    private mutating func run(_ range: ClosedRange<Int>) { lines.append("run \(pick(range))") }

    private mutating func change(at node: Int) {
        lastValue += 1
        lines.append("write a=\(lastValue) at \(node)")
    }

    /// Sends two requests, to reach both cores of a node.
    private mutating func ask(_ node: Int) {
        let words = ["read a", "read a", "replace a=r\(lastValue)", "create a=c\(lastValue)"]
        for _ in 0..<2 { lines.append("\(words[pick(0...3)]) at \(node)") }
    }

    private func list(_ nodes: [Int]) -> String { nodes.map(String.init).joined(separator: " ") }

    // MARK: A scenario

    mutating func write() -> String {
        lines = ["set seed \(seed)"]
        sometimes("set cores 2")
        sometimes("set window-entries 1", "set network \([5_000, 20_000][pick(0...1)])")
        sometimes("set log-bytes 0", "set apply 20000")
        if generator.chance(1, in: 3) { lines.append("set targeted-faults \(pick(1...9))") }
        founders = [1, 2, 3, 3, 3, 4, 5][pick(0...6)]
        spares = founders < 4 ? 2 : 1
        lines.append("cluster \(founders) spare \(spares)")
        lines.append("lead 1")
        change(at: 1)
        lines.append("await answers")
        if founders == 1 { grows() }
        if founders == 2 {
            leaves()
            return ending()
        }
        switch pick(0...17) {
        case 0: reigns()
        case 1 where spares == 2: joins()
        case 2: claims()
        case 3: falls()
        case 4 where founders > 3, 5 where founders > 3: falls()
        case 4, 6: lags()
        case 7: oversleeps()
        case 8: isReplaced()
        case 9, 10: comesBack()
        case 11 where spares == 2: isRenewed()
        default: succeeds()
        }
        return ending()
    }

    private mutating func ending() -> String {
        lines += ["heal", "run \(pick(100...1_000))", "read a at \(pick(1...founders))"]
        lines.append("await answers")
        return lines.joined(separator: "\n") + "\n"
    }

    /// Grows from one store to three. The leader may crash before a new voter learns of its
    /// promotion.
    private mutating func grows() {
        for store in 2...3 {
            lines.append("add \(store) at 1")
            if generator.chance(1, in: 2) {
                lines += ["run \(pick(100...9_000))us", "crash 1", "start 1", "await leader"]
                lines.append("add \(store) at 1")
            }
            lines.append("run 500")
        }
        founders = 3
        spares = 0
    }

    /// The vote requests of a transfer target are lost, so its term is ahead.
    private mutating func claims() {
        let successor = pick(2...founders)
        lines.append("transfer \(successor) at 1")
        for other in 1...founders where other != successor {
            lines.append("cut \(successor) > \(other)")
        }
        run(1...600)
        lines.append("heal")
        run(300...900)
        change(at: 1)
    }

    /// The leader crashes, and voters restart during the election.
    private mutating func falls() {
        lines.append("crash 1")
        run(230...400)
        for _ in 0..<pick(0...8) {
            let voter = pick(2...founders)
            lines += ["crash \(voter)", "start \(voter)", "run \(pick(500...15_000))us"]
        }
        lines.append("start 1")
        run(100...600)
    }

    /// A follower is partitioned until the log is compacted. It gets reads and restarts while it
    /// receives a snapshot.
    private mutating func lags() {
        let away = pick(2...founders)
        let others = (1...founders).filter { $0 != away }
        lines.append("partition \(away) | \(list(others))")
        if spares > 0 { sometimes("add \(founders + 1) at 1", "run 300") }
        for _ in 0..<pick(1...4) { change(at: 1) }
        run(50...400)
        for other in others { lines.append("flush \(other)") }
        run(1...20)
        change(at: 1)
        lines.append("heal")
        run(1...120)
        for _ in 0..<pick(0...8) {
            lines += ["read a at \(away)", "run \(pick(100...9_000))us"]
        }
        for _ in 0..<pick(0...3) {
            lines += ["crash \(away)", "start \(away)", "run \(pick(1...200))"]
        }
    }

    /// A follower learns of membership changes from a snapshot. It is then isolated with a store
    /// that does not know of its own removal.
    private mutating func isRenewed() {
        let away = pick(2...3)
        let gone = 5 - away
        lines += ["partition 1 \(gone) 4 5 | \(away)", "add 4 at 1", "run 500"]
        lines += ["add 5 at 1", "run 500", "partition 1 4 5 | \(gone) | \(away)"]
        lines.append("remove \(gone) at 1")
        run(300...600)
        change(at: 1)
        run(100...500)
        lines += ["flush 1", "flush 4", "flush 5", "run 50"]
        lines.append("partition 1 \(away) 4 5 | \(gone)")
        run(100...600)
        lines.append("partition 1 4 5 | \(away) \(gone)")
        change(at: 1)
        run(500...2_000)
        ask(away)
    }

    /// An isolated leader has a longer log than its successor, and then receives a snapshot.
    private mutating func isReplaced() {
        let others = Array(2...founders)
        lines.append("partition 1 | \(list(others))")
        for _ in 0..<pick(3...7) {
            change(at: 1)
            run(2...8)
        }
        lines.append("await leader \(list(others))")
        change(at: others[0])
        run(50...100)
        for other in others { lines.append("flush \(other)") }
        lines += ["run 20", "heal"]
        run(1...200)
        sometimes("crash 1", "start 1")
        run(100...400)
    }

    /// A paused follower receives old messages when it resumes.
    private mutating func oversleeps() {
        let sleeper = pick(2...founders)
        let others = (1...founders).filter { $0 != sleeper }
        lines.append("pause \(sleeper)")
        run(20...150)
        lines.append("partition \(sleeper) | \(list(others))")
        change(at: 1)
        run(1_000...4_000)
        lines.append("resume \(sleeper)")
        for _ in 0..<pick(2...8) { lines.append("read a at \(sleeper)") }
        run(1...100)
    }

    /// The leader is isolated, a new leader commits a write, and the old leader gets requests.
    private mutating func succeeds() {
        var others = Array(2...founders)
        others.shuffle(using: &generator)
        let (successor, voter) = (others[0], others[1])
        if generator.chance(1, in: 2) {
            // The successor's election timeout expires before those of the other followers.
            lines.append("cut 1 \(successor)")
            run(100...600)
        }
        let isPaused = generator.chance(1, in: 3)
        if isPaused {
            change(at: 1)
            run(1...10)
            lines += ["pause 1", "run \(pick(1...20))"]
        }
        let isHandedOver = !isPaused && generator.chance(1, in: 3)
        if isHandedOver { lines.append("transfer \(successor) at 1") }
        sometimes("crash \(voter)", "start \(voter)")
        if isHandedOver {
            for other in others { lines.append("cut \(other) > 1") }
        } else {
            lines.append("partition 1 | \(list(others))")
        }
        // These entries are only in the old leader's log and conflict with the new leader's.
        for _ in 0..<pick(0...2) { change(at: 1) }
        lines.append("await leader \(list(others))")
        change(at: successor)
        run(5...60)
        ask(1)
        run(1...200)
        if isPaused { lines.append("resume 1") }
        sometimes("flush \(successor)")
        run(10...600)
    }

    /// The leader of two stores removes itself. The other store leads before it learns the result.
    private mutating func leaves() {
        sometimes("cut 2 > 1")
        lines.append("remove 1 at 1")
        run(1...60)
        lines += ["cut 1 2", "crash 2", "start 2", "await leader 2"]
        change(at: 2)
        run(2...30)
        ask(1)
        run(1...200)
    }

    /// During an election some followers hear from the old leader again. They then receive the
    /// delayed vote requests, in any order.
    private mutating func comesBack() {
        var others = Array(2...founders)
        others.shuffle(using: &generator)
        // The leader needs all of `faithful` for a majority, and `rest` needs one of them.
        let (faithful, rest) = (others[..<(founders / 2)], others[(founders / 2)...])
        lines += rest.map { "cut 1 > \($0)" }
        run(50...600)
        lines += faithful.map { "cut 1 > \($0)" }
        lines.append("await candidate")
        let held = rest.flatMap { one in faithful.map { "hold \(one) > \($0)" } }
        lines += held
        run(20...280)
        lines += ["heal"] + held + rest.map { "cut 1 \($0)" }
        run(5...80)
        lines.append("partition 1 | \(list(Array(2...founders)))")
        lines.append("await leader \(list(Array(2...founders)))")
        change(at: rest.first ?? 2)
        run(2...60)
        ask(1)
        run(10...300)
    }

    /// Two stores join at once, and only some of the old voters learn of it.
    private mutating func joins() {
        let others = Array(2...founders)
        let new = [founders + 1, founders + 2]
        lines += ["partition 1 \(list(others)) | \(list(new))", "add \(new[0]) at 1"]
        run(50...200)
        lines += ["partition 1 \(list(new)) | \(list(others))", "add \(new[1]) at 1"]
        run(10...80)
        lines.append("heal")
        run(20...150)
        lines.append("partition 1 \(list(new)) | \(list(others))")
        change(at: 1)
        run(10...150)
        lines.append("await leader \(list(others))")
        change(at: others[0])
        run(50...300)
    }

    /// Each leader crashes before it has committed much (Raft, Figure 8).
    private mutating func reigns() {
        for _ in 0..<pick(3...7) {
            var all = Array(1...founders)
            all.shuffle(using: &generator)
            let majority = Array(all[..<(founders / 2 + 1)])
            lines.append("partition \(list(majority)) | \(list(Array(all[majority.count...])))")
            for node in majority { lines.append("start \(node)") }
            lines.append("await leader \(list(majority))")
            change(at: majority[0])
            lines += ["run \(pick(500...16_000))us", "crash leader"]
        }
    }
}
