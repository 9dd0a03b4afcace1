// Transactions of real clients are strictly serializable, and repeated requests take effect once,
// while a minority of three or five nodes is killed, paused or cut off, and after all are killed.
//
// Each fault happens once. With HISTORY_MINUTES=10 they repeat for that long, hit followers too and
// last for up to several seconds. Partitions need root, and are left out otherwise.
import Base
import Foundation
import Glibc
import HTTP
import ProcessSupport
import Testing

@Suite struct AppendListTests {
    @Test(arguments: [3, 5]) func theHistoryHasNoAnomaly(size: Int) async throws {
        let folder = try makeFolder()
        defer { try? FileManager.default.removeItem(at: folder) }
        let network = NodeNetwork.isPossible ? try NodeNetwork(nodes: 1...size) : nil
        let nodes = try await ThreeNodes(in: folder, started: size, on: network)
        let record = ListRecord()
        let urls = (1...size).map { nodes.url($0) }
        var faults = FaultSchedule(nodes: nodes, all: 1...size, network: network, record: record)
        try await withThrowingTaskGroup(of: Void.self) { group in
            for number in 0..<5 {
                group.addTask {
                    var client = try ListClient(number, of: urls, record: record)
                    try await client.run()
                }
            }
            try await faults.run()
            record.with { $0.isOver = true }
            try await group.waitForAll()
        }
        let state = record.with { $0 }
        let history = ListHistory(transactions: state.transactions, lists: try await lists(nodes))
        if let anomaly = history.firstAnomaly() {
            let file = try makeFolder().appending(path: "history.txt")
            let lines = history.transactions.map { "\($0)" } + history.lists.map { "\($0)" }
            try Data(lines.joined(separator: "\n").utf8).write(to: file)
            Issue.record(violation("\(anomaly); the history is in \(file.path)"))
        }
        #expect(!history.lists.isEmpty)
        print(
            """
            \(size) nodes, \(faults.count) faults: \(state.transactions.count) transactions, \
            \(state.onePhaseCommits) commits in one phase and \(state.twoPhaseCommits) in two, \
            \(state.replays) replays, \(state.lostResponses) lost responses
            """)
    }

    /// Reads all lists in one snapshot.
    private func lists(_ nodes: ThreeNodes) async throws -> [String: [Int]] {
        let scans = ["a", "z"].map { #"{"op":"scan","prefix":"\#($0)","limit":10000}"# }
        let request = ClientRequest.post("/v1/txn", #"{"then":\#(jsonArray(scans))}"#)
        var pages: [TransactionResponse.Result]?
        try await nodes.wait("the final lists") {
            pages = try TransactionResponse(try await nodes.send(request, at: 1)).results
            return pages != nil
        }
        let entries = try #require(pages).flatMap { $0.entries ?? [] }
        return Dictionary(uniqueKeysWithValues: entries.map { ($0.key, ListClient.list($0.value)) })
    }
}

private struct FaultSchedule {
    private enum Fault: CaseIterable { case kill, pause, partition, killAll }

    /// In a long run a fault lasts for up to twice a lock's TTL.
    private static let faultMillisecondsMax = 4_000

    let nodes: ThreeNodes
    let all: ClosedRange<Int>
    let network: NodeNetwork?
    let record: ListRecord
    var count = 0
    var chance = SeededGenerator(seed: testSeed)

    mutating func run() async throws {
        let minutes = try #require(
            Int(ProcessInfo.processInfo.environment["HISTORY_MINUTES"] ?? "0"))
        let end = ContinuousClock.now + .seconds(60 * minutes)
        try await awaitCommits("before the faults")
        for fault in Fault.allCases { try await inject(fault, hitsLeader: true, atLeast: .zero) }
        while ContinuousClock.now < end, let fault = Fault.allCases.randomElement(using: &chance) {
            let milliseconds = Int.random(in: 0...Self.faultMillisecondsMax, using: &chance)
            let hitsLeader = Bool.random(using: &chance)
            try await inject(fault, hitsLeader: hitsLeader, atLeast: .milliseconds(milliseconds))
        }
    }

    private mutating func inject(
        _ fault: Fault, hitsLeader: Bool, atLeast duration: Duration
    ) async throws {
        let leader = try await nodes.leader()
        let followers = all.filter { $0 != leader }.shuffled(using: &chance)
        let candidates = (hitsLeader ? [leader] : []) + followers
        let victims = fault == .killAll ? Array(all) : Array(candidates.prefix(all.count / 2))
        for victim in victims {
            switch fault {
            case .kill, .killAll: try nodes.signal(victim, SIGKILL)
            case .pause: try nodes.signal(victim, SIGSTOP)
            case .partition:
                for other in all where !victims.contains(other) { try network?.cut(victim, other) }
            }
        }
        if fault != .killAll {
            try await Task.sleep(for: duration)
            try await awaitCommits("during the \(fault) of \(victims)")
        }
        for victim in victims {
            switch fault {
            case .kill, .killAll: try nodes.start(victim)
            case .pause: try nodes.signal(victim, SIGCONT)
            case .partition: try network?.heal()
            }
        }
        try await awaitCommits("after the \(fault) of \(victims)")
        for (node, program) in nodes.programs {
            try #require(program.isRunning, "store \(node) has crashed: \(program.messages)")
        }
        count += 1
    }

    /// Waits for two more of each: one-phase commits, two-phase commits and replays.
    private func awaitCommits(_ situation: String) async throws {
        func counts() -> [Int] {
            record.with { [$0.onePhaseCommits, $0.twoPhaseCommits, $0.replays] }
        }
        let before = counts()
        try await nodes.wait("commits \(situation)") {
            zip(before, counts()).allSatisfy { $0 + 2 <= $1 }
        }
    }
}
