/// The first line of a backup, and the limits of the format. docs/reference/backup-format.md
/// describes format 1, which is frozen.
package import Base
internal import JSONBytes
package import Replication
package import Transactions

extension Limits {
    /// Entries of a block, and the size of their keys and values unless there is only one. Frozen.
    package static let entriesPerBlock = 1_000
    package static let bytesPerBlock = 1 << 20
    /// The longest line of a backup, with its line feed. It has room for the largest value in
    /// base64, and for one of `bytesPerBlock` that consists of escapes. Frozen.
    package static let backupLineBytes = 8 << 20
    /// The longest id of a cluster in a backup, which region 1 stores during a restore. Frozen.
    package static let backupClusterBytes = 128
    /// Entries that a backup reads at a time. It holds two such pages.
    package static let entriesPerBackupPage = 4_000
    /// Backups that one core serves at once, and as many restores. Each holds at most 20 MiB.
    package static let backupsPerCore = 16
    /// Blocks of a restore that are on their way to the regions. No more input is read meanwhile.
    package static let blocksInFlight = 4
}

package struct BackupHeader: Hashable, Sendable {
    package static let format: UInt64 = 1
    /// The key spaces in the order of a file.
    package static let allSpaces: [KeySpace] = [.versioned, .raw]

    package var cluster = ""
    /// The versioned keys are the state at this version.
    package var version = Timestamp.zero
    /// Set for an incremental backup, which leaves out the values up to this version.
    package var since: Timestamp?
    package var spaces = allSpaces
    package var range = KeyRange.all
    package var settings = ClusterSettings()
    /// Whether requests for these keys needed a token. It is known even without `tokens`.
    package var needsTokens = false
    /// nil if the backup lacks them, or has one that this program does not understand.
    package var tokens: [SavedToken]?
    /// The indexes that overlap the range. A node only writes them; `martlet restore` reads them.
    var indexes: [IndexDefinition] = []

    package init() {}

    package var versionText: String { String(version.rawValue) }
    package var sinceText: String? { since.map { String($0.rawValue) } }
    package var timeText: String { String(decoding: version.wall.rfc3339, as: UTF8.self) }

    /// Why this backup cannot be restored directly after another file; nil if it can.
    package func obstacle(toFollowing earlier: BackupHeader) -> String? {
        guard let since else { return "it is a full backup" }
        guard cluster == earlier.cluster else { return "it is of another cluster" }
        guard range == earlier.range, spaces == earlier.spaces else {
            return "it has other bounds or key spaces"
        }
        guard earlier.version < since || version < earlier.version else { return nil }
        return "it needs a version from \(since.rawValue) to \(versionText), and that file has "
            + earlier.versionText
    }

    func write(to json: inout JSONWriter) {
        json.beginObject()
        json.member("martlet_backup", Self.format)
        json.member("cluster", cluster)
        json.member("version", versionText)
        json.member("time", timeText)
        if let sinceText { json.member("since", sinceText) }
        json.write(spaces, range)
        json.name("settings")
        json.beginObject()
        if let seconds = settings.historySeconds { json.member("history_seconds", seconds) }
        json.endObject()
        if !indexes.isEmpty {
            json.name("indexes")
            json.beginArray()
            for index in indexes { json.write(index) }
            json.endArray()
        }
        if needsTokens { json.member("needs_tokens", true) }
        if let tokens {
            json.name("tokens")
            json.beginArray()
            for token in tokens { token.write(to: &json) }
            json.endArray()
        }
        json.endObject()
        json.endLine()
    }

    /// Reads a first line. Unknown members are skipped, so that later programs can add some.
    /// - Throws: a problem whose detail is the cause, as the rest of a sentence about the line.
    init(_ line: JSONValue) throws(Problem) {
        var found: (format: UInt64?, cluster: String?, version: Timestamp?)
        var names: [String] = []
        var (tokens, needsTokens) = (nil as [SavedToken]?, false)
        var (range, since, settings) = (KeyRange.all, nil as Timestamp?, ClusterSettings())
        try line.forEachMember { (name, value) throws(Problem) in
            switch String(decoding: name, as: UTF8.self) {
            case "martlet_backup": found.format = value.unsigned
            case _ where found.format != Self.format: break
            case "cluster": found.cluster = try value.backupText(name)
            case "version": found.version = try value.backupVersion(name)
            case "since": since = try value.backupVersion(name)
            case "start", "start_base64": range.start = try value.backupBound(name)
            case "end", "end_base64": range.end = try value.backupBound(name)
            case "tokens": tokens = SavedToken.all(in: value)
            case "needs_tokens": needsTokens = needsTokens || value.boolean == true
            // Before 0.7.0 only the commands have noted it, in this member.
            case "configuration" where value.kind == .object:
                try value.forEachMember { (name, value) throws(Problem) in
                    if name.equals("needs_tokens"), value.boolean == true { needsTokens = true }
                }
            case "spaces":
                try value.forEachElement { (space) throws(Problem) in
                    names.append(try space.backupText(name))
                }
            case "settings":
                try value.forEachMember { (name, value) throws(Problem) in
                    guard name.elementsEqual("history_seconds".utf8) else { return }
                    guard let seconds = value.unsigned, Limits.historySeconds.contains(seconds)
                    else { throw .illegal(name) }
                    settings.historySeconds = seconds
                }
            default: break
            }
        }
        guard let format = found.format else { throw .cause("is not the first line of a backup") }
        guard format == Self.format else {
            throw .cause("announces format \(format), which needs a later version of Martlet")
        }
        spaces = Self.allSpaces.filter { names.contains($0.rawValue) }
        guard let cluster = found.cluster, cluster.utf8.count <= Limits.backupClusterBytes,
            let version = found.version, since ?? .zero <= version, !range.isEmpty,
            !spaces.isEmpty, spaces.map(\.rawValue) == names
        else { throw .cause("lacks a legal cluster, version, range or list of spaces") }
        (self.cluster, self.version, self.since) = (cluster, version, since)
        (self.range, self.settings, self.tokens) = (range, settings, tokens)
        self.needsTokens = needsTokens || tokens?.contains { !$0.isAnonymous } == true
    }
}

extension JSONWriter {
    /// Writes the members that name the keys of a backup or a restore.
    mutating func write(_ spaces: [KeySpace], _ range: KeyRange) {
        name("spaces")
        beginArray()
        for space in spaces { string(space.rawValue) }
        endArray()
        if range.start != .least { twin("start", "start_base64", range.start.bytes) }
        if let end = range.end { twin("end", "end_base64", end.bytes) }
    }
}

extension Problem {
    /// What is wrong with a line of a backup. `BackupReader` adds its number.
    static func cause(_ text: String) -> Problem { Problem(.backupInvalid, text) }

    static func illegal(_ member: UnsafeRawBufferPointer) -> Problem {
        .cause("has an illegal member \"\(String(decoding: member.prefix(32), as: UTF8.self))\"")
    }
}

extension JSONValue {
    func backupText(_ name: UnsafeRawBufferPointer) throws(Problem) -> String {
        guard let text else { throw .illegal(name) }
        return String(decoding: text, as: UTF8.self)
    }

    func backupVersion(_ name: UnsafeRawBufferPointer) throws(Problem) -> Timestamp {
        guard let text, let number = UInt64(decimal: text) else { throw .illegal(name) }
        return Timestamp(rawValue: number)
    }

    func backupTime(_ name: UnsafeRawBufferPointer) throws(Problem) -> WallTime {
        guard let text else { throw .illegal(name) }
        do { return try WallTime(rfc3339: Bytes(text)) } catch { throw .illegal(name) }
    }

    func backupBase64(_ name: UnsafeRawBufferPointer) throws(Problem) -> Bytes {
        guard let text else { throw .illegal(name) }
        do { return try Base64.decode(text) } catch { throw .illegal(name) }
    }

    /// A bound may be one byte longer than a key, to end directly after it.
    func backupBound(_ name: UnsafeRawBufferPointer) throws(Problem) -> Key {
        let bytes = name.last == UInt8(ascii: "4") ? try backupBase64(name) : text.map { Bytes($0) }
        guard let bytes, bytes.count <= Limits.keyBytes + 1 else { throw .illegal(name) }
        return Key(bytes)
    }
}
