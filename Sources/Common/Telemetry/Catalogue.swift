/// All metrics of a node. A test compares the table in docs/reference/metrics.md with this list.
///
/// Labels have a limited number of values: route templates, codes, results and store numbers, but
/// never keys or addresses. Each unit adds its values to a `Scrape` under these names.

extension Metric {
    package static let all: [Metric] =
        process + http + access + costs + quotas + indexes + operations + open + watches + raft
        + placement
        + peers
        + storage
        + engine + eventsAndTraces + threads

    // MARK: Build and process

    package static let buildInfo = Metric(
        "martlet_build_info", .info, labels: ["version", "revision", "swift_version"],
        help: "The running version; always 1.")
    package static let processStartTime = Metric(
        "process_start_time_seconds", .gauge, unit: .seconds,
        help: "When the process started, in seconds since 1970-01-01 UTC.")
    package static let processCPU = Metric(
        "process_cpu_seconds_total", .counter, unit: .seconds,
        help: "User and system CPU time spent.")
    package static let processResidentMemory = Metric(
        "process_resident_memory_bytes", .gauge, unit: .bytes, help: "Resident memory.")
    package static let processOpenFiles = Metric(
        "process_open_fds", .gauge, help: "Open file descriptors.")
    package static let processMaxFiles = Metric(
        "process_max_fds", .gauge, help: "Maximum number of open file descriptors.")
    package static let logLinesDropped = Metric(
        "martlet_log_lines_dropped_total", .counter,
        help: "Log lines that were dropped because their reader was too slow.")

    private static let process = [
        buildInfo, processStartTime, processCPU, processResidentMemory, processOpenFiles,
        processMaxFiles, logLinesDropped,
    ]

    // MARK: HTTP

    package static let httpConnections = Metric(
        "martlet_http_connections", .gauge, help: "Open connections.")
    package static let httpConnectionsOpened = Metric(
        "martlet_http_connections_opened_total", .counter, labels: ["transport"],
        help: "Connections accepted, in cleartext and over TLS.")
    package static let httpConnectionsRefused = Metric(
        "martlet_http_connections_refused_total", .counter,
        help: "Connections closed at once because too many were open, or the node was stopping.")
    package static let httpAcceptFailures = Metric(
        "martlet_http_accept_failures_total", .counter,
        help: "Connections that the system could not accept, such as without descriptors.")
    package static let httpConnectionsPaused = Metric(
        "martlet_http_connections_paused", .gauge,
        help: "Connections not read now: the client is slow to receive, or memory is short.")
    package static let httpPauses = Metric(
        "martlet_http_pauses_total", .counter,
        help: "Number of times that reading from a connection was paused for back-pressure.")
    package static let httpConnectionsClosed = Metric(
        "martlet_http_connections_closed_total", .counter, labels: ["reason"],
        help: "Closed connections, by reason.")
    package static let httpFloods = Metric(
        "martlet_http_floods_total", .counter, labels: ["kind"],
        help: "Connections closed for too many cheap frames or requests, by their kind.")
    package static let httpTimeouts = Metric(
        "martlet_http_timeouts_total", .counter, labels: ["kind"],
        help: "Connections and streams that timed out, by their state.")
    package static let httpMessages = Metric(
        "martlet_http_messages_total", .counter, labels: ["protocol"],
        help: "Completely received requests, by protocol.")
    package static let httpRefused = Metric(
        "martlet_http_requests_refused_total", .counter,
        help: "Requests refused before routing: malformed, too large, or from another origin.")
    package static let httpResets = Metric(
        "martlet_http_streams_reset_total", .counter, labels: ["by"],
        help: "HTTP/2 streams that were reset, by side.")
    package static let httpBytes = Metric(
        "martlet_http_transferred_bytes_total", .counter, unit: .bytes, labels: ["direction"],
        help: "Bytes received and sent on all connections, without TLS.")
    package static let httpHeld = Metric(
        "martlet_http_held_bytes", .gauge, unit: .bytes, labels: ["of"],
        help: "Bytes of request and response bodies in memory.")
    package static let httpShed = Metric(
        "martlet_http_answers_shed_total", .counter,
        help: "Responses replaced by 429 because too many bytes were waiting to be sent.")
    package static let httpRequests = Metric(
        "martlet_http_requests_total", .counter, labels: ["route", "method", "code"],
        help: "Requests answered, by route template, method and status.")
    package static let httpRequestDuration = Metric(
        "martlet_http_request_duration_seconds", .histogram(.requestDuration), unit: .seconds,
        labels: ["route", "method"],
        help: "Time from the last byte of a request until the connection has its response.")
    package static let httpRequestsInFlight = Metric(
        "martlet_http_requests_in_flight", .gauge, help: "Requests that have no response yet.")
    package static let httpStreamsOpen = Metric(
        "martlet_http_streams_open", .gauge, help: "Streamed responses that have not ended.")
    package static let backupLastSuccess = Metric(
        "martlet_backup_last_success_timestamp_seconds", .gauge, unit: .seconds,
        help: "When this node sent the last line of a backup; 0 if it has not since its start.")
    package static let httpRequestSize = Metric(
        "martlet_http_request_size_bytes", .histogram(.size), unit: .bytes,
        help: "Bytes of request bodies.")
    package static let httpResponseSize = Metric(
        "martlet_http_response_size_bytes", .histogram(.size), unit: .bytes,
        help: "Bytes of response bodies.")

    package static let requestsCancelled = Metric(
        "martlet_http_requests_cancelled_total", .counter,
        help: "Requests whose client disconnected before the response.")

    package static let certificateExpiry = Metric(
        "martlet_certificate_expiry_timestamp_seconds", .gauge, unit: .seconds, labels: ["use"],
        help: "When the current certificate expires, in seconds since 1970-01-01 UTC.")

    private static let http = [
        httpConnections, httpConnectionsOpened, httpConnectionsRefused, httpAcceptFailures,
        httpConnectionsPaused, httpPauses, httpConnectionsClosed,
        httpFloods, httpTimeouts, httpMessages, httpRefused, httpResets, httpBytes, httpHeld,
        httpShed, httpRequests, httpRequestDuration, httpRequestsInFlight, httpRequestSize,
        httpResponseSize, httpStreamsOpen, requestsCancelled, certificateExpiry, backupLastSuccess,
    ]

    // MARK: Operations on keys

    package static let operationsDone = Metric(
        "martlet_kv_operations_total", .counter, labels: ["space", "op", "result"],
        help: "Operations on keys, including each one of a batch, by space, kind and result.")
    package static let errors = Metric(
        "martlet_errors_total", .counter, labels: ["code"],
        help: "Error responses, by their stable code.")

    package static let failpointsSet = Metric(
        "martlet_failpoints_enabled", .gauge, help: "Failpoints that are set; 0 in production.")

    private static let operations = [operationsDone, errors, failpointsSet]

    // MARK: Raft

    package static let groups = Metric(
        "martlet_raft_regions", .gauge, labels: ["role"],
        help: "Raft groups with a replica on this store, by its role.")
    package static let coreLeaders = Metric(
        "martlet_raft_core_leaders", .gauge, labels: ["core"],
        help: "Regions that this store leads, by the event loop that runs them.")
    package static let leaderlessRegions = Metric(
        "martlet_raft_regions_without_leader", .gauge,
        help: "Regions whose replica on this store knows no leader.")
    package static let regionVisits = Metric(
        "martlet_raft_region_visits_total", .counter,
        help: "Checks of a region's members, balance and time. Idle regions are not checked.")
    package static let leadsOffered = Metric(
        "martlet_raft_leads_offered_total", .counter,
        help: "Leadership transfers that this store started because its disk was full or slow.")
    package static let leadersBalanced = Metric(
        "martlet_raft_leaders_balanced_total", .counter,
        help: "Leadership transfers that this store started to balance regions or load.")
    package static let regionSplits = Metric(
        "martlet_raft_splits_total", .counter, help: "Splits of regions that this store applied.")
    package static let appendsWithoutRoom = Metric(
        "martlet_raft_appends_without_room_total", .counter,
        help: "Messages with entries dropped because the disk or the memory was full.")
    package static let leaderChanges = Metric(
        "martlet_raft_leader_changes_total", .counter,
        help: "Changes of the leader that the replicas of this store noticed.")
    package static let batchWait = Metric(
        "martlet_raft_batch_wait_duration_seconds", .histogram(.syncDuration), unit: .seconds,
        help: "Time from the first write of an entry until its proposal.")
    package static let proposalDuration = Metric(
        "martlet_raft_proposal_duration_seconds", .histogram(.syncDuration), unit: .seconds,
        help: "Time from the proposal of an entry until it was applied on this store.")
    package static let commitDuration = Metric(
        "martlet_raft_commit_duration_seconds", .histogram(.syncDuration), unit: .seconds,
        help: "Time from the proposal of an entry until it was committed.")
    package static let raftTerm = Metric(
        "martlet_raft_term", .gauge, help: "Highest term of the replicas on this store.")
    package static let logLag = Metric(
        "martlet_raft_log_lag_entries", .gauge, labels: ["store"],
        help: "Entries that a store has not acknowledged yet, as known to the leader.")
    package static let raftReads = Metric(
        "martlet_raft_reads_total", .counter, labels: ["mode"],
        help: "Read requests that this store served, by the proof that its data was current.")
    package static let staleReadsRefused = Metric(
        "martlet_raft_stale_reads_refused_total", .counter,
        help: "Stale reads refused because the data may have been older than allowed.")
    package static let readsExpired = Metric(
        "martlet_raft_reads_expired_total", .counter,
        help: "Reads refused because the required entries did not arrive in time.")
    package static let leaderWaits = Metric(
        "martlet_leader_waits_total", .counter,
        help: "Commands that waited because no leader was known.")
    package static let forwarded = Metric(
        "martlet_forwarded_requests_total", .counter, labels: ["result"],
        help: "Runs of commands forwarded to another store, by result.")
    package static let proposalWrites = Metric(
        "martlet_raft_proposal_writes", .histogram(.count),
        help: "Writes in one log entry.")
    package static let applyDuration = Metric(
        "martlet_raft_apply_duration_seconds", .histogram(.syncDuration), unit: .seconds,
        help: "Time to write one batch of committed entries to the data, without a sync.")
    package static let logEntries = Metric(
        "martlet_raft_log_entries", .gauge,
        help: "Log entries kept because the data on disk or a follower lacks them.")
    package static let unappliedEntries = Metric(
        "martlet_raft_unapplied_entries", .gauge,
        help: "Log entries that are not applied on this store yet.")

    private static let raft = [
        groups, raftTerm, leaderChanges, leadsOffered, leadersBalanced, regionSplits, coreLeaders,
        leaderlessRegions, regionVisits, appendsWithoutRoom, batchWait,
        proposalDuration, commitDuration, proposalWrites, applyDuration, logEntries,
        unappliedEntries, logLag, raftReads, staleReadsRefused, readsExpired, leaderWaits,
        forwarded,
    ]

    // MARK: Other stores

    package static let peerConnections = Metric(
        "martlet_peer_connections", .gauge, help: "Open connections to other stores.")
    package static let peerStreams = Metric(
        "martlet_peer_streams", .gauge, help: "Open streams from other stores.")
    package static let peerBytes = Metric(
        "martlet_peer_transferred_bytes_total", .counter, unit: .bytes, labels: ["direction"],
        help: "Bytes between this store and others, before TLS.")
    package static let peerLost = Metric(
        "martlet_peer_lost_total", .counter, labels: ["kind", "reason"],
        help: "Messages that could not be sent to another store, by kind and reason.")
    package static let peerConnectionEvents = Metric(
        "martlet_peer_connection_events_total", .counter, labels: ["event"],
        help: "Connections to other stores that were opened, failed, were lost or refused.")
    package static let peerRefused = Metric(
        "martlet_peer_refused_total", .counter, labels: ["reason"],
        help: "Streams of other stores that this one refused or ended.")

    package static let snapshots = Metric(
        "martlet_snapshots_total", .counter, labels: ["event"],
        help: "Snapshots that this store sent or received, by result.")
    package static let snapshotBytes = Metric(
        "martlet_snapshot_transferred_bytes_total", .counter, unit: .bytes, labels: ["direction"],
        help: "Bytes of snapshots between this store and others.")
    package static let snapshotDuration = Metric(
        "martlet_snapshot_send_duration_seconds", .histogram(.requestDuration), unit: .seconds,
        help: "Time until another store has received a complete snapshot.")

    package static let snapshotPause = Metric(
        "martlet_snapshot_throttled_seconds_total", .counter, unit: .seconds,
        help: "Time that snapshot chunks waited because of the limit on the send rate.")

    private static let peers = [
        peerConnections, peerStreams, peerBytes, peerLost, peerConnectionEvents, peerRefused,
        snapshots, snapshotBytes, snapshotDuration, snapshotPause,
    ]

    // MARK: Storage

    package static let syncDuration = Metric(
        "martlet_wal_fsync_duration_seconds", .histogram(.syncDuration), unit: .seconds,
        help: "Time to write one batch to the log and sync it to disk.")
    package static let syncedEntries = Metric(
        "martlet_wal_fsync_entries", .histogram(.count),
        help: "Log entries that shared one sync.")
    package static let unsyncedBytes = Metric(
        "martlet_store_unsynced_bytes", .gauge, unit: .bytes,
        help: "Bytes of writes that are not applied yet.")
    package static let diskCapacity = Metric(
        "martlet_store_disk_capacity_bytes", .gauge, unit: .bytes,
        help: "Size of the file system of the data directory.")
    package static let diskAvailable = Metric(
        "martlet_store_disk_available_bytes", .gauge, unit: .bytes,
        help: "Available space on the file system of the data directory.")

    package static let diskFull = Metric(
        "martlet_store_disk_full", .gauge,
        help: "1 while writes are refused because too little space is left.")
    package static let diskSlow = Metric(
        "martlet_store_disk_slow", .gauge,
        help: "1 while log syncs are so slow that the store gives up leadership.")
    package static let coldReads = Metric(
        "martlet_store_cold_reads_total", .counter,
        help: "Point reads and short scans that needed the disk.")
    package static let readsWaiting = Metric(
        "martlet_store_reads_waiting", .gauge,
        help: "Reads that a reader thread has not finished yet.")
    package static let latchWaits = Metric(
        "martlet_store_latch_waits_total", .counter,
        help: "Writes that waited for another write of the same key.")

    package static let versionsCollected = Metric(
        "martlet_store_versions_collected_total", .counter,
        help: "Old versions that this store deleted as leader.")
    package static let cleanupLag = Metric(
        "martlet_store_cleanup_lag_seconds", .gauge, unit: .seconds, labels: ["core"],
        help: "How far the cleanup is behind, in the slowest region that this core leads.")
    package static let versionsExpired = Metric(
        "martlet_store_versions_expired_total", .counter,
        help: "Expired versioned values that this store recorded as leader.")

    package static let transactionConflicts = Metric(
        "martlet_txn_conflicts_total", .counter,
        help: "Optimistic transactions refused because another client changed a key.")
    package static let transactionReplays = Metric(
        "martlet_txn_replays_total", .counter,
        help: "Repeated requests answered with the outcome of the first one.")
    package static let twoPhaseCommits = Metric(
        "martlet_txn_two_phase_total", .counter, labels: ["result"],
        help: "Two-phase transactions that this node has coordinated, by result.")
    package static let asyncCommits = Metric(
        "martlet_txn_async_commits_total", .counter,
        help: "Two-phase transactions that were answered directly after their prewrites.")
    package static let transactionRestarts = Metric(
        "martlet_txn_restarts_total", .counter,
        help: "Attempts of two-phase transactions that were rolled back and repeated.")
    package static let locks = Metric(
        "martlet_txn_locks", .gauge, help: "Locked parts of two-phase transactions, at the leader.")
    package static let lockWaits = Metric(
        "martlet_txn_lock_waits_total", .counter, help: "Times that a request waited for a lock.")
    package static let locksResolved = Metric(
        "martlet_txn_locks_resolved_total", .counter,
        help: "Overdue locks that the leader has committed or rolled back.")

    package static let writesWaiting = Metric(
        "martlet_store_writes_waiting", .gauge,
        help: "Writes waiting for another write of the same key or for a range deletion.")

    package static let writeFailures = Metric(
        "martlet_store_write_failures_total", .counter, labels: ["reason"],
        help: "Batches that could not be written, by reason.")
    package static let readErrors = Metric(
        "martlet_store_read_errors_total", .counter,
        help: "Reads that failed because of a device error or corrupt data.")
    package static let overloaded = Metric(
        "martlet_overloaded_total", .counter, labels: ["resource"],
        help: "Commands refused because a bounded queue was full, by the queue.")
    package static let failedSpaceLooks = Metric(
        "martlet_store_space_look_failures_total", .counter,
        help: "Failed measurements of the free space of the data directory.")

    private static let storage = [
        writeFailures, readErrors, overloaded, failedSpaceLooks,
        syncDuration, syncedEntries, unsyncedBytes, diskCapacity, diskAvailable, diskFull,
        diskSlow, coldReads, readsWaiting, latchWaits, writesWaiting,
        versionsCollected, cleanupLag, versionsExpired, transactionConflicts, transactionReplays,
        twoPhaseCommits, asyncCommits, transactionRestarts, locks, lockWaits, locksResolved,
    ]

    // MARK: The engine under the storage

    package static let memtables = Metric(
        "martlet_engine_memtable_bytes", .gauge, unit: .bytes, labels: ["family"],
        help: "Bytes in memtables, including those that are being flushed.")
    package static let tableBytes = Metric(
        "martlet_engine_table_bytes", .gauge, unit: .bytes, labels: ["family"],
        help: "Bytes of live table files.")
    package static let tables = Metric(
        "martlet_engine_tables", .gauge, labels: ["family", "level"],
        help: "Live table files on each level.")
    package static let keysEstimate = Metric(
        "martlet_engine_keys_estimate", .gauge, labels: ["family"],
        help: "Estimated number of keys, possibly including overwritten and expired ones.")
    package static let compactionDebt = Metric(
        "martlet_engine_compaction_pending_bytes", .gauge, unit: .bytes, labels: ["family"],
        help: "Bytes that compactions still have to rewrite.")
    package static let engineJobs = Metric(
        "martlet_engine_jobs", .gauge, labels: ["kind"],
        help: "Running flushes and compactions.")
    package static let blockCache = Metric(
        "martlet_engine_block_cache_bytes", .gauge, unit: .bytes,
        help: "Bytes in the block cache.")
    package static let blockCacheCapacity = Metric(
        "martlet_engine_block_cache_capacity_bytes", .gauge, unit: .bytes,
        help: "Capacity of the block cache.")
    package static let recordCache = Metric(
        "martlet_engine_record_cache_reads_total", .counter, labels: ["result"],
        help: "Point reads that found their key in the record cache or not.")
    package static let memoryBound = Metric(
        "martlet_engine_memory_bound_bytes", .gauge, unit: .bytes,
        help: "Upper limit of the store's memory.")
    package static let tableReaders = Metric(
        "martlet_engine_table_reader_bytes", .gauge, unit: .bytes,
        help: "Memory of open tables outside of the block cache.")
    package static let views = Metric(
        "martlet_engine_views", .gauge,
        help: "Open storage snapshots; each prevents the deletion of old versions.")
    package static let backgroundErrors = Metric(
        "martlet_engine_background_errors_total", .counter,
        help: "Flushes and compactions that failed.")
    package static let writesStopped = Metric(
        "martlet_engine_writes_stopped", .gauge,
        help: "1 while writes wait for a flush or a compaction.")
    package static let writeStall = Metric(
        "martlet_engine_write_stall_seconds_total", .counter, unit: .seconds,
        help: "Time that writes waited for flushes and compactions.")

    private static let engine = [
        memtables, tableBytes, tables, keysEstimate, compactionDebt, engineJobs, blockCache,
        blockCacheCapacity, recordCache, memoryBound, tableReaders, views, backgroundErrors,
        writesStopped, writeStall, storeEncrypted,
    ]
}
