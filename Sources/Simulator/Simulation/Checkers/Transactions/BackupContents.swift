/// A backup lists exactly the keys that its range has at its version, and that version includes
/// every commit before the request. Only values up to `since` are left out as unchanged.
internal import Base

package struct BackupContents {
    private let backups: [TakenBackup]
    private let replay: VersionReplay

    package init(_ backups: [TakenBackup], changes: [VersionedChange]) {
        self.backups = backups
        replay = VersionReplay(changes)
    }

    package func violations() -> [Violation] {
        backups.compactMap { backup in
            let name = "the backup of \(backup.range.shown) at \(backup.version)"
            return Violation(.backups, fault(of: backup).map { "\(name) \($0)" })
        }
    }

    private func fault(of backup: TakenBackup) -> String? {
        guard backup.version >= backup.newestBefore else {
            return "lacks \(backup.newestBefore), which was committed before its request"
        }
        let expected: [TakenBackup.Line] = replay.entries(in: backup.range, at: backup.version).map
        {
            $0.version <= backup.since ?? 0 ? .unchanged($0.key) : .entry($0)
        }
        guard backup.lines != expected else { return nil }
        let equal = zip(backup.lines, expected).prefix { $0 == $1 }.count
        let (found, wanted) = (backup.lines.dropFirst(equal), expected.dropFirst(equal))
        return "has \(found.first?.shown ?? "its end") where a replay has "
            + (wanted.first?.shown ?? "its end")
    }
}
