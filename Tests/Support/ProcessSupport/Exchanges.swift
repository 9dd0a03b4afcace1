// Records the responses of all tests. Afterwards `make test` checks them against openapi.yaml
// (Tests/EndToEnd/contract/check_exchanges.py).
//
// They come from a node's process, a gateway in memory, or a front without a node, of which only
// refusals are checked. Responses to fuzzed requests and those of the simulator are not recorded.
private import Foundation
private import Synchronization
private import Testing

package enum Exchanges {
    /// Larger bodies are checked only by the test itself.
    private static let bodyMax = 64 << 10

    /// Each process of tests writes a file of its own here.
    private static let folder = Tool.root.appending(path: ".build/exchanges")

    /// Long fuzz runs record nothing, because their exchanges are not checked.
    private static let isWanted = ProcessInfo.processInfo.environment["FUZZ_ROUNDS"] == nil

    private static let file = Mutex<FileHandle?>(nil)

    private struct Line: Encodable {
        /// nil of a request that could not be read.
        var method: String?
        var target: String?
        var accept: String
        var acceptEncoding: String
        var status: Int
        /// Lower-case names and values, in their order.
        var fields: [[String]]
        var body: Data

        enum CodingKeys: String, CodingKey {
            case method, target, accept, status, fields, body
            case acceptEncoding = "accept_encoding"
        }

        func encode(to encoder: any Encoder) throws {
            var line = encoder.container(keyedBy: CodingKeys.self)
            try line.encode(method, forKey: .method)
            try line.encode(target, forKey: .target)
            try line.encode(accept, forKey: .accept)
            try line.encode(acceptEncoding, forKey: .acceptEncoding)
            try line.encode(status, forKey: .status)
            try line.encode(fields, forKey: .fields)
            try line.encode(body, forKey: .body)
        }
    }

    package static func note(
        _ method: String?, _ target: String?, accept: String = "", acceptEncoding: String = "",
        status: Int, fields: [(name: String, value: String)], body: [UInt8]
    ) {
        guard body.count <= bodyMax else { return }
        write(
            Line(
                method: method, target: target, accept: accept, acceptEncoding: acceptEncoding,
                status: status, fields: fields.map { [$0.name.lowercased(), $0.value] },
                body: Data(body)))
    }

    private static func write(_ line: some Encodable) {
        guard isWanted else { return }
        do {
            let text = try JSONEncoder().encode(line) + Data("\n".utf8)
            try file.withLock { file in
                if file == nil {
                    try FileManager.default.createDirectory(
                        at: folder, withIntermediateDirectories: true)
                    let record = folder.appending(path: "\(getpid()).ndjson")
                    try Data().write(to: record)
                    file = try FileHandle(forWritingTo: record)
                }
                try file?.write(contentsOf: text)
            }
        } catch {
            Issue.record(error, "an answer cannot be noted")
        }
    }

    /// The two streams of a connection of HTTP/1.1, which are cut into exchanges when they are
    /// judged; for a front that has no node behind it.
    package final class Connection {
        private struct Line: Encodable {
            var sent: Data
            var answered: Data
        }

        private var sent = Data()
        private var answered = Data()

        package init() {}

        package func send(_ bytes: [UInt8]) { sent += bytes.prefix(Exchanges.bodyMax - sent.count) }

        package func receive(_ bytes: some Sequence<UInt8>) {
            answered += bytes.prefix(Exchanges.bodyMax - answered.count)
        }

        deinit {
            guard answered.starts(with: Data("HTTP/1.".utf8)),
                answered.firstRange(of: Data("application/problem+json".utf8)) != nil
            else { return }
            Exchanges.write(Line(sent: sent, answered: answered))
        }
    }
}
