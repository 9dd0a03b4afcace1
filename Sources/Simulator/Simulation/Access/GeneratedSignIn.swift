/// Scenarios from a seed, in which subjects work and renew their JWTs between faults, while their
/// issuer rotates its keys, fails and hangs.
///
/// A fault follows a burst of requests within the time that their verifications, fetches and
/// commits take. All subjects use the same few names for their writes, and repeat them.
internal import Base

package struct GeneratedSignIn {
    private var generator: SeededGenerator
    private var lines: [String]
    private let nodeCount: Int
    private var round = 0

    /// One name is the beginning of another.
    private static let subjects = ["a", "ab", "c"]
    private static let groups = ["red", "blue"]
    private static let rounds = 5

    private init(seed: UInt64) {
        generator = SeededGenerator(seed: seed)
        nodeCount = [3, 3, 1, 5, 3, 1][Int(seed % 6)]
        lines = ["set seed \(seed)", "set cores \(generator.pick(1...2))", "cluster \(nodeCount)"]
    }

    package static func text(seed: UInt64) -> String {
        var scenario = GeneratedSignIn(seed: seed)
        scenario.begin()
        for _ in 0..<rounds { scenario.playRound() }
        // Wakes region 1, whose followers have not heard how its time follows the changed clocks.
        scenario.add("token grant last at 1", "token await")
        return scenario.lines.joined(separator: "\n") + "\n"
    }

    private mutating func add(_ new: String...) { lines += new }

    private mutating func node() -> Int { generator.pick(1...nodeCount) }

    private mutating func begin() {
        add("lead 1", "run 50")
        if generator.chance(1, in: 2) { add("split kv:b", "await splits", "await regions") }
        add("token grant root at 1", "token await", "token grant users at \(node())", "token await")
        for subject in Self.subjects { renew(subject) }
    }

    private mutating func playRound() {
        round += 1
        let (owner, name) = (generator.pick(Self.subjects), "T\(round)")
        renew(owner)
        send("begin \(name)", as: owner)
        add("jwt await")
        for folder in [owner] + Self.groups { send("put \(name) \(folder)", as: owner) }
        use()
        add("jwt await")
        changeIssuer()
        changeTokens()
        for subject in Self.subjects where generator.chance(1, in: 2) { renew(subject) }
        use()
        send("commit \(name)", as: generator.pick([owner] + Self.subjects))
        let longest = 1 << generator.pick(6...18)
        add("run \(generator.pick(1...longest))us")
        // These requests may meet a fetch that began before their key existed.
        if generator.chance(1, in: 4) { changeIssuer() }
        if generator.chance(2, in: 3) { fault() }
        renew(generator.pick(Self.subjects))
        use()
        recover()
        send("commit \(name)", as: owner)
        add("jwt await", "token await", "run \(generator.pick([10, 1_000, 4_000, 10_000]))")
        // No request is on its way, so each is judged by one setting of the clock.
        if generator.chance(1, in: 4) { add("clock \(node()) \(generator.pick(-4_000...4_000))") }
    }

    private mutating func renew(_ subject: String) {
        let groups = Self.groups.filter { _ in generator.chance(1, in: 2) }
        let seconds = generator.pick([1, 3, 8, 600, 600])
        add((["jwt issue \(subject) \(seconds)"] + groups).joined(separator: " "))
    }

    private mutating func send(_ words: String, as subject: String) {
        add("jwt \(words) as \(subject) at \(node())")
    }

    private mutating func use() {
        for _ in 0..<5 {
            let subject = generator.pick(Self.subjects)
            let folder = generator.pick([subject, subject, subject, "ab"] + Self.groups)
            let payment = "pay K\(generator.pick(round - 1...round))"
            send(generator.pick(["get \(folder)", "watch \(folder)", payment]), as: subject)
        }
        guard generator.chance(1, in: 6) else { return }
        add("jwt \(generator.pick(["forge", "tamper"])) x 600")
        send("pay K\(round)", as: "x")
    }

    private mutating func changeIssuer() {
        if generator.chance(1, in: 3) { add("jwt rotate") }
        if generator.chance(1, in: 2) { add("jwt withdraw") }
        add(generator.chance(1, in: 5) ? "jwt down" : "jwt up")
        add("jwt fetches \(generator.pick([1, 1, 20, 300, 2_000, 9_000]))")
        add("jwt verifications \(generator.pick(["50us", "50us", "3", "100"]))")
    }

    /// No token is created after its revocation, as `TokenRights` requires.
    private mutating func changeTokens() {
        guard generator.chance(1, in: 2) else { return }
        let change =
            round < Self.rounds - 1 ? "grant reds" : "revoke \(generator.pick(["reds", "users"]))"
        add("token \(change) at \(node())")
    }

    private mutating func fault() {
        let victim = node()
        let others = (1...nodeCount).filter { $0 != victim }.map(String.init)
        switch generator.pick(0...6) {
        case 0: add("crash leader")
        case 1: add("crash \(victim)")
        case 2: lines += (1...nodeCount).map { "crash \($0)" }
        case 3: add("pause \(victim)", "run \(generator.pick(1...2_000))", "resume \(victim)")
        case 4: add("lead \(victim)", "lead \(node())")
        case 5: add("jwt leave")
        default: add("partition \(victim) | \(others.joined(separator: " "))")
        }
    }

    /// Clients also ask while the nodes start.
    private mutating func recover() {
        add("run \(generator.pick([5, 50, 700, 700, 6_000]))")
        lines += (1...nodeCount).map { "start \($0)" }
        add("run \(generator.pick(1...30))")
        use()
        add("heal", "run 1000")
    }
}
