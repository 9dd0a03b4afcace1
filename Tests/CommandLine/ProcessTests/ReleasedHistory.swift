// What the clients of `Released/three.tar.gz` were told, from `Released/three.ndjson`: each line is
// an acknowledged write or a fact about the cluster. Never make it anew from what a program reads.
import Foundation
import ProcessSupport
import Testing

struct ReleasedHistory {
    /// A version of a key, or a raw entry, as a line of the file or a response shows it.
    struct Entry: Hashable {
        var key: Data
        /// The SHA-256 of a large value, otherwise its base64; nil for a deletion.
        var value: String?
        var version: UInt64?
        var etag: String?
        var expiresAt: String?

        init(_ members: [String: Any]) throws {
            key = try #require(ReleasedHistory.bytes("key", in: members))
            value = try ReleasedHistory.bytes("value", in: members).map(Self.describe)
            value = value ?? members["value_sha256"] as? String
            version = (members["version"] as? String).flatMap { UInt64($0) }
            etag = members["etag"] as? String
            expiresAt = members["expires_at"] as? String
        }

        private static func describe(_ value: Data) throws -> String {
            guard value.count > 1_000 else { return value.base64EncodedString() }
            let sum = try Tool.system("sha256sum", package: "coreutils").reading(value).run()
            return String(sum.text.prefix(64))
        }
    }

    private var changes: [Entry] = []
    private let lines: [[String: Any]]

    init(_ file: URL) throws {
        lines = try Data(contentsOf: file).split(separator: 0x0A).map { (line: Data) in
            var members = try #require(
                try JSONSerialization.jsonObject(with: Data(line)) as? [String: Any])
            // Only a request with the same bytes counts as a repetition.
            let text = String(decoding: line, as: UTF8.self)
            if members["is"] as? String == "request",
                let match = text.firstMatch(of: #/"body": (.*?), "status": /#)
            {
                members["body"] = Data(match.1.utf8)
            }
            return members
        }
        changes = try facts("change").map(Entry.init)
    }

    func facts(_ kind: String) -> [[String: Any]] { lines.filter { $0["is"] as? String == kind } }

    /// Adds the puts and deletes of a transaction.
    mutating func add(_ operations: [[String: Any]], at version: String) throws {
        changes += try operations.map { try Entry($0.merging(["version": version]) { $1 }) }
    }

    /// The versioned entries at a version, or now, in the order of their keys.
    func entries(at version: UInt64? = nil) throws -> [Entry] {
        var newest: [Data: Entry] = [:]
        for change in changes where change.version ?? 0 <= version ?? .max {
            newest[change.key] = change
        }
        // Values expire within seconds of their write, or in 2126.
        let last = try #require(changes.compactMap(\.version).max())
        let time = version.map(Self.time) ?? Self.time(of: last) + 3_600
        let format = Date.ISO8601FormatStyle(includingFractionalSeconds: true)
        return try newest.values.filter { entry in
            try entry.value != nil && entry.expiresAt.map { try format.parse($0) > time } ?? true
        }
        .sorted { $0.key.lexicographicallyPrecedes($1.key) }
    }

    /// The released program has counted versions in milliseconds, with 18 further bits.
    static func time(of version: UInt64) -> Date {
        Date(timeIntervalSince1970: Double(version >> 18) / 1_000)
    }

    /// A member that is text, or base64 under a longer name.
    static func bytes(_ name: String, in members: [String: Any]) -> Data? {
        if let text = members[name] as? String { return Data(text.utf8) }
        return (members[name + "_base64"] as? String).flatMap { Data(base64Encoded: $0) }
    }
}
