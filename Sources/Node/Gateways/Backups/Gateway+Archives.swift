/// What `GET /v1/backup/changes` adds to a request for changes: the check of its cursor, its own
/// problems, and the metric of the archive.
internal import API
internal import Base
internal import Commands
internal import Messages
internal import Transactions

extension Gateway {
    /// Takes the news with which a round of an archive begins.
    mutating func checkArchive(
        _ exchange: ExchangeID, with news: FeedNews, at now: Now, into effects: inout Effects
    ) {
        guard let request = watches[exchange]?.request else { return }
        let history = ClusterHistory(
            cluster: info.cluster, pauses: news.pauses, through: news.version)
        if let cursor = request.after, !history.contains(cursor), rules.archivesKeepToOneHistory {
            return endWatch(exchange, with: .archiveOfAnotherHistory, at: now, into: &effects)
        }
        watches[exchange]?.request.format.history = history
        // A version from the future would silence the alert.
        if let stored = request.stored, stored <= news.version {
            backups.archivedThrough = max(backups.archivedThrough, stored.wall)
        }
    }

    /// The problem of an archive, which has other ways out than a watch.
    func problem(ofArchive failure: ChangeFeed.Failure) -> Problem {
        switch failure {
        case .foreign, .unissued: .archiveOfAnotherHistory
        case .refused(.versionExpired(let oldest)): .archiveBehind(oldest: oldest)
        case .refused(let refusal): Problem(ofWatch: refusal)
        case .commitTooLarge(let version):
            .commitTooLargeForArchive(at: version, limit: watches.limits.commitBytes)
        }
    }
}
