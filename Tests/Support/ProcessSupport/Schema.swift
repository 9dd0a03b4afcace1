// A .proto file of the project, read by the compiler of Protocol Buffers.
package import Base
import Foundation
private import Testing

package enum Schema: String, CaseIterable, Sendable {
    case records = "Protocols/Replication/Records/records.proto"
    case placement = "Protocols/Placement/Records/placement.proto"
    case peers = "Node/Peers/peers.proto"
    case access = "Node/Peers/access.proto"

    private static let sources = Tool.root.appending(path: "Sources")

    package func text(of bytes: Bytes, as message: String) throws -> String {
        String(decoding: try run("--decode=martlet.\(message)", bytes), as: UTF8.self)
    }

    /// What the compiler writes from the text of a record. It must know every field.
    /// Without tools the record stays as it is, so a test checks only the project's own coding.
    package func rewritten(_ bytes: Bytes, as message: String) throws -> Bytes {
        guard Tool.isWanted else { return bytes }
        let text = try text(of: bytes, as: message)
        // Unknown fields, and those of another wire type, are printed by their numbers.
        try #require(!text.contains(/(?m)^\s*\d/), "\(text)")
        return try run("--encode=martlet.\(message)", Bytes(text.utf8))
    }

    /// The same for a message that is written as a field.
    package func rewritten(
        _ message: String, _ append: (inout Bytes) -> Void
    ) throws -> WireReader {
        var bytes = Bytes()
        append(&bytes)
        var reader = WireReader(bytes)
        let field = try #require(try reader.next())
        return WireReader(try rewritten(try reader.message(field).rest, as: message))
    }

    private var file: URL { Self.sources.appending(path: rawValue) }

    private func run(_ option: String, _ input: Bytes) throws -> Bytes {
        let folders = Self.allCases.map { $0.file.deletingLastPathComponent().path }
        var program = Program(
            option, "--proto_path=\(folders.joined(separator: ":"))", file.lastPathComponent
        ).reading(Data(input))
        program.executable = URL(filePath: "/usr/bin/protoc")
        let outcome = try program.run()
        #expect(outcome.status == 0, "\(outcome.messages)")
        return Bytes(outcome.output)
    }
}
