/// The place of an archive in the history of one cluster, for `GET /v1/backup/changes`.
///
/// A version alone does not identify a history. History: (1) a copy of the disks starts while the
/// original runs on, (2) both issue version 90, (3) the URL reaches the other one, and an archive
/// joins their commits. Each start ends a pause at another time, so the cursor has that time too.
internal import Base
internal import JSONBytes
package import Transactions

package struct ArchiveCursor: Hashable, Sendable {
    package let cluster: String
    package let version: Timestamp
    /// See `VersionPauses.era`.
    private let era: UInt64

    init(at version: Timestamp, in history: ClusterHistory) {
        (cluster, self.version) = (history.cluster, version)
        era = history.pauses.era(of: version)
    }

    package init?(text: String) {
        let parts = text.split(separator: "_", maxSplits: 2)
        guard parts.count == 3, let version = UInt64(parts[0]), let era = UInt64(parts[1]) else {
            return nil
        }
        (cluster, self.version, self.era) = (String(parts[2]), Timestamp(rawValue: version), era)
    }

    /// Archives store it, so it is frozen.
    package var text: String { "\(version.rawValue)_\(era)_\(cluster)" }
}

/// What identifies the commits of a cluster up to a version.
package struct ClusterHistory: Hashable, Sendable {
    let cluster: String
    let pauses: VersionPauses
    let present: Timestamp

    package init(cluster: String, pauses: VersionPauses, through present: Timestamp) {
        (self.cluster, self.pauses, self.present) = (cluster, pauses, present)
    }

    package func contains(_ cursor: ArchiveCursor) -> Bool {
        cursor.version <= present && cursor == ArchiveCursor(at: cursor.version, in: self)
            && pauses.end(ofForeign: cursor.version, safePoint: .zero) == nil
    }

    /// Writes the members with which an archive continues after this version.
    func write(through version: Timestamp, to json: inout JSONWriter) {
        json.member("cluster", cluster)
        json.member("cursor", ArchiveCursor(at: version, in: self).text)
        json.member("more", version < present)
    }
}

extension WatchRequest {
    /// The request `GET /v1/backup/changes`.
    init(ofArchive fields: Fields, _ headers: RequestHeaders) throws(Problem) {
        var format = WatchFormat(.answer(wait: .zero, isPretty: try fields.isPretty()))
        format.detail.isForArchive = true
        let cursor = try fields.archiveCursor()
        self.init(ranges: [.all], since: cursor?.version, format: format)
        (after, stored) = (cursor, try fields.timestamp(.stored))
        archive = headers[.archive].map { ArchiveHeader($0) }
    }
}

extension Fields {
    func archiveCursor() throws(Problem) -> ArchiveCursor? {
        guard let given = try text(.after, { String(decoding: $0, as: UTF8.self) }) else {
            return nil
        }
        guard let cursor = ArchiveCursor(text: given) else {
            throw mistake(
                .cursorInvalid, .after, "Must be a cursor of GET /v1/backup/changes, unchanged.")
        }
        return cursor
    }
}

extension Problem {
    private static let newTimeline = "Begin again without after, and take a new backup."

    package static let archiveOfAnotherHistory = Problem(
        .historyLost, "This cursor \(ofAnotherHistory). \(newTimeline)")

    package static func archiveBehind(oldest: UInt64) -> Problem {
        var problem = Problem(
            .historyLost,
            "The changes after this cursor are older than history_seconds, or a restore has "
                + "followed them. \(newTimeline)")
        problem.oldestVersion = String(oldest)
        return problem
    }

    package static func commitTooLargeForArchive(at version: Timestamp, limit: Int) -> Problem {
        Problem(
            .answerTooLarge,
            "The changes of version \(version.rawValue) exceed \(limit) bytes. \(newTimeline)",
            limit: limit)
    }
}
