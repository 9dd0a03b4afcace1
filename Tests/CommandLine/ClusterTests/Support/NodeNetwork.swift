// A private network: one namespace per node, connected by a bridge. Partitions are blackhole
// routes, which drop packets silently. Clients always reach all nodes.
//
// It requires root. Packet loss requires nftables. Only the simulator tests delays, because many
// kernels lack the necessary traffic control.
import Foundation
import ProcessSupport
import Testing

final class NodeNetwork {
    private let name: String
    private let prefix: String
    private let nodes: ClosedRange<Int>
    private static let tool = URL(filePath: "/usr/sbin/ip")
    private static let filter = URL(filePath: "/usr/sbin/nft")

    /// Whether tests can create a network on this machine.
    static let isPossible: Bool = {
        guard geteuid() == 0, FileManager.default.isExecutableFile(atPath: tool.path) else {
            return false
        }
        do {
            _ = try NodeNetwork()
            return true
        } catch {
            return false
        }
    }()

    /// Whether this machine also supports packet loss.
    static let losesPackets: Bool = {
        guard isPossible, FileManager.default.isExecutableFile(atPath: filter.path) else {
            return false
        }
        do {
            try NodeNetwork().lose(percent: 1)
            return true
        } catch {
            return false
        }
    }()

    init(nodes: ClosedRange<Int> = ThreeNodes.all) throws {
        self.nodes = nodes
        let number = Int.random(in: 0..<100_000)
        name = "mt\(number)"
        prefix = "10.\(200 + number % 50).\(number / 50 % 250)"
        try ip("link", "add", name, "type", "bridge")
        try ip("addr", "add", "\(prefix).254/24", "dev", name)
        try ip("link", "set", name, "up")
        for node in nodes {
            let (inside, outside) = (space(node), "\(name)v\(node)")
            try ip("netns", "add", inside)
            try ip("link", "add", outside, "type", "veth", "peer", "name", "eth0", "netns", inside)
            try ip("link", "set", outside, "master", name, "up")
            try ip("-n", inside, "addr", "add", "\(host(node))/24", "dev", "eth0")
            try ip("-n", inside, "link", "set", "eth0", "up")
            try ip("-n", inside, "link", "set", "lo", "up")
        }
    }

    deinit {
        // Errors are expected if the initializer created only a part.
        for node in nodes { try? ip("netns", "del", space(node)) }
        try? ip("link", "del", name)
    }

    private struct Refused: Error { var messages: String }

    private func ip(_ arguments: String...) throws {
        var program = Program(arguments: arguments)
        program.executable = Self.tool
        let outcome = try program.run()
        guard outcome.status == 0 else {
            throw Refused(messages: "ip \(arguments.joined(separator: " ")): \(outcome.messages)")
        }
    }

    private func space(_ node: Int) -> String { "\(name)n\(node)" }

    func host(_ node: Int) -> String { "\(prefix).\(node)" }

    /// Returns a program that runs in the node's namespace.
    func placed(_ program: Program, at node: Int) -> Program {
        var inside = program
        inside.arguments =
            ["netns", "exec", space(node), program.executable.path] + program.arguments
        inside.executable = Self.tool
        return inside
    }

    /// Drops all packets from `sender` to `receiver`.
    func cut(from sender: Int, to receiver: Int) throws {
        try ip("-n", space(sender), "route", "replace", "blackhole", "\(host(receiver))/32")
    }

    /// Drops all packets in both directions.
    func cut(_ one: Int, _ other: Int) throws {
        try cut(from: one, to: other)
        try cut(from: other, to: one)
    }

    /// Drops this share of the packets between nodes from now on.
    func lose(percent: Int) throws {
        let hosts = nodes.map { host($0) }.joined(separator: ", ")
        let rules = """
            table ip loss {
                chain input {
                    type filter hook input priority 0;
                    ip saddr { \(hosts) } numgen random mod 100 < \(percent) drop
                }
            }
            """
        for node in nodes {
            try ip("netns", "exec", space(node), Self.filter.path, rules)
        }
    }

    func heal() throws {
        for node in nodes {
            try ip("-n", space(node), "route", "flush", "type", "blackhole")
        }
    }
}
