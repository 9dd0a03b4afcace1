/// The unfinished restores of a cluster: one record of region 1, and the rules for its changes.
///
/// The table decides which request may restore which keys, and in which order files follow each
/// other. It closes nothing: each region does that in its own log (`RestoreRecord`). A restore is
/// listed before its first region closes and until its last one has opened.
package import Base
internal import Raw
package import Storage
package import Transactions

extension Limits {
    /// Unfinished restores of a cluster. Each progress report rewrites the record of all.
    package static let restoresAtOnce = 64
}

package struct RestoreChange: Hashable, Sendable {
    /// The raw values are sent between stores and are frozen.
    package enum Action: UInt64, CaseIterable, Hashable, Sendable {
        case list
        /// Begins an attempt of an unfinished restore with a file.
        case resume
        /// The same, but adds the restore if there is none.
        case begin
        /// Replaces the attempt by a later one.
        case renew
        /// Records the progress, and that the range may be written.
        case report
        /// The file is loaded, and another one follows.
        case endFile
        /// The last file is loaded.
        case complete
        /// Gives a restore up. With an attempt, only if that is still the current one.
        case abandon
        /// All regions are open.
        case remove
    }

    package var action: Action
    /// For `resume` and `begin` it describes the file, and an id excludes all other restores.
    package var restore: Restore
    /// Set for an incremental file.
    package var since: Timestamp?
    package var ignoresClock = false

    package init(_ action: Action, _ restore: Restore = Restore()) {
        self.action = action
        self.restore = restore
    }
}

/// Why a step of a restore has changed nothing. The raw values are sent between stores and are
/// frozen.
package enum RestoreRejection: UInt64, Error, CaseIterable, Hashable, Sendable {
    /// There is no such restore.
    case absent
    /// A later attempt has begun.
    case superseded
    /// Another restore has some of the keys.
    case overlap
    /// An earlier restore has to open some of the keys first.
    case opening
    /// The range has keys of another backup, which may not be replaced.
    case notEmpty
    /// The incremental file does not follow the state of the range.
    case chain
    case clockBehind
    case tooMany
}

package struct RestoreTable: Hashable, Sendable {
    package private(set) var restores: [Restore] = []

    /// The key in the raw family. Frozen.
    package static let key = SystemSpace.key("restores")

    package init() {}

    /// The restore that a change is about, or that is in its way.
    package func restore(for change: RestoreChange) -> Restore? {
        let wanted = change.restore
        guard change.action == .resume || change.action == .begin else {
            return restores.first { $0.id == wanted.id }
        }
        return restores.first { $0.overlaps(wanted) }
    }

    /// - Parameter now: a new timestamp.
    /// - Returns: the restores to report.
    package mutating func apply(
        _ change: RestoreChange, at now: Timestamp
    ) throws(RestoreRejection) -> [Restore] {
        let found = restore(for: change)
        var changed: Restore
        switch change.action {
        case .list: return restores
        case .resume, .begin: changed = try attempt(change, after: found, at: now)
        case .remove:
            restores.removeAll { $0 == found && $0.stage == .opening }
            return []
        case .renew, .report, .endFile, .complete, .abandon:
            guard let found else { throw .absent }
            let isAny = change.action == .abandon && change.restore.attempt == .zero
            guard isAny || found.attempt == change.restore.attempt else { throw .superseded }
            guard found.stage != .opening else { return [found] }
            changed = Self.continued(found, by: change, at: now)
        }
        changed.changedAt = now
        restores.removeAll { $0.id == changed.id }
        restores.append(changed)
        restores.sort { $0.id < $1.id }
        return [changed]
    }

    private static func continued(
        _ restore: Restore, by change: RestoreChange, at now: Timestamp
    ) -> Restore {
        var restore = restore
        restore.keyCount = max(restore.keyCount, change.restore.keyCount)
        switch change.action {
        case .renew: restore.attempt = now
        case .report: restore.mayWrite = true
        case .endFile: (restore.stage, restore.loaded) = (.waiting, restore.version)
        case .complete: (restore.stage, restore.loaded) = (.opening, restore.version)
        case .abandon: (restore.stage, restore.attempt) = (.opening, now)
        case .list, .resume, .begin, .remove: break
        }
        return restore
    }

    /// History that `clockBehind` prevents: (1) a lock had the fencing token 900, (2) the clock of
    /// the new cluster is behind, and the next holder gets 700.
    private func attempt(
        _ change: RestoreChange, after found: Restore?, at now: Timestamp
    ) throws(RestoreRejection) -> Restore {
        let file = change.restore
        guard file.version <= now || change.ignoresClock else { throw .clockBehind }
        guard file.id == .zero || file.id == found?.id else { throw .absent }
        guard found?.stage != .opening else { throw .opening }
        guard found?.hasKeys(of: file) != false else { throw .overlap }
        var restore = found ?? file
        if let since = change.since {
            guard found?.isFollowed(by: file, since: since) == true else { throw .chain }
        } else {
            if let found {
                let isSame = found.cluster == file.cluster && found.base == file.version
                guard isSame || file.mayWrite || !found.mayWrite else { throw .notEmpty }
            } else {
                guard change.action == .begin else { throw .absent }
                guard restores.count < Limits.restoresAtOnce else { throw .tooMany }
                restore.id = now
            }
            (restore.cluster, restore.base, restore.loaded) = (file.cluster, file.version, nil)
        }
        restore.isForeign = restore.isForeign || file.isForeign
        restore.mayWrite = restore.mayWrite || file.mayWrite
        (restore.attempt, restore.stage) = (now, .loading)
        (restore.version, restore.keyCount) = (file.version, 0)
        return restore
    }

    // MARK: The record

    /// - Parameter found: the result of a read of `key` that could use the disk.
    package init(_ found: Lookup) throws(StorageError) {
        guard case .found(let value) = found else { return }
        do throws(DecodeError) {
            let plain = try RawRecord.value(of: value, at: WallTime(milliseconds: 0))
            var reader = WireReader(plain?.value ?? [])
            var version = RecordVersion(of: "the table of restores")
            while let field = try reader.next() {
                switch field.number {
                case 1: try version.read(field, &reader)
                case 2: restores.append(try Restore(reader.message(field)))
                default: try reader.skip(field)
                }
            }
            try version.finish(reader)
        } catch {
            throw .corrupt("the table of restores: \(error)")
        }
    }

    package var encoded: Bytes {
        var bytes = Bytes()
        RecordVersion.append(to: &bytes)
        for restore in restores { restore.append(2, to: &bytes) }
        return RawRecord.encode(bytes, expiresAt: nil)
    }
}

extension Restore {
    /// Whether every key that an incremental file leaves unchanged has the right value. Such a key
    /// is the same in all states from `since` to the file's version. History otherwise: (1) the
    /// files of Monday and Wednesday are restored, without Tuesday's, (2) the keys that changed on
    /// Tuesday keep Monday's values.
    fileprivate func isFollowed(by file: Restore, since: Timestamp) -> Bool {
        guard let loaded else { return false }
        return cluster == file.cluster && since <= loaded && version <= file.version
    }
}
