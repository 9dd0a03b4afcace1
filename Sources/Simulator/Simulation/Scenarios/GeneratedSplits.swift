/// Generates short scenarios around splits, as `GeneratedScenario` does for consensus.
///
/// The keys change rarely, so that the checkers can attribute each result to one request.
internal import Base

package struct GeneratedSplits {
    private static let keys = ["a", "b", "b/1", "b/2", "z"]

    private var generator: SeededGenerator
    private var lines: [String] = []
    private var borders: [String] = []
    private var founders = 3
    private var lastValue = 0

    private init(seed: UInt64) { generator = SeededGenerator(seed: seed) }

    package static func text(seed: UInt64) -> String {
        var author = GeneratedSplits(seed: seed)
        author.begin(seed: seed)
        for _ in 0..<author.pick(1...2) { author.addEpisode() }
        return author.lines.joined(separator: "\n") + "\n"
    }

    private mutating func pick(_ range: ClosedRange<Int>) -> Int {
        Int.random(in: range, using: &generator)
    }

    private mutating func node() -> Int { pick(1...founders) }

    private mutating func key() -> String { Self.keys[pick(0...Self.keys.count - 1)] }

    private mutating func add(_ lines: String...) { self.lines += lines }

    private mutating func sometimes(_ lines: String...) {
        if generator.chance(1, in: 2) { self.lines += lines }
    }

    /// Advances the time by a few steps of a protocol.
    private mutating func step() { add("run \(pick(100...5_000))us") }

    private mutating func split() {
        if let border = borders.popLast() { add("split \(border)") }
    }

    private mutating func writeAll(at node: Int, _ expiry: String = "") {
        for key in Self.keys {
            lastValue += 1
            add("write \(key)=\(lastValue)\(expiry) at \(node)")
        }
    }

    private mutating func readAll(at node: Int) {
        add("read \(Self.keys.shuffled(using: &generator).joined(separator: " ")) at \(node)")
    }

    private mutating func restart(_ node: Int) {
        sometimes("flush \(node)")
        add("crash \(node)", "start \(node)")
    }

    private mutating func isolate(_ node: Int) {
        add("partition \(node)")
    }

    private mutating func begin(seed: UInt64) {
        borders = Self.keys.dropFirst().shuffled(using: &generator)
        founders = [2, 3, 3, 3, 3, 5][pick(0...5)]
        add("set seed \(seed)", "set log-bytes 0")
        sometimes("set cores 2")
        sometimes("set apply \(pick(100...10_000))")
        sometimes("set cold 5", "set read \(pick(100...30_000))")
        add("cluster \(founders) spare 1", "lead 1")
        writeAll(at: 1)
        add("await answers")
        // The first split needs a connection to every member.
        split()
        add("await splits", "await regions", "run 50")
        sometimes("lead \(node()) of a")
    }

    private mutating func addEpisode() {
        switch pick(0...11) {
        case 0: lagDuringSplit()
        case 1, 2: missSplits()
        case 3: restartDuringSplits()
        case 4: changeMembers()
        case 5: expireAndSplit()
        case 6: voteBeforeSplit()
        case 7: readAcrossSplit()
        case 8: splitDuringRangeDelete()
        default: interruptRangeDelete()
        }
        add("heal")
        for node in 1...founders { add("start \(node)", "resume \(node)", "lag \(node) 0") }
        add("run 1000", "await regions", "await answers", "run 1")
        readAll(at: node())
        add("await answers")
        writeAll(at: node())
        add("await answers")
    }

    /// Reads wait at a node that applies a split late, while the new region accepts writes.
    private mutating func lagDuringSplit() {
        let slow = node()
        add("lead \(slow) of \(borders.last ?? "a")", "lag \(slow) \(pick(500...1_500))")
        split()
        for _ in 0..<pick(2...5) {
            add("run \(pick(200...700))")
            writeAll(at: slow % founders + 1)
            add("run 40", "read \(key()) at \(slow)")
            readAll(at: slow)
        }
    }

    /// Follower reads wait for the entry of a split, while the new region accepts writes.
    private mutating func readAcrossSplit() {
        let (late, border) = (pick(min(2, founders)...founders), borders.last ?? "a")
        add("lead 1 of \(border)", "run 20", "hold 1 > \(late)")
        split()
        add("run 80")
        writeAll(at: 1)
        add("run 60")
        let moved = Self.keys.last { $0 < border } ?? border
        for _ in 0..<8 { add("read \(moved) at \(late)") }
        add("run 5", "heal", "cut \(late) of \(moved)", "run 100")
    }

    private mutating func splitDuringRangeDelete() {
        let coordinator = node()
        add("erase-all at \(coordinator)")
        for _ in 0..<pick(1...4) { step() }
        restart(coordinator)
        for _ in 0..<3 {
            add("run \(pick(1...500))")
            split()
        }
    }

    /// A node misses splits, and then receives the logs or snapshots of its regions in any order.
    private mutating func missSplits() {
        let away = node()
        isolate(away)
        add("run 1000")
        for _ in 0..<pick(1...3) {
            split()
            add("run 100")
            writeAll(at: away % founders + 1)
            add("run 100")
            guard generator.chance(2, in: 3) else { continue }
            for node in 1...founders { add("flush \(node)") }
        }
        for _ in 0..<pick(1...4) {
            add(
                "heal", "cut \(away) of \(key())", "run \(pick(1...400))",
                "read \(key()) at \(away)")
            if generator.chance(1, in: 2) { split() }
            step()
            if generator.chance(1, in: 3) { restart(away) }
        }
    }

    private mutating func restartDuringSplits() {
        for _ in 0..<pick(1...3) {
            split()
            for _ in 0..<pick(1...3) { step() }
            writeAll(at: node())
            for _ in 0..<pick(1...6) { step() }
        }
        for node in 1...founders where generator.chance(2, in: 3) { restart(node) }
    }

    /// A store joins or leaves while a region splits or cannot reach one of its replicas.
    private mutating func changeMembers() {
        add("lead 1 of z")
        sometimes("cut \(node()) of a")
        sometimes("add \(founders + 1) at 1", "run \(pick(1...100))")
        split()
        step()
        add("remove \(founders) at 1")
        step()
        split()
        add("run \(pick(1...1_000))")
        if generator.chance(1, in: 2) { restart(node()) }
        founders = max(1, founders - 1)
    }

    /// Values that have expired stay absent in a new region, even if all clocks are set back.
    private mutating func expireAndSplit() {
        writeAll(at: node(), " for 1")
        add("run 1500")
        readAll(at: node())
        add("await answers")
        split()
        add("run \(pick(1...100))")
        for node in 1...founders { add("crash \(node)", "clock \(node) -60000") }
    }

    /// A replica takes part in the elections of a region whose split it applies later.
    private mutating func voteBeforeSplit() {
        let (late, border) = (node(), borders.last ?? "a")
        add("cut \(late) of \(border)", "run 700")
        split()
        for _ in 0..<pick(1...6) { step() }
        isolate(node())
        add("run \(pick(1...700))")
        restart(late)
        writeAll(at: node())
        add("run \(pick(1...700))")
    }

    /// Clients read while a range delete is slow in one region or loses its coordinator.
    private mutating func interruptRangeDelete() {
        if generator.chance(1, in: 2) { split() }
        step()
        sometimes("await splits", "lead \(node()) of \(key())")
        let coordinator = node()
        add("erase-all at \(coordinator)")
        for _ in 0..<pick(1...6) { step() }
        switch pick(0...5) {
        case 0: restart(coordinator)
        case 1: add("pause \(coordinator)")
        case 2: isolate(node())
        case 3: add("lag \(node()) \(pick(10...900))")
        case 4: add("cut \(node()) of \(key())")
        default: split()
        }
        for _ in 0..<pick(1...4) {
            readAll(at: node())
            add("\(["count", "scan"][pick(0...1)]) at \(node())")
            step()
            sometimes("run \(pick(1...2_000))")
        }
        if generator.chance(1, in: 3) { writeAll(at: node()) }
    }
}
