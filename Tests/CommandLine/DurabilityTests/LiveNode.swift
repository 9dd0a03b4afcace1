// A `martlet serve` process that may be killed at any moment, and what the kernel says about it.
import Foundation
import ProcessSupport
import Testing

final class LiveNode {
    let port: UInt16
    private let program: RunningProgram

    /// `prefix` comes before the program's own words, as in `nsenter --mount …`.
    init(
        data: String, prefix: [String] = [], options: [String] = [], isAwaited: Bool = true
    ) throws {
        let words =
            prefix + [
                Program.binary.path, "serve", "--data-dir", data, "--listen", "127.0.0.1:0",
                "--log-format", "json", "--log-level", "notice",
            ]
        program = try Tool.named(words[0], words.dropFirst() + options).start()
        guard isAwaited else {
            port = 0
            return
        }
        do {
            let port = try program.readyURL().split(separator: ":").last
            self.port = try #require(port.flatMap { UInt16($0) })
        } catch {
            program.kill()
            throw error
        }
    }

    var pid: pid_t { program.pid }

    var messages: String { program.messages }

    /// Bytes that the kernel holds of the node's answers, for each connection that has any
    /// (`tx_queue` of /proc/net/tcp).
    func sendQueues() throws -> [Int] {
        // By a handle: a file of /proc says that it has no bytes until it is read.
        let file = try #require(FileHandle(forReadingAtPath: "/proc/net/tcp"))
        let table = String(decoding: try file.readToEnd() ?? Data(), as: UTF8.self)
        let mine = ":" + String(port, radix: 16, uppercase: true)
        return table.split(separator: "\n").dropFirst().compactMap { line in
            let columns = line.split(separator: " ")
            guard columns[1].hasSuffix(mine) else { return nil }
            let bytes = columns[4].split(separator: ":").first.flatMap { Int($0, radix: 16) }
            return bytes == 0 ? nil : bytes
        }
    }

    func send(_ signal: Int32) { program.send(signal) }

    func recordBusyTime() { program.recordBusyTime() }

    /// Kills the process without a shutdown.
    func kill() {
        if let signal = program.wait(.zero)?.signal, signal != SIGKILL {
            Issue.record("the node was ended by signal \(signal): \(messages.suffix(2000))")
        }
        program.kill()
    }

    /// As a shell sees it; nil if it still runs after `limit`.
    func status(within limit: Duration) -> Int32? { program.wait(limit)?.status }

    /// Resident bytes that no file backs: what a client could make grow.
    var residentBytes: Int {
        let status = (try? String(contentsOfFile: "/proc/\(pid)/status", encoding: .utf8)) ?? ""
        let line = status.split(separator: "\n").first { $0.hasPrefix("RssAnon:") } ?? ""
        return (Int(line.filter(\.isNumber)) ?? 0) << 10
    }

    func connect(receiveBuffer: Int32? = nil) throws -> Wire {
        try Wire(port: port, receiveBuffer: receiveBuffer)
    }

    /// An ordinary client's request, on a connection of its own, answered as ever.
    func answersAsEver(_ what: String, sourceLocation: SourceLocation = #_sourceLocation) throws {
        let wire = try connect()
        let put = try wire.request("PUT", "/v1/raw/kv/ordinary", Array(what.utf8))
        #expect(put.isSuccess, "\(what): \(put.text)", sourceLocation: sourceLocation)
        let get = try wire.request("GET", "/v1/raw/kv/ordinary")
        #expect(get.text == what, sourceLocation: sourceLocation)
    }
}

/// Raises this process's descriptor limit, up to 65,536, and returns it.
func raiseDescriptors() throws -> Int {
    let kind = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
    var limit = rlimit()
    try #require(getrlimit(kind, &limit) == 0, "getrlimit: \(String(cString: strerror(errno)))")
    limit.rlim_cur = min(limit.rlim_max, 1 << 16)
    try #require(setrlimit(kind, &limit) == 0, "setrlimit: \(String(cString: strerror(errno)))")
    return Int(clamping: limit.rlim_cur)
}

func withNode(_ body: (LiveNode) throws -> Void) throws {
    try withFolder { folder in
        let node = try LiveNode(data: folder.path + "/data")
        defer { node.kill() }
        try body(node)
        node.recordBusyTime()
    }
}

/// Runs `body` on `count` threads of its own and waits for all: blocking calls have no place on the
/// threads that other tests share.
func inThreads(_ count: Int, _ body: @escaping @Sendable (Int) -> Void) -> DispatchGroup {
    let group = DispatchGroup()
    for index in 0..<count {
        group.enter()
        Thread.detachNewThread {
            body(index)
            group.leave()
        }
    }
    return group
}
