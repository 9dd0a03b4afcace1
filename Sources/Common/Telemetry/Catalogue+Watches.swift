/// The metrics of watches and of the change feed behind them.

extension Metric {
    package static let watchesOpen = Metric(
        "martlet_watches_open", .gauge, help: "Open watches, and waiting requests for changes.")
    package static let watchDelay = Metric(
        "martlet_watch_delay_seconds", .histogram(.requestDuration), unit: .seconds,
        help: "From the news of a version until its commits are queued for their watches.")
    package static let watchCommits = Metric(
        "martlet_watch_commits_total", .counter, help: "Commit events queued for watches.")
    package static let watchReads = Metric(
        "martlet_watch_reads_total", .counter, labels: ["source"],
        help: "Pages of changes that this store has read as leader, from the index or by a scan.")
    package static let archiveStored = Metric(
        "martlet_archive_stored_timestamp_seconds", .gauge, unit: .seconds,
        help: "The newest restorable moment that an archive has reported to this node, or 0.")

    static let watches = [watchesOpen, watchDelay, watchCommits, watchReads, archiveStored]
}
