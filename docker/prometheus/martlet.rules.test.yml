# promtool test rules martlet.rules.test.yml
rule_files: [martlet.rules.yml]
evaluation_interval: 1m
tests:
  # The job gets another name after ten minutes.
  - interval: 1m
    input_series:
      - {series: 'up{job="martlet",instance="a"}', values: "0x10 stale"}
      - {series: 'up{job="database",instance="a"}', values: "_x10 0x10"}
    alert_rule_test:
      - {eval_time: 15m, alertname: MartletJobAbsent, exp_alerts: []}
      - eval_time: 17m
        alertname: MartletJobAbsent
        exp_alerts:
          - exp_labels: {severity: warning, job: martlet}
            exp_annotations:
              summary: "Prometheus has no target in the job martlet"
              runbook: "Name the job of the nodes martlet, and check its targets. Until then MartletNodeDown cannot fire."
  # Two of five regions lose their leader.
  - interval: 1m
    input_series:
      - {series: 'martlet_raft_regions{job="martlet",instance="a",role="leader"}', values: "3x20"}
      - {series: 'martlet_raft_regions{job="martlet",instance="a",role="follower"}', values: "2x20"}
      - {series: 'martlet_raft_regions{job="martlet",instance="b",role="leader"}', values: "2x10 0x9"}
      - {series: 'martlet_raft_regions{job="martlet",instance="b",role="follower"}', values: "3x10 5x9"}
    alert_rule_test:
      - {eval_time: 12m, alertname: MartletRegionsWithoutLeader, exp_alerts: []}
      - eval_time: 15m
        alertname: MartletRegionsWithoutLeader
        exp_alerts:
          - exp_labels: {severity: critical, job: martlet}
            exp_annotations:
              summary: "2 regions of martlet have no leader: their keys are unavailable"
              runbook: "martlet region list shows these regions and their voters. Start the voters that are down."
  # The regions approach their limit. Nodes b and c lack some, and only c receives snapshots.
  - interval: 1m
    input_series:
      - {series: 'martlet_raft_regions{job="martlet",instance="a",role="leader"}', values: "13000x20 14000x20"}
      - {series: 'martlet_raft_regions{job="martlet",instance="b",role="follower"}', values: "13000x20 13998x20"}
      - {series: 'martlet_raft_regions{job="martlet",instance="c",role="follower"}', values: "1+1x41"}
      - {series: 'martlet_snapshot_transferred_bytes_total{job="martlet",instance="b",direction="received"}', values: "0x41"}
      - {series: 'martlet_snapshot_transferred_bytes_total{job="martlet",instance="c",direction="received"}', values: "0+1000x41"}
    alert_rule_test:
      - {eval_time: 20m, alertname: MartletRegionsMissing, exp_alerts: []}
      - {eval_time: 20m, alertname: MartletRegionLimitNear, exp_alerts: []}
      - eval_time: 40m
        alertname: MartletRegionsMissing
        exp_alerts:
          - exp_labels: {severity: warning, job: martlet, instance: b}
            exp_annotations:
              summary: "node b lacks 2 regions and receives no snapshot"
              runbook: "Stop no other node. Check the disk space of this node, and read the warnings in its log and in the logs of the leaders."
      - eval_time: 40m
        alertname: MartletRegionLimitNear
        exp_alerts:
          - exp_labels: {severity: warning, job: martlet}
            exp_annotations:
              summary: "a store of martlet has 14000 of at most 16384 regions"
              runbook: "Raise --region-size on all nodes, or use more stores than replicas (docs/setup/cluster.md#scaling). martlet region merge joins small regions."
  # Ten regions are spread, and node b has fewer than a. Two regions lose their leader for ten
  # minutes. Later region 1 does, and with it the number of regions is unknown.
  - interval: 1m
    input_series:
      - {series: 'martlet_placement_regions{job="martlet",instance="a"}', values: "10x39 stale"}
      - {series: 'martlet_raft_regions{job="martlet",instance="a",role="leader"}', values: "6x39 5x30"}
      - {series: 'martlet_raft_regions{job="martlet",instance="a",role="follower"}', values: "2x39 3x30"}
      - {series: 'martlet_raft_regions{job="martlet",instance="b",role="leader"}', values: "4x19 2x9 4x40"}
      - {series: 'martlet_raft_regions_without_leader{job="martlet",instance="a"}', values: "0x39 1x30"}
    alert_rule_test:
      - {eval_time: 18m, alertname: MartletRegionsWithoutLeader, exp_alerts: []}
      - {eval_time: 18m, alertname: MartletRegionsMissing, exp_alerts: []}
      - eval_time: 25m
        alertname: MartletRegionsWithoutLeader
        exp_alerts:
          - exp_labels: {severity: critical, job: martlet}
            exp_annotations:
              summary: "2 regions of martlet have no leader: their keys are unavailable"
              runbook: "martlet region list shows these regions and their voters. Start the voters that are down."
      - {eval_time: 38m, alertname: MartletRegionsWithoutLeader, exp_alerts: []}
      - eval_time: 45m
        alertname: MartletRegionsWithoutLeader
        exp_alerts:
          - exp_labels: {severity: critical, job: martlet}
            exp_annotations:
              summary: "1 regions of martlet have no leader: their keys are unavailable"
              runbook: "martlet region list shows these regions and their voters. Start the voters that are down."
      - {eval_time: 65m, alertname: MartletRegionsMissing, exp_alerts: []}
  - interval: 1m
    input_series:
      - {series: 'martlet_placement_broken_links{job="martlet",instance="a"}', values: "0x9 2x10"}
    alert_rule_test:
      - {eval_time: 12m, alertname: MartletLinkBroken, exp_alerts: []}
      - eval_time: 17m
        alertname: MartletLinkBroken
        exp_alerts:
          - exp_labels: {severity: warning, job: martlet}
            exp_annotations:
              summary: "2 pairs of stores of martlet cannot reach each other"
              runbook: "Stop no node. martlet stores names the stores; repair the network between them."
  - interval: 1m
    input_series:
      - {series: 'martlet_placement_restart_problems{job="martlet",instance="a"}', values: "0x9 2x10"}
    alert_rule_test:
      - {eval_time: 12m, alertname: MartletRestartProblem, exp_alerts: []}
      - eval_time: 17m
        alertname: MartletRestartProblem
        exp_alerts:
          - exp_labels: {severity: warning, job: martlet}
            exp_annotations:
              summary: "2 stores of martlet would not return from a restart"
              runbook: "Keep them running. martlet stores names the file and the next step."
  # A short stop passes, and a later one lasts.
  - interval: 30s
    input_series:
      - {series: 'martlet_engine_writes_stopped{job="martlet",instance="a"}', values: "0x3 1 0x4 1x10"}
    alert_rule_test:
      - {eval_time: 3m, alertname: MartletWritesStopped, exp_alerts: []}
      - eval_time: 8m
        alertname: MartletWritesStopped
        exp_alerts:
          - exp_labels: {severity: critical, job: martlet, instance: a}
            exp_annotations:
              summary: "Writes at a wait for flushes and compactions"
              runbook: "Reduce the load, or give the node more processor time or a faster disk."
  # Moves finish for 70 minutes. Then a zone fails, and nothing proceeds.
  - interval: 1m
    input_series:
      - {series: 'martlet_placement_regions_lacking_replicas{job="martlet",instance="a"}', values: "0x10 7x14 0x43 7x90"}
      - {series: 'martlet_placement_repair_paused{job="martlet",instance="a"}', values: "0x69 1x90"}
      - {series: 'martlet_placement_stores{job="martlet",instance="a",state="dead"}', values: "0x69 2x90"}
      - {series: 'martlet_placement_stores{job="martlet",instance="a",state="up"}', values: "6x69 4x90"}
      - {series: 'martlet_placement_regions_blocked{job="martlet",instance="a"}', values: "0x69 3x90"}
      - {series: 'martlet_placement_moves{job="martlet",instance="a"}', values: "2x160"}
      - {series: 'martlet_placement_moves_finished_total{job="martlet",instance="a",cause="size"}', values: "0+1x69 69x90"}
      - {series: 'martlet_placement_imbalance_ratio{job="martlet",instance="a"}', values: "1.5x160"}
    alert_rule_test:
      - {eval_time: 25m, alertname: MartletRegionsLackReplicas, exp_alerts: []}
      - {eval_time: 69m, alertname: MartletRegionsLackReplicas, exp_alerts: []}
      - {eval_time: 69m, alertname: MartletRepairPaused, exp_alerts: []}
      - {eval_time: 69m, alertname: MartletStoreDead, exp_alerts: []}
      - {eval_time: 69m, alertname: MartletMovesBlocked, exp_alerts: []}
      - {eval_time: 69m, alertname: MartletMovesStalled, exp_alerts: []}
      - {eval_time: 69m, alertname: MartletStoresImbalanced, exp_alerts: []}
      - eval_time: 155m
        alertname: MartletRegionsLackReplicas
        exp_alerts:
          - exp_labels: {severity: warning, job: martlet}
            exp_annotations:
              summary: "7 regions of martlet have too few copies"
              runbook: "Stop no other node. martlet stores shows the absent stores, and martlet moves the repairs and what blocks them."
      - eval_time: 155m
        alertname: MartletRepairPaused
        exp_alerts:
          - exp_labels: {severity: critical, job: martlet}
            exp_annotations:
              summary: "so many stores of martlet are absent that their replicas are not replaced"
              runbook: "Look for a partition or a failed zone. Bring the stores back, or run martlet stores --remove for those that are lost."
      - eval_time: 155m
        alertname: MartletStoreDead
        exp_alerts:
          - exp_labels: {severity: warning, job: martlet}
            exp_annotations:
              summary: "2 stores of martlet are dead"
              runbook: "Start their nodes, or run martlet stores --remove for each. Until then they count towards the pause of repairs."
      - eval_time: 155m
        alertname: MartletMovesBlocked
        exp_alerts:
          - exp_labels: {severity: warning, job: martlet}
            exp_annotations:
              summary: "3 regions of martlet should move and cannot"
              runbook: "martlet moves gives the reasons. Usually the cluster or one of its zones needs another store or more disk space."
      - eval_time: 155m
        alertname: MartletMovesStalled
        exp_alerts:
          - exp_labels: {severity: warning, job: martlet}
            exp_annotations:
              summary: "2 moves of martlet are in progress, and none finishes"
              runbook: "martlet moves shows their steps and stores. Read the warnings of these stores, and check move_bytes_per_second."
      - eval_time: 155m
        alertname: MartletStoresImbalanced
        exp_alerts:
          - exp_labels: {severity: info, job: martlet}
            exp_annotations:
              summary: "the fullest store of martlet is 1.5 times as full as the mean"
              runbook: "Compare the zones in martlet stores: each needs the same capacity. Check that the setting balance is true, and that the stores have several regions each."
  # Errors, a node that is gone, a disk that is nearly full.
  - interval: 1m
    input_series:
      - {series: 'up{job="martlet",instance="a"}', values: "1x60"}
      - {series: 'up{job="martlet",instance="b"}', values: "1 0x60"}
      - {series: 'martlet_raft_regions{job="martlet",instance="a",role="leader"}', values: "1x20 0x40"}
      - {series: 'martlet_raft_regions{job="martlet",instance="b",role="leader"}', values: "0x20 1x30 0x10"}
      - {series: 'martlet_peer_refused_total{job="martlet",instance="a",reason="store_conflict"}', values: "0x30 1+1x30"}
      - {series: 'martlet_http_requests_total{job="martlet",code="200"}', values: "0+1000x60"}
      - {series: 'martlet_http_requests_total{job="martlet",code="507"}', values: "0+20x60"}
      - {series: 'martlet_store_disk_available_bytes{job="martlet",instance="a"}', values: "1400x60"}
      - {series: 'martlet_store_disk_capacity_bytes{job="martlet",instance="a"}', values: "10000x60"}
      - {series: 'martlet_store_disk_full{job="martlet",instance="a"}', values: "0x30 1x30"}
      - {series: 'process_open_fds{job="martlet",instance="a"}', values: "900x60"}
      - {series: 'process_max_fds{job="martlet",instance="a"}', values: "1024x60"}
      - {series: 'process_open_fds{job="other",instance="z"}', values: "1024x60"}
      - {series: 'process_max_fds{job="other",instance="z"}', values: "1024x60"}
    alert_rule_test:
      - {eval_time: 2m, alertname: MartletNodeDown, exp_alerts: []}
      - eval_time: 5m
        alertname: MartletNodeDown
        exp_alerts:
          - exp_labels: {severity: critical, job: martlet, instance: b}
            exp_annotations:
              summary: "node b does not respond to /metrics"
              runbook: "Read the node's log: its last lines contain the reason and the next step."
      - {eval_time: 40m, alertname: MartletNoLeader, exp_alerts: []}
      - eval_time: 53m
        alertname: MartletNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, job: martlet}
            exp_annotations:
              summary: "martlet has no leader: writes are refused"
              runbook: "A majority of the voters must be able to connect to each other. Run martlet stores on each node, and read the warnings in their logs."
      - {eval_time: 20m, alertname: MartletStoreRefused, exp_alerts: []}
      - eval_time: 50m
        alertname: MartletStoreRefused
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, reason: store_conflict}
            exp_annotations:
              summary: "node a refuses another store: store_conflict"
              runbook: "The logs of both nodes contain the reason and the next step (event=peer_refused)."
      - {eval_time: 4m, alertname: MartletHighErrorRatio, exp_alerts: []}
      - eval_time: 20m
        alertname: MartletHighErrorRatio
        exp_alerts:
          - exp_labels: {severity: critical, job: martlet}
            exp_annotations:
              summary: "1.961% of requests return 5xx"
              runbook: "Compare martlet_errors_total by code: disk_full and overloaded mean missing capacity, internal means a bug or a failing disk."
      - eval_time: 20m
        alertname: MartletDiskLow
        exp_alerts:
          - exp_labels: {severity: critical, job: martlet, instance: a}
            exp_annotations:
              summary: "14% of the disk is available"
              runbook: "Enlarge the volume, add nodes or delete keys before writes return 507 disk_full. Never delete files in the data directory."
      - {eval_time: 30m, alertname: MartletDiskFull, exp_alerts: []}
      - eval_time: 31m
        alertname: MartletDiskFull
        exp_alerts:
          - exp_labels: {severity: critical, job: martlet, instance: a}
            exp_annotations:
              summary: "node a refuses writes because its disk is full"
              runbook: "Free space or enlarge the volume. The node then accepts writes again without a restart."
      - {eval_time: 30m, alertname: MartletDiskFillsSoon, exp_alerts: []}
      - {eval_time: 9m, alertname: MartletFileDescriptorsLow, exp_alerts: []}
      - eval_time: 20m
        alertname: MartletFileDescriptorsLow
        exp_alerts:
          - exp_labels: {severity: warning, job: martlet, instance: a}
            exp_annotations:
              summary: "87.89% of file descriptors are in use"
              runbook: "Increase LimitNOFILE or --ulimit nofile, and check martlet_http_connections for clients that leak connections."

  # Slow syncs cause slow requests. The healthy node raises no alert.
  - interval: 1m
    input_series:
      - series: 'martlet_http_request_duration_seconds_bucket{job="martlet",instance="a",le="0.25"}'
        values: "0+95x40"
      - series: 'martlet_http_request_duration_seconds_bucket{job="martlet",instance="a",le="0.5"}'
        values: "0+100x40"
      - series: 'martlet_http_request_duration_seconds_bucket{job="martlet",instance="a",le="+Inf"}'
        values: "0+100x40"
      - series: 'martlet_wal_fsync_duration_seconds_bucket{job="martlet",instance="a",le="0.1"}'
        values: "0+90x40"
      - series: 'martlet_wal_fsync_duration_seconds_bucket{job="martlet",instance="a",le="0.25"}'
        values: "0+100x40"
      - series: 'martlet_wal_fsync_duration_seconds_bucket{job="martlet",instance="a",le="+Inf"}'
        values: "0+100x40"
      - series: 'martlet_wal_fsync_duration_seconds_bucket{job="martlet",instance="b",le="0.1"}'
        values: "0+100x40"
      - series: 'martlet_wal_fsync_duration_seconds_bucket{job="martlet",instance="b",le="0.25"}'
        values: "0+100x40"
      - series: 'martlet_wal_fsync_duration_seconds_bucket{job="martlet",instance="b",le="+Inf"}'
        values: "0+100x40"
    alert_rule_test:
      - {eval_time: 9m, alertname: MartletSlowRequests, exp_alerts: []}
      - eval_time: 30m
        alertname: MartletSlowRequests
        exp_alerts:
          - exp_labels: {severity: warning, job: martlet}
            exp_annotations:
              summary: "p99 of requests is 450ms"
              runbook: "Run martlet slow, which shows where the requests have waited, and see docs/operations/troubleshooting.md."
      - eval_time: 30m
        alertname: MartletSlowFsync
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "p99 of disk syncs is 235ms"
              runbook: "Every write waits for a sync. Check the I/O limits of the volume and other programs that use the disk."

  # A disk that loses space steadily, and an upgrade left half done.
  - interval: 1m
    input_series:
      - {series: 'martlet_store_disk_available_bytes{job="martlet",instance="a"}', values: "3900-4x300"}
      - {series: 'martlet_store_disk_capacity_bytes{job="martlet",instance="a"}', values: "10000x300"}
      - {series: 'martlet_build_info{job="martlet",instance="a",version="0.1.0"}', values: "1x300"}
      - {series: 'martlet_build_info{job="martlet",instance="b",version="0.2.0"}', values: "1x300"}
    alert_rule_test:
      - eval_time: 5h
        alertname: MartletDiskFillsSoon
        exp_alerts:
          - exp_labels: {severity: warning, job: martlet, instance: a}
            exp_annotations:
              summary: "the disk will be full within 24 h"
              runbook: "Find the growing prefix with martlet du. Delete keys, use shorter TTLs, or enlarge the volume."
      - {eval_time: 1h, alertname: MartletVersionSkew, exp_alerts: []}
      - eval_time: 4h
        alertname: MartletVersionSkew
        exp_alerts:
          - exp_labels: {severity: info, job: martlet}
            exp_annotations:
              summary: "nodes run different versions"
              runbook: "An upgrade is unfinished. Complete it or roll it back."

  # A certificate that ends in ten days, and one that ends in thirty; evaluation begins at 0.
  - interval: 1m
    input_series:
      - series: 'martlet_certificate_expiry_timestamp_seconds{job="martlet",instance="a",use="node"}'
        values: "864000x120"
      - series: 'martlet_certificate_expiry_timestamp_seconds{job="martlet",instance="b",use="node"}'
        values: "2592000x120"
    alert_rule_test:
      - {eval_time: 30m, alertname: MartletCertificateExpires, exp_alerts: []}
      - eval_time: 90m
        alertname: MartletCertificateExpires
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, use: node}
            exp_annotations:
              summary: "the certificate of a expires in 9d 22h 30m 0s"
              runbook: "Replace the certificate files. The node loads them within a minute, or immediately on SIGHUP."

  # Six of ten commits conflict at first, and one of ten later.
  - interval: 1m
    input_series:
      - {series: 'martlet_txn_conflicts_total{job="martlet",instance="a"}', values: "0+6x60 361+1x120"}
      - series: 'martlet_http_requests_total{job="martlet",instance="a",route="/v1/commit"}'
        values: "0+10x180"
    alert_rule_test:
      - {eval_time: 10m, alertname: MartletCommitsConflict, exp_alerts: []}
      - eval_time: 40m
        alertname: MartletCommitsConflict
        exp_alerts:
          - exp_labels: {severity: warning, job: martlet}
            exp_annotations:
              summary: "more than half of all commits conflict"
              runbook: "Divide frequently written keys, read and commit in quicker succession, or use /v1/txn."
      - {eval_time: 2h, alertname: MartletCommitsConflict, exp_alerts: []}

  # Locks exist all the time. Transactions commit for 20 minutes, and again after an hour.
  - interval: 1m
    input_series:
      - series: 'martlet_txn_locks{job="martlet",instance="a"}'
        values: "4x180"
      - series: 'martlet_txn_two_phase_total{job="martlet",instance="b",result="committed"}'
        values: "0+5x20 100x40 105+5x120"
    alert_rule_test:
      - {eval_time: 18m, alertname: MartletLocksStuck, exp_alerts: []}
      - eval_time: 50m
        alertname: MartletLocksStuck
        exp_alerts:
          - exp_labels: {severity: warning, job: martlet}
            exp_annotations:
              summary: "keys stay locked, and no large transaction commits"
              runbook: "Run martlet txn list, and see docs/applications/transactions.md: If a key seems stuck."
      - {eval_time: 2h, alertname: MartletLocksStuck, exp_alerts: []}

  # One coordinator fails at first, which is no alert. Later they fail every minute.
  - interval: 1m
    input_series:
      - series: 'martlet_txn_locks_resolved_total{job="martlet",instance="a"}'
        values: "0 9x19 10+1x40 50x120"
    alert_rule_test:
      - {eval_time: 18m, alertname: MartletLocksAbandoned, exp_alerts: []}
      - eval_time: 50m
        alertname: MartletLocksAbandoned
        exp_alerts:
          - exp_labels: {severity: warning, job: martlet}
            exp_annotations:
              summary: "the leader keeps resolving overdue locks"
              runbook: "Coordinators fail or stall. Look for nodes that restart, lack CPU or lose their connections."
      - {eval_time: 2h, alertname: MartletLocksAbandoned, exp_alerts: []}

  # One node sends a backup after an hour and restarts later. The other one never sends any,
  # and neither does another cluster.
  - interval: 1h
    input_series:
      - {series: 'martlet_backup_last_success_timestamp_seconds{job="martlet",instance="a"}', values: "0 3600x5 0x30"}
      - {series: 'martlet_backup_last_success_timestamp_seconds{job="martlet",instance="b"}', values: "0x37"}
      - {series: 'martlet_backup_last_success_timestamp_seconds{job="other",instance="c"}', values: "0x37"}
    alert_rule_test:
      - {eval_time: 25h, alertname: MartletBackupMissing, exp_alerts: []}
      - eval_time: 27h
        alertname: MartletBackupMissing
        exp_alerts:
          - exp_labels: {severity: warning, job: other}
            exp_annotations:
              summary: "no backup of other is known"
              runbook: "Enable martlet-backup.timer on one machine. If it runs, look for the cause with journalctl -u martlet-backup."
      - {eval_time: 26h, alertname: MartletBackupOld, exp_alerts: []}
      - eval_time: 28h
        alertname: MartletBackupOld
        exp_alerts:
          - exp_labels: {severity: warning, job: martlet}
            exp_annotations:
              summary: "the last backup is 1d 3h 0m 0s old"
              runbook: "Run martlet backup, and look for the cause with journalctl -u martlet-backup."

  # Long polls wait, and the probes of a drained node fail.
  - interval: 1m
    input_series:
      - {series: 'martlet_http_request_duration_seconds_bucket{job="martlet",route="/v1/changes",le="0.25"}', values: "0x40"}
      - {series: 'martlet_http_request_duration_seconds_bucket{job="martlet",route="/v1/changes",le="10"}', values: "0+5x40"}
      - {series: 'martlet_http_request_duration_seconds_bucket{job="martlet",route="/v1/changes",le="+Inf"}', values: "0+5x40"}
      - {series: 'martlet_http_requests_total{job="martlet",route="/readyz",code="503"}', values: "0+600x40"}
      - {series: 'martlet_http_requests_total{job="martlet",route="/v1/txn",code="200"}', values: "0+600x40"}
    alert_rule_test:
      - {eval_time: 30m, alertname: MartletSlowRequests, exp_alerts: []}
      - {eval_time: 30m, alertname: MartletHighErrorRatio, exp_alerts: []}

  # A single expired snapshot at first, and later one every minute.
  - interval: 1m
    input_series:
      - series: 'martlet_errors_total{job="martlet",instance="a",code="snapshot_expired"}'
        values: "0 1x19 2+1x40 42x120"
    alert_rule_test:
      - {eval_time: 18m, alertname: MartletSnapshotsExpire, exp_alerts: []}
      - eval_time: 50m
        alertname: MartletSnapshotsExpire
        exp_alerts:
          - exp_labels: {severity: warning, job: martlet}
            exp_annotations:
              summary: "clients keep asking for versions that are already deleted"
              runbook: "Raise history_seconds with PATCH /v1/settings, or let the clients read newer versions."
      - {eval_time: 2h, alertname: MartletSnapshotsExpire, exp_alerts: []}

  # Readers keep versions for 20 minutes. Then the cleanup stops for an hour, during which the
  # leader changes.
  - interval: 1m
    input_series:
      - {series: 'martlet_store_cleanup_lag_seconds{job="martlet",instance="a",core="0"}', values: "1200x59 7200x19 0x70"}
      - {series: 'martlet_store_cleanup_lag_seconds{job="martlet",instance="b",core="0"}', values: "0x81 7200x38 0x30"}
    alert_rule_test:
      - {eval_time: 85m, alertname: MartletCleanupBehind, exp_alerts: []}
      - eval_time: 95m
        alertname: MartletCleanupBehind
        exp_alerts:
          - exp_labels: {severity: warning, job: martlet}
            exp_annotations:
              summary: "the cleanup of old versions is 2h 0m 0s behind: the data grows"
              runbook: "Look for a scan or export that runs for hours, for old locks (martlet txn list), for frequent leader changes, and for a slow disk."
      - {eval_time: 130m, alertname: MartletCleanupBehind, exp_alerts: []}

  # An operator waits until a store may stop, and asks for profiles. After 20 minutes the same route
  # finds no leader.
  - interval: 1m
    input_series:
      - {series: 'martlet_http_requests_total{job="martlet",instance="a",route="/v1/stores",code="503"}', values: "0+240x40"}
      - {series: 'martlet_errors_total{job="martlet",instance="a",code="store_needed"}', values: "0+240x20 4800x19"}
      - {series: 'martlet_http_requests_total{job="martlet",instance="a",route="/v1/debug/profile",code="501"}', values: "0+240x40"}
      - {series: 'martlet_errors_total{job="martlet",instance="a",code="profiler_missing"}', values: "0+240x40"}
    alert_rule_test:
      - {eval_time: 15m, alertname: MartletHighErrorRatio, exp_alerts: []}
    promql_expr_test:
      - expr: job:martlet_http_errors:ratio_rate5m
        eval_time: 35m
        exp_samples: [{labels: 'job:martlet_http_errors:ratio_rate5m{job="martlet"}', value: 0.5}]

  # A tenant is above its quota. After 20 minutes other requests fail too.
  - interval: 1m
    input_series:
      - {series: 'martlet_http_requests_total{job="martlet",instance="a",route="/v1/txn",code="507"}', values: "0+600x40"}
      - {series: 'martlet_errors_total{job="martlet",instance="a",code="quota_exceeded"}', values: "0+600x40"}
      - {series: 'martlet_http_requests_total{job="martlet",instance="a",route="/v1/txn",code="500"}', values: "0x19 0+600x20"}
    promql_expr_test:
      - expr: job:martlet_http_errors:ratio_rate5m
        eval_time: 15m
        exp_samples: [{labels: 'job:martlet_http_errors:ratio_rate5m{job="martlet"}', value: 0}]
      - expr: job:martlet_http_errors:ratio_rate5m
        eval_time: 35m
        exp_samples: [{labels: 'job:martlet_http_errors:ratio_rate5m{job="martlet"}', value: 0.5}]

  - interval: 1m
    input_series:
      - {series: 'martlet_quota_used_ratio{job="martlet",instance="a",quota="shop"}', values: "0.5x9 0.95x2 stale"}
      - {series: 'martlet_quota_used_ratio{job="martlet",instance="b",quota="shop"}', values: "_x14 0.95x20"}
    alert_rule_test:
      - {eval_time: 9m, alertname: MartletQuotaNearlyFull, exp_alerts: []}
      - eval_time: 16m
        alertname: MartletQuotaNearlyFull
        exp_alerts:
          - exp_labels: {severity: warning, job: martlet, quota: shop}
            exp_annotations:
              summary: "the quota shop is used to 95%"
              runbook: "Find the growing folder with martlet du. Delete keys, or raise the limit with martlet quota set."

  - interval: 1m
    input_series:
      - {series: 'martlet_quota_used_ratio{job="martlet",instance="a",quota="shop"}', values: "1x9 1.2x9"}
    alert_rule_test:
      - {eval_time: 9m, alertname: MartletQuotaExceeded, exp_alerts: []}
      - eval_time: 11m
        alertname: MartletQuotaExceeded
        exp_alerts:
          - exp_labels: {severity: warning, job: martlet, quota: shop}
            exp_annotations:
              summary: "writes under the quota shop are refused"
              runbook: "Raise the limit with martlet quota set, or delete keys and wait for the history to pass."

  # The leader of region 1 changes after ten minutes, and the rows are corrected after twenty.
  - interval: 1m
    input_series:
      - {series: 'martlet_index_state{job="martlet",instance="a",index="email",state="violated"}', values: "1x9 stale"}
      - {series: 'martlet_index_state{job="martlet",instance="b",index="email",state="violated"}', values: "_x11 1x8 stale"}
      - {series: 'martlet_index_state{job="martlet",instance="b",index="email",state="ready"}', values: "_x20 1x9"}
    alert_rule_test:
      - eval_time: 10m
        alertname: MartletIndexViolated
        exp_alerts:
          - exp_labels: {severity: warning, job: martlet, index: email}
            exp_annotations:
              summary: "stored rows violate the unique index email"
              runbook: "Correct the rows that martlet index list --json names, and declare the index again."
      - {eval_time: 25m, alertname: MartletIndexViolated, exp_alerts: []}

  - interval: 1m
    input_series:
      - {series: 'martlet_errors_total{job="martlet",instance="a",code="rate_limited"}', values: "0+600x60"}
    alert_rule_test:
      - {eval_time: 20m, alertname: MartletTokensLimited, exp_alerts: []}
      - eval_time: 40m
        alertname: MartletTokensLimited
        exp_alerts:
          - exp_labels: {severity: info, job: martlet}
            exp_annotations:
              summary: "clients keep exceeding the limits of their tokens"
              runbook: "Find the token with martlet top. Slow its clients down, or raise its limits with martlet token update."

  - interval: 1m
    input_series:
      - {series: 'martlet_event_loop_stalls_total{job="martlet",instance="a"}', values: "0 1x19 2+1x20"}
    alert_rule_test:
      - {eval_time: 15m, alertname: MartletEventLoopStalls, exp_alerts: []}
      - eval_time: 35m
        alertname: MartletEventLoopStalls
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "an event loop of node a keeps stalling"
              runbook: "Run martlet events --event loop_stalled. Look for CPU limits and swapping, and take a CPU profile."

  - interval: 1m
    input_series:
      - {series: 'martlet_events_dropped_total{job="martlet",instance="a"}', values: "0x9 3x9"}
    alert_rule_test:
      - {eval_time: 9m, alertname: MartletEventsDropped, exp_alerts: []}
      - eval_time: 12m
        alertname: MartletEventsDropped
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "the history of events on node a has gaps"
              runbook: "Check the disk and the folder events in the data directory, and keep the log of the node."

  - interval: 1m
    input_series:
      - {series: 'martlet_spans_dropped_total{job="martlet",instance="a",reason="rate"}', values: "0+9x60"}
      - {series: 'martlet_spans_dropped_total{job="martlet",instance="a",reason="queue"}', values: "0x29 1+9x30"}
    alert_rule_test:
      - {eval_time: 25m, alertname: MartletSpansDropped, exp_alerts: []}
      - eval_time: 50m
        alertname: MartletSpansDropped
        exp_alerts:
          - exp_labels: {severity: info, instance: a}
            exp_annotations:
              summary: "traces of node a do not reach the collector"
              runbook: "Check the collector and --otlp-endpoint. Requests are not affected."

  - interval: 1m
    input_series:
      - {series: 'martlet_jwt_key_sources_failing{job="martlet",instance="a"}', values: "1x9 0x30"}
      - {series: 'martlet_jwt_key_sources_failing{job="martlet",instance="b"}', values: "0x10 1x9 0x19"}
    alert_rule_test:
      - {eval_time: 9m, alertname: MartletIssuerKeysStale, exp_alerts: []}
      - eval_time: 18m
        alertname: MartletIssuerKeysStale
        exp_alerts:
          - exp_labels: {severity: warning, job: martlet}
            exp_annotations:
              summary: "the keys of an issuer of JWTs cannot be fetched"
              runbook: "Run martlet events --event key_fetch_failed. The stored keys stay valid, but new and withdrawn ones go unnoticed."
      - {eval_time: 25m, alertname: MartletIssuerKeysStale, exp_alerts: []}

  - interval: 1m
    input_series:
      - {series: 'martlet_store_links_slow{job="martlet",instance="a"}', values: "1x60"}
    alert_rule_test:
      - {eval_time: 20m, alertname: MartletLinksSlow, exp_alerts: []}
      - eval_time: 40m
        alertname: MartletLinksSlow
        exp_alerts:
          - exp_labels: {severity: info, instance: a}
            exp_annotations:
              summary: "node a avoids leading, because its links are slow"
              runbook: "Compare the round trips in martlet stores. Silence this alert for a node that is far away on purpose."

  - interval: 1m
    input_series:
      - {series: 'martlet_store_encrypted{job="martlet",instance="a"}', values: "0x480"}
      - {series: 'martlet_store_encrypted{job="martlet",instance="b"}', values: "0x59 1x420"}
    alert_rule_test:
      - {eval_time: 390m, alertname: MartletEncryptionMixed, exp_alerts: []}
      - eval_time: 450m
        alertname: MartletEncryptionMixed
        exp_alerts:
          - exp_labels: {severity: warning, job: martlet}
            exp_annotations:
              summary: "some stores are encrypted and others are not"
              runbook: "The disk of a plain store reveals the data. Stop one such node at a time, and run martlet encrypt."

  - interval: 1m
    input_series:
      - {series: 'martlet_archive_stored_timestamp_seconds{job="martlet",instance="a"}', values: "0x9 600+60x5 0x20"}
    alert_rule_test:
      - {eval_time: 9m, alertname: MartletArchiveBehind, exp_alerts: []}
      - eval_time: 25m
        alertname: MartletArchiveBehind
        exp_alerts:
          - exp_labels: {severity: warning, job: martlet}
            exp_annotations:
              summary: "the archive is 10m 0s behind"
              runbook: "Look for event=archive_failed or archive_gap with journalctl -u martlet-archive."

  # The versions are a month ahead. The other cluster flushes rarely.
  - interval: 1m
    input_series:
      - {series: 'martlet_archive_stored_timestamp_seconds{job="martlet",instance="a"}', values: "2592000x20"}
      - {series: 'martlet_archive_age_seconds{job="martlet",instance="a"}', values: "0x9 0+60x10"}
      - {series: 'martlet_archive_age_seconds{job="rare",instance="a"}', values: "290x20"}
      - {series: 'martlet_archive_state{job="rare",instance="a",state="current"}', values: "1x20"}
    alert_rule_test:
      - {eval_time: 12m, alertname: MartletArchiveBehind, exp_alerts: []}
      - eval_time: 15m
        alertname: MartletArchiveBehind
        exp_alerts:
          - exp_labels: {severity: warning, job: martlet}
            exp_annotations:
              summary: "the archive is 5m 0s behind"
              runbook: "Look for event=archive_failed or archive_gap with journalctl -u martlet-archive."

  # All nodes restart, and forget the archive. In the other cluster a node of 0.4.0 begins to lead.
  - interval: 1m
    input_series:
      - {series: 'martlet_archive_stored_timestamp_seconds{job="martlet",instance="a"}', values: "2592000x10 0x9"}
      - {series: 'martlet_archive_age_seconds{job="martlet",instance="a"}', values: "0x10 stale"}
      - {series: 'martlet_archive_age_seconds{job="mixed",instance="a"}', values: "0x5 stale"}
      - {series: 'martlet_archive_stored_timestamp_seconds{job="mixed",instance="a"}', values: "0+60x20"}
    alert_rule_test:
      - {eval_time: 12m, alertname: MartletArchiveBehind, exp_alerts: []}
      - eval_time: 15m
        alertname: MartletArchiveBehind
        exp_alerts:
          - exp_labels: {severity: warning, job: martlet}
            exp_annotations:
              summary: "the archive is 5m 0s behind"
              runbook: "Look for event=archive_failed or archive_gap with journalctl -u martlet-archive."

  - interval: 1m
    input_series:
      - {series: 'martlet_archive_state{job="martlet",instance="a",state="starting"}', values: "1x70 0x9"}
    alert_rule_test:
      - {eval_time: 59m, alertname: MartletArchiveNotRestorable, exp_alerts: []}
      - {eval_time: 75m, alertname: MartletArchiveNotRestorable, exp_alerts: []}
      - eval_time: 65m
        alertname: MartletArchiveNotRestorable
        exp_alerts:
          - exp_labels: {severity: warning, job: martlet}
            exp_annotations:
              summary: "the archive has no restorable moment after an hour"
              runbook: "Its first backups fail or are slow. Look for event=archive_failed with journalctl -u martlet-archive."

  - interval: 1m
    input_series:
      - {series: 'martlet_archive_encrypted{job="martlet",instance="a"}', values: "0x40 1x9"}
      - {series: 'martlet_store_encrypted{job="martlet",instance="a"}', values: "0x19 1x30"}
    alert_rule_test:
      - {eval_time: 19m, alertname: MartletArchiveNotEncrypted, exp_alerts: []}
      - {eval_time: 49m, alertname: MartletArchiveNotEncrypted, exp_alerts: []}
      - eval_time: 35m
        alertname: MartletArchiveNotEncrypted
        exp_alerts:
          - exp_labels: {severity: warning, job: martlet}
            exp_annotations:
              summary: "the archive of an encrypted cluster is not encrypted"
              runbook: "Begin a new archive with --archive-key-file, and delete the plain one when it is no longer needed."

  - interval: 1m
    input_series:
      - {series: 'martlet_placement_zone_may_fail{job="martlet",instance="a",lost_zone="a"}', values: "1x9 0x40"}
      - {series: 'martlet_placement_zone_may_fail{job="martlet",instance="a",lost_zone="b"}', values: "1x50"}
      - {series: 'martlet_placement_zone_may_fail{job="one-zone",instance="b",lost_zone="a"}', values: "0x50"}
    alert_rule_test:
      - {eval_time: 35m, alertname: MartletZoneNeeded, exp_alerts: []}
      - eval_time: 45m
        alertname: MartletZoneNeeded
        exp_alerts:
          - exp_labels: {severity: warning, job: martlet, lost_zone: a}
            exp_annotations:
              summary: "the loss of zone a would stop writes"
              runbook: "Run martlet status. Bring back absent stores, or add a store in a third zone."

  - interval: 1m
    input_series:
      - {series: 'martlet_placement_domain_may_fail{job="martlet",instance="a",lost_label="host",lost_domain="a"}', values: "1x9 0x40"}
      - {series: 'martlet_placement_domain_may_fail{job="martlet",instance="a",lost_label="host",lost_domain="b"}', values: "1x50"}
    alert_rule_test:
      - {eval_time: 35m, alertname: MartletDomainNeeded, exp_alerts: []}
      - eval_time: 45m
        alertname: MartletDomainNeeded
        exp_alerts:
          - exp_labels: {severity: warning, job: martlet, lost_label: host, lost_domain: a}
            exp_annotations:
              summary: "the loss of host a would stop writes"
              runbook: "Run martlet status. Bring back absent stores, or move a store to another host or rack."

  - interval: 1m
    input_series:
      - {series: 'martlet_placement_tolerated_failures{job="martlet",instance="a"}', values: "1x9 0x40"}
      - {series: 'martlet_build_info{job="martlet",instance="a"}', values: "1x50"}
      - {series: 'martlet_build_info{job="martlet",instance="b"}', values: "1x50"}
      - {series: 'martlet_placement_tolerated_failures{job="alone",instance="c"}', values: "0x50"}
      - {series: 'martlet_build_info{job="alone",instance="c"}', values: "1x50"}
    alert_rule_test:
      - {eval_time: 35m, alertname: MartletStoreNeeded, exp_alerts: []}
      - eval_time: 45m
        alertname: MartletStoreNeeded
        exp_alerts:
          - exp_labels: {severity: warning, job: martlet}
            exp_annotations:
              summary: "the loss of one store would stop writes"
              runbook: "Run martlet status. A region needs three good replicas to spare one."
