// The data directory that the first released program has left: every later build serves it.
//
// It is that of a lone node, killed right after its last answer. Half of its data is in tables, the
// other half in the log alone, and both halves have every kind of key, value and write. The file
// `lone.ndjson` has what was answered to the clients that wrote it, in the order of the keys. Never
// make it anew from what a later program reads.
import Foundation
import ProcessSupport
import Testing

@Suite struct ReleasedDataTests {
    private static let folder = URL(filePath: #filePath).deletingLastPathComponent()
        .appending(path: "Released")

    /// Key, value and expiry of an entry, in one form for both kinds of lines.
    private struct Entry: Hashable {
        var key: Data
        var value: Data
        var expiresAt: String?

        init(_ line: some DataProtocol) throws {
            let object = try JSONSerialization.jsonObject(with: Data(line))
            let members = try #require(object as? [String: Any])
            func bytes(_ name: String) throws -> Data {
                if let text = members[name] as? String { return Data(text.utf8) }
                let coded = try #require(members[name + "_base64"] as? String, "no \(name)")
                return try #require(Data(base64Encoded: coded))
            }
            key = try bytes("key")
            value = try bytes("value")
            // Of one value of a MiB, written short.
            if let times = members["times"] as? Int {
                value = Data(repeatElement(value, count: times).joined())
            }
            expiresAt = members["expires_at"] as? String
        }
    }

    private func entries(_ lines: Data) throws -> [Entry] {
        try lines.split(separator: 0x0A).map { try Entry($0) }
    }

    @Test func aLaterProgramServesTheData() throws {
        var expected = try entries(
            Data(contentsOf: Self.folder.appending(path: "lone.ndjson")))
        try #require(expected.count > 300)
        try withFolder { folder in
            try Tool.shell(
                "tar -xzf '\(Self.folder.appending(path: "lone.tar.gz").path)'", in: folder)
            let serve = Program("serve", "--data-dir", "lone", "--listen", "127.0.0.1:0")
            for isFirst in [true, false] {
                let node = try serve.in(folder).start()
                defer { node.kill() }
                let url = try node.readyURL()
                let found = try entries(Program("raw", "export", "--url", url).run().output)
                #expect(found.count == expected.count)
                for (found, expected) in zip(found, expected) where found != expected {
                    Issue.record("\(found.key.prefix(50)) is not as it was written")
                    return
                }
                // And goes on with it.
                if isFirst {
                    let put = try Program("raw", "put", "~", "new", "--url", url).run()
                    try #require(put.status == 0, "\(put.messages)")
                    let last = try Entry(Data(#"{"key":"~","value":"new"}"#.utf8))
                    let place = expected.firstIndex { $0.key.first ?? 0 > 0x7E }
                    expected.insert(last, at: place ?? expected.count)
                }
                node.send(SIGTERM)
                #expect(node.wait(.seconds(20))?.status == 0, "\(node.messages.suffix(2000))")
            }
        }
    }
}
