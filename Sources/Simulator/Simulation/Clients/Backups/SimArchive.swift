/// One request of an archive for the next commits.
///
/// The client applies them to its last state. The result has to pass as a backup at the new version
/// (`BackupContents`), so a missing commit or one of another history is a violation.
internal import API
internal import Base
internal import Transactions

struct SimArchive {
    let name: String
    /// The state so far; nil to begin a timeline.
    var base: TakenBackup?
    /// The newest commit before the request.
    let newest: UInt64

    var request: Request {
        let query = base?.archiveCursor.map { Bytes("?after=".utf8) + $0 } ?? []
        return Request(method: .get, target: Bytes("/v1/backup/changes".utf8) + query)
    }

    func state(
        of base: TakenBackup, after segment: Members, restores: [RestoreCall]
    ) throws(UnreadableResponse) -> TakenBackup {
        let version = try segment.version()
        var entries = base.lines.compactMap { line -> VersionedEntry? in
            if case .entry(let entry) = line { entry } else { nil }
        }
        for commit in segment.arrays["commits"] ?? [] {
            for change in commit.arrays["changes"] ?? [] {
                let key = Key(try change.bytes("key") ?? [])
                entries.removeAll { $0.key == key }
                guard let value = try change.bytes("value") else { continue }
                entries.append(
                    VersionedEntry(
                        key, value, version: try commit.version(), expiresAt: try change.expiresAt()
                    ))
            }
        }
        let ends = restores.filter { !$0.wroteNothing }.compactMap(\.version)
        if ends.contains(where: { base.version < $0 && $0 <= version }) {
            throw UnreadableResponse(reason: "archive \(name) has moments within a restore")
        }
        let time = Timestamp(rawValue: version).wall
        entries.removeAll { $0.expiresAt.map { $0 <= time } == true }
        entries.sort { $0.key < $1.key }
        var state = TakenBackup(
            .all, version: version, newestBefore: segment.flags["more"] == true ? 0 : newest,
            entries.map(TakenBackup.Line.entry))
        (state.name, state.archiveCursor) = (name, segment.texts["cursor"])
        return state
    }
}
