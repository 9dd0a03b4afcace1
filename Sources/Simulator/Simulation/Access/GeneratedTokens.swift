/// Scenarios from a seed, in which tokens are created, used and revoked between faults.
///
/// A fault follows a change within the few milliseconds that its steps take, so it meets each of
/// them in some seed. The requests of clients follow its answer at once.
internal import Base

package struct GeneratedTokens {
    private var generator: SeededGenerator
    private var lines: [String] = []
    private let nodeCount: Int

    private static let owners = ["a", "b", "c"]

    private init(seed: UInt64) {
        generator = SeededGenerator(seed: seed)
        nodeCount = [3, 3, 5, 1][Int(seed % 4)]
        lines = ["set seed \(seed)", "set cores \(1 + seed / 4 % 2)", "cluster \(nodeCount)"]
    }

    package static func text(seed: UInt64) -> String {
        var scenario = GeneratedTokens(seed: seed)
        scenario.lines.append("await leader")
        scenario.use()
        scenario.change("grant root")
        // The first attempt may have met a fault.
        scenario.recover()
        scenario.lines += ["token grant root at 1", "token await"]
        for owner in owners { scenario.change("grant \(owner)") }
        for owner in owners.dropLast() { scenario.change("revoke \(owner)") }
        return scenario.lines.joined(separator: "\n") + "\n"
    }

    private mutating func pick(_ range: ClosedRange<Int>) -> Int {
        Int.random(in: range, using: &generator)
    }

    private mutating func node() -> Int { pick(1...nodeCount) }

    private mutating func change(_ words: String) {
        if pick(0...2) == 0 { fault() }
        lines += ["token \(words) at \(node())", "run \(pick(1...(1 << pick(8...14))))us"]
        if pick(0...1) == 0 { fault() }
        lines.append("token await")
        use()
        if pick(0...2) > 0 { recover() }
    }

    private mutating func fault() {
        let victim = node()
        let others = (1...nodeCount).filter { $0 != victim }.map(String.init)
        switch pick(0...4) {
        case 0: lines.append("crash leader")
        case 1: lines.append("crash \(victim)")
        case 2: lines += ["crash \(victim)", "start \(victim)"]
        default: lines.append("partition \(victim) | \(others.joined(separator: " "))")
        }
    }

    /// Clients also ask while the nodes start.
    private mutating func recover() {
        lines += (1...nodeCount).map { "start \($0)" } + ["run \(pick(1...30))"]
        use()
        lines += ["heal", "run 1000"]
    }

    private mutating func use() {
        for _ in 0..<6 {
            let action = ["get", "get", "branch", "repeatable", "follow"][pick(0...4)]
            let owner = Self.owners[pick(0...2)]
            let token = [owner, owner, "root", "-", Self.owners[pick(0...2)]][pick(0...4)]
            lines.append("token \(action) \(owner) as \(token) at \(node())")
        }
        lines += ["token intrude at \(node())", "token await"]
    }
}
