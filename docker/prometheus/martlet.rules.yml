# Alerts for problems that users notice now or soon. The runbook texts contain the next step.
# Unit tests: martlet.rules.test.yml, run by `make test`.
groups:
  - name: martlet.record
    rules:
      - record: job:martlet_http_requests:rate5m
        expr: sum by (job) (rate(martlet_http_requests_total[5m]))
      # The 503 of a probe means that one node starts or stops, and no client has seen it.
      # A tenant above its quota gets 507 from a healthy cluster. store_needed and
      # profiler_missing answer the question of an operator, and no client has failed.
      - record: job:martlet_http_errors:ratio_rate5m
        expr: >-
          clamp_min(sum by (job) (rate(martlet_http_requests_total{code=~"5..",route!="/readyz"}[5m])
          or -rate(martlet_errors_total{code=~"quota_exceeded|store_needed|profiler_missing"}[5m])), 0)
          / (sum by (job) (rate(martlet_http_requests_total{route!="/readyz"}[5m])) > 0)

  - name: martlet.alerts
    rules:
      - alert: MartletNodeDown
        expr: up{job="martlet"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "node {{ $labels.instance }} does not respond to /metrics"
          runbook: "Read the node's log: its last lines contain the reason and the next step."

      - alert: MartletJobAbsent
        expr: absent(up{job="martlet"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus has no target in the job martlet"
          runbook: "Name the job of the nodes martlet, and check its targets. Until then MartletNodeDown cannot fire."

      # If no node responds, MartletNodeDown fires instead.
      - alert: MartletNoLeader
        expr: sum by (job) (martlet_raft_regions{role="leader"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no leader: writes are refused"
          runbook: "A majority of the voters must be able to connect to each other. Run martlet stores on each node, and read the warnings in their logs."

      # Every region needs one leader. The leader of region 1 reports the number of regions if they
      # are spread; otherwise each store has all of them. Without that leader the first count is too
      # low, and the replicas that know no leader are counted instead.
      - alert: MartletRegionsWithoutLeader
        expr: >-
          (max by (job) (martlet_placement_regions)
          or max by (job) (sum by (job, instance) (martlet_raft_regions)))
          - (sum by (job) (martlet_raft_regions{role="leader"}) > 0) > 0
          or max by (job) (min_over_time(martlet_raft_regions_without_leader[1m])) > 0
          and sum by (job) (martlet_raft_regions{role="leader"}) > 0
          unless max by (job) (martlet_placement_regions)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} regions of {{ $labels.job }} have no leader: their keys are unavailable"
          runbook: "martlet region list shows these regions and their voters. Start the voters that are down."

      # Only for clusters in which every store has every region. A store that receives snapshots is
      # still joining or catching up.
      - alert: MartletRegionsMissing
        expr: >-
          max by (job) (sum by (job, instance) (martlet_raft_regions))
          - on (job) group_right () sum by (job, instance) (martlet_raft_regions) > 0
          unless sum by (job, instance) (rate(martlet_snapshot_transferred_bytes_total{direction="received"}[5m])) > 0
          unless on (job) max_over_time(martlet_placement_regions[1d])
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "node {{ $labels.instance }} lacks {{ $value }} regions and receives no snapshot"
          runbook: "Stop no other node. Check the disk space of this node, and read the warnings in its log and in the logs of the leaders."

      # A store has at most 16,384 replicas, and then refuses splits.
      - alert: MartletRegionLimitNear
        expr: max by (job) (sum by (job, instance) (martlet_raft_regions)) > 0.8 * 16384
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "a store of {{ $labels.job }} has {{ $value }} of at most 16384 regions"
          runbook: "Raise --region-size on all nodes, or use more stores than replicas (docs/setup/cluster.md#scaling). martlet region merge joins small regions."

      # A restart or a repair takes some minutes. With the default replace_after_seconds, a repair
      # begins after ten.
      - alert: MartletRegionsLackReplicas
        expr: max by (job) (martlet_placement_regions_lacking_replicas) > 0
        for: 20m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} regions of {{ $labels.job }} have too few copies"
          runbook: "Stop no other node. martlet stores shows the absent stores, and martlet moves the repairs and what blocks them."

      - alert: MartletLinkBroken
        expr: max by (job) (martlet_placement_broken_links) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} pairs of stores of {{ $labels.job }} cannot reach each other"
          runbook: "Stop no node. martlet stores names the stores; repair the network between them."

      - alert: MartletRestartProblem
        expr: max by (job) (martlet_placement_restart_problems) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} stores of {{ $labels.job }} would not return from a restart"
          runbook: "Keep them running. martlet stores names the file and the next step."

      - alert: MartletWritesStopped
        expr: martlet_engine_writes_stopped == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Writes at {{ $labels.instance }} wait for flushes and compactions"
          runbook: "Reduce the load, or give the node more processor time or a faster disk."

      - alert: MartletRepairPaused
        expr: max by (job) (martlet_placement_repair_paused) == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "so many stores of {{ $labels.job }} are absent that their replicas are not replaced"
          runbook: "Look for a partition or a failed zone. Bring the stores back, or run martlet stores --remove for those that are lost."

      - alert: MartletStoreDead
        expr: max by (job) (martlet_placement_stores{state="dead"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} stores of {{ $labels.job }} are dead"
          runbook: "Start their nodes, or run martlet stores --remove for each. Until then they count towards the pause of repairs."

      - alert: MartletMovesBlocked
        expr: max by (job) (martlet_placement_regions_blocked) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} regions of {{ $labels.job }} should move and cannot"
          runbook: "martlet moves gives the reasons. Usually the cluster or one of its zones needs another store or more disk space."

      # The counter starts again with each leader of region 1, and may have no series before a move
      # has finished.
      - alert: MartletMovesStalled
        expr: >-
          max by (job) (martlet_placement_moves) > 0
          unless sum by (job) (increase(martlet_placement_moves_finished_total[15m])) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} moves of {{ $labels.job }} are in progress, and none finishes"
          runbook: "martlet moves shows their steps and stores. Read the warnings of these stores, and check move_bytes_per_second."

      # A cluster that still moves regions may need days after it has grown.
      - alert: MartletStoresImbalanced
        expr: >-
          max by (job) (martlet_placement_imbalance_ratio) > 1.3
          unless sum by (job) (increase(martlet_placement_moves_finished_total[15m])) > 0
        for: 1h
        labels: {severity: info}
        annotations:
          summary: "the fullest store of {{ $labels.job }} is {{ $value }} times as full as the mean"
          runbook: "Compare the zones in martlet stores: each needs the same capacity. Check that the setting balance is true, and that the stores have several regions each."

      - alert: MartletStoreRefused
        expr: sum by (instance, reason) (increase(martlet_peer_refused_total[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "node {{ $labels.instance }} refuses another store: {{ $labels.reason }}"
          runbook: "The logs of both nodes contain the reason and the next step (event=peer_refused)."

      - alert: MartletHighErrorRatio
        expr: job:martlet_http_errors:ratio_rate5m > 0.01
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of requests return 5xx"
          runbook: "Compare martlet_errors_total by code: disk_full and overloaded mean missing capacity, internal means a bug or a failing disk."

      # Without the routes that wait on purpose: for a change, a transfer, a move, a profile or other stores.
      - alert: MartletSlowRequests
        expr: >-
          histogram_quantile(0.99, sum by (job, le)
          (rate(martlet_http_request_duration_seconds_bucket{route!~"/v1/(watch|changes|backup.*|restore|debug/.*|load|events|.*requests|stores.*|regions/.*)"}[5m]))) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "p99 of requests is {{ $value | humanizeDuration }}"
          runbook: "Run martlet slow, which shows where the requests have waited, and see docs/operations/troubleshooting.md."

      - alert: MartletSlowFsync
        expr: >-
          histogram_quantile(0.99, sum by (instance, le)
          (rate(martlet_wal_fsync_duration_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "p99 of disk syncs is {{ $value | humanizeDuration }}"
          runbook: "Every write waits for a sync. Check the I/O limits of the volume and other programs that use the disk."

      - alert: MartletDiskFillsSoon
        expr: >-
          predict_linear(martlet_store_disk_available_bytes[6h], 24 * 3600) < 0
          and martlet_store_disk_available_bytes / martlet_store_disk_capacity_bytes < 0.4
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "the disk will be full within 24 h"
          runbook: "Find the growing prefix with martlet du. Delete keys, use shorter TTLs, or enlarge the volume."

      - alert: MartletDiskLow
        expr: martlet_store_disk_available_bytes / martlet_store_disk_capacity_bytes < 0.15
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the disk is available"
          runbook: "Enlarge the volume, add nodes or delete keys before writes return 507 disk_full. Never delete files in the data directory."

      - alert: MartletDiskFull
        expr: martlet_store_disk_full == 1
        labels: {severity: critical}
        annotations:
          summary: "node {{ $labels.instance }} refuses writes because its disk is full"
          runbook: "Free space or enlarge the volume. The node then accepts writes again without a restart."

      - alert: MartletCertificateExpires
        expr: >-
          min by (instance, use) (martlet_certificate_expiry_timestamp_seconds) - time()
          < 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "the certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          runbook: "Replace the certificate files. The node loads them within a minute, or immediately on SIGHUP."

      - alert: MartletCommitsConflict
        expr: >-
          sum by (job) (rate(martlet_txn_conflicts_total[10m]))
          > 0.5 * sum by (job) (rate(martlet_http_requests_total{route="/v1/commit"}[10m]))
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "more than half of all commits conflict"
          runbook: "Divide frequently written keys, read and commit in quicker succession, or use /v1/txn."

      - alert: MartletLocksStuck
        expr: >-
          sum by (job) (min_over_time(martlet_txn_locks[2m])) > 0
          unless sum by (job) (increase(martlet_txn_two_phase_total{result="committed"}[2m])) > 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "keys stay locked, and no large transaction commits"
          runbook: "Run martlet txn list, and see docs/applications/transactions.md: If a key seems stuck."

      - alert: MartletLocksAbandoned
        expr: >-
          sum by (job) (rate(martlet_txn_locks_resolved_total[5m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "the leader keeps resolving overdue locks"
          runbook: "Coordinators fail or stall. Look for nodes that restart, lack CPU or lose their connections."

      - alert: MartletSnapshotsExpire
        expr: >-
          sum by (job) (rate(martlet_errors_total{code="snapshot_expired"}[5m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "clients keep asking for versions that are already deleted"
          runbook: "Raise history_seconds with PATCH /v1/settings, or let the clients read newer versions."

      # The leaders report the lag, so the window bridges elections.
      - alert: MartletCleanupBehind
        expr: max by (job) (max_over_time(martlet_store_cleanup_lag_seconds[5m])) > 3600
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "the cleanup of old versions is {{ $value | humanizeDuration }} behind: the data grows"
          runbook: "Look for a scan or export that runs for hours, for old locks (martlet txn list), for frequent leader changes, and for a slow disk."

      # A node forgets its last backup when it restarts, so the window bridges restarts. A cluster
      # without a backup in that window does not alert.
      - alert: MartletBackupOld
        expr: time() - (max by (job) (max_over_time(martlet_backup_last_success_timestamp_seconds[14d])) > 0) > 26 * 3600
        labels: {severity: warning}
        annotations:
          summary: "the last backup is {{ $value | humanizeDuration }} old"
          runbook: "Run martlet backup, and look for the cause with journalctl -u martlet-backup."

      - alert: MartletBackupMissing
        expr: max by (job) (max_over_time(martlet_backup_last_success_timestamp_seconds[14d])) == 0
        for: 26h
        labels: {severity: warning}
        annotations:
          summary: "no backup of {{ $labels.job }} is known"
          runbook: "Enable martlet-backup.timer on one machine. If it runs, look for the cause with journalctl -u martlet-backup."

      - alert: MartletFileDescriptorsLow
        expr: process_open_fds{job="martlet"} / process_max_fds{job="martlet"} > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of file descriptors are in use"
          runbook: "Increase LimitNOFILE or --ulimit nofile, and check martlet_http_connections for clients that leak connections."

      - alert: MartletVersionSkew
        expr: count by (job) (count by (job, version) (martlet_build_info)) > 1
        for: 2h
        labels: {severity: info}
        annotations:
          summary: "nodes run different versions"
          runbook: "An upgrade is unfinished. Complete it or roll it back."

      # The leader of region 1 reports the quotas, so the window bridges elections.
      - alert: MartletQuotaNearlyFull
        expr: max by (job, quota) (max_over_time(martlet_quota_used_ratio[2m])) > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the quota {{ $labels.quota }} is used to {{ $value | humanizePercentage }}"
          runbook: "Find the growing folder with martlet du. Delete keys, or raise the limit with martlet quota set."

      - alert: MartletQuotaExceeded
        expr: max by (job, quota) (martlet_quota_used_ratio) > 1
        labels: {severity: warning}
        annotations:
          summary: "writes under the quota {{ $labels.quota }} are refused"
          runbook: "Raise the limit with martlet quota set, or delete keys and wait for the history to pass."

      - alert: MartletIndexViolated
        expr: max by (job, index) (max_over_time(martlet_index_state{state="violated"}[2m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "stored rows violate the unique index {{ $labels.index }}"
          runbook: "Correct the rows that martlet index list --json names, and declare the index again."

      - alert: MartletTokensLimited
        expr: sum by (job) (rate(martlet_errors_total{code="rate_limited"}[5m])) > 1
        for: 30m
        labels: {severity: info}
        annotations:
          summary: "clients keep exceeding the limits of their tokens"
          runbook: "Find the token with martlet top. Slow its clients down, or raise its limits with martlet token update."

      - alert: MartletEventLoopStalls
        expr: sum by (instance) (increase(martlet_event_loop_stalls_total[15m])) > 5
        labels: {severity: warning}
        annotations:
          summary: "an event loop of node {{ $labels.instance }} keeps stalling"
          runbook: "Run martlet events --event loop_stalled. Look for CPU limits and swapping, and take a CPU profile."

      - alert: MartletEventsDropped
        expr: sum by (instance) (increase(martlet_events_dropped_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "the history of events on node {{ $labels.instance }} has gaps"
          runbook: "Check the disk and the folder events in the data directory, and keep the log of the node."

      # Only the leader of region 1 fetches, so the alert has to outlast a change of the node.
      - alert: MartletIssuerKeysStale
        expr: max by (job) (max_over_time(martlet_jwt_key_sources_failing[2m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "the keys of an issuer of JWTs cannot be fetched"
          runbook: "Run martlet events --event key_fetch_failed. The stored keys stay valid, but new and withdrawn ones go unnoticed."

      - alert: MartletSpansDropped
        expr: sum by (instance) (rate(martlet_spans_dropped_total{reason!="rate"}[5m])) > 0
        for: 15m
        labels: {severity: info}
        annotations:
          summary: "traces of node {{ $labels.instance }} do not reach the collector"
          runbook: "Check the collector and --otlp-endpoint. Requests are not affected."

      - alert: MartletLinksSlow
        expr: max by (instance) (martlet_store_links_slow) == 1
        for: 30m
        labels: {severity: info}
        annotations:
          summary: "node {{ $labels.instance }} avoids leading, because its links are slow"
          runbook: "Compare the round trips in martlet stores. Silence this alert for a node that is far away on purpose."

      - alert: MartletEncryptionMixed
        expr: min by (job) (martlet_store_encrypted) != max by (job) (martlet_store_encrypted)
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: "some stores are encrypted and others are not"
          runbook: "The disk of a plain store reveals the data. Stop one such node at a time, and run martlet encrypt."

      - record: job:martlet_archive_restorable:timestamp
        expr: time() - max by (job) (martlet_archive_age_seconds)

      # The first age that exists counts: that of the nodes, their last one before a restart of all,
      # or the timestamp. Only the timestamp is known while a node of 0.4.0 leads region 1.
      - alert: MartletArchiveBehind
        expr: |
          (
            max by (job) (martlet_archive_age_seconds)
            or time() - max_over_time(job:martlet_archive_restorable:timestamp[14d])
              unless on (job) abs(time() - martlet_archive_stored_timestamp_seconds) <= 180
            or time() - (max by (job) (max_over_time(martlet_archive_stored_timestamp_seconds[14d])) > 0)
          ) > 180 unless on (job) martlet_archive_state{state="current"} == 1
        labels: {severity: warning}
        annotations:
          summary: "the archive is {{ $value | humanizeDuration }} behind"
          runbook: "Look for event=archive_failed or archive_gap with journalctl -u martlet-archive."

      - alert: MartletArchiveNotRestorable
        expr: max by (job) (max_over_time(martlet_archive_state{state="starting"}[2m])) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "the archive has no restorable moment after an hour"
          runbook: "Its first backups fail or are slow. Look for event=archive_failed with journalctl -u martlet-archive."

      - alert: MartletArchiveNotEncrypted
        expr: min by (job) (min_over_time(martlet_archive_encrypted[5m])) < max by (job) (martlet_store_encrypted)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "the archive of an encrypted cluster is not encrypted"
          runbook: "Begin a new archive with --archive-key-file, and delete the plain one when it is no longer needed."

      - alert: MartletZoneNeeded
        expr: |
          min by (job, lost_zone) (min_over_time(martlet_placement_zone_may_fail[2m])) == 0
          and on (job) count by (job) (count by (job, lost_zone) (count_over_time(martlet_placement_zone_may_fail[2m]))) > 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "the loss of zone {{ $labels.lost_zone }} would stop writes"
          runbook: "Run martlet status. Bring back absent stores, or add a store in a third zone."

      - alert: MartletDomainNeeded
        expr: min by (job, lost_label, lost_domain) (min_over_time(martlet_placement_domain_may_fail[2m])) == 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "the loss of {{ $labels.lost_label }} {{ $labels.lost_domain }} would stop writes"
          runbook: "Run martlet status. Bring back absent stores, or move a store to another host or rack."

      - alert: MartletStoreNeeded
        expr: |
          max by (job) (max_over_time(martlet_placement_tolerated_failures[2m])) < 1
          and count by (job) (martlet_build_info) > 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "the loss of one store would stop writes"
          runbook: "Run martlet status. A region needs three good replicas to spare one."
