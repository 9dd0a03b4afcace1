/// `GET /v1/limits`: the limits that clients can reach. Sizes refer to decoded data.
package import Base
internal import JSONBytes
internal import JSONPatches
internal import Placement
internal import QueryEngine
internal import QuerySyntax
internal import Replication
internal import TokenRules
internal import Transactions

extension Response {
    package static func limits(
        memory: MemoryScale = .full, pretty: Bool, requestID: Bytes
    ) -> Response {
        .json(pretty: pretty, requestID: requestID) { json in
            json.beginObject()
            for (name, value) in Limits.published { json.member(name, UInt64(value)) }
            json.member("grouping_queries_per_core", UInt64(memory.groupingQueriesPerCore))
            json.member("open_txn_bytes_per_node", UInt64(memory.openBytes))
            json.member("unsent_response_bytes", UInt64(memory.responseBytes))
            json.endObject()
        }
    }
}

extension Limits {
    fileprivate static let published: KeyValuePairs<StaticString, any BinaryInteger & Sendable> = [
        "key_bytes": keyBytes,
        "value_bytes": valueBytes,
        "body_bytes": bodyBytes,
        "url_bytes": targetBytes,
        "header_bytes": headerBytes,
        "header_fields": headerFields,
        "batch_operations": operationsPerBatch,
        "batch_answer_bytes": batchAnswerBytes,
        "range_delete_keys": keysPerRangeDelete,
        "range_delete_key_bytes": keyBytesPerRangeDelete,
        "page_entries": entriesPerPage,
        "page_entries_default": entriesPerPageDefault,
        "page_bytes": bytesPerPage,
        "ttl_seconds": timeToLiveSecondsMax,
        "request_timeout_seconds": requestTimeoutMax.components.seconds,
        "request_timeout_seconds_default": requestTimeoutDefault.components.seconds,
        "json_depth": jsonDepth,
        "json_values": jsonValues,
        "idle_timeout_seconds": idleTimeout.components.seconds,
        "undo_keys": keysPerUndo,
        "undo_bytes": undoBytes,
        "undo_versions": versionsPerUndo,
        "undo_changes_listed": changesListed,
        "condition_limit": rowsPerChange,
        "condition_rows": rowsPerConditions,
        "condition_records": recordsPerRowsWrite,
        "conditions_per_transaction": searchesPerTransaction,
        "history_seconds_min": historySeconds.lowerBound,
        "history_seconds_max": historySeconds.upperBound,
        "watches": watches,
        "watch_ranges": rangesPerWatch,
        "changes_wait_seconds": changesWaitSecondsMax,
        "open_txn_seconds": openSecondsMax,
        "open_txn_keys": openKeys,
        "open_txn_bytes": openBytes,
        "open_txn_locks": openLocks,
        "open_txn_reserved_ranges": reservedRanges,
        "region_reserved_ranges": reservedRangesPerRegion,
        "lock_wait_seconds": keyWaitSecondsMax,
        "idempotency_key_bytes": idempotencyKeyBytes,
        "idempotency_answer_bytes": outcomeBytes,
        "idempotency_seconds": outcomeKeptSeconds,
        "regions": regionsPerStore,
        "stores": storesMax,
        "replica_count": replicasMax,
        "labels": labelsPerStore,
        "label_bytes": labelBytes,
        "replace_after_seconds_min": replaceAfterSeconds.lowerBound,
        "replace_after_seconds_max": replaceAfterSeconds.upperBound,
        "move_bytes_per_second_min": moveBytesPerSecond.lowerBound,
        "move_bytes_per_second_max": moveBytesPerSecond.upperBound,
        "connections": connections,
        "streams_per_connection": streamsPerConnection,
        "stall_bytes": stallBytes,
        "stall_seconds": stallTimeout.components.seconds,
        "header_timeout_seconds": headerTimeout.components.seconds,
        "txn_region_borders": bordersPerCommit,
        "wide_txns_per_region": wideTransactions,
        "staleness_seconds": stalenessSecondsMax,
        "forwarded_bytes": peerQueueBytes,
        "streams_per_core": scanStreamsPerCore,
        "waiting_query_bytes_per_core": waitingQueryBytesPerCore,
        "query_columns": columnsPerQuery,
        "column_name_bytes": columnNameBytes,
        "column_path_parts": partsPerPath,
        "row_depth": rowDepth,
        "value_json_depth": embeddedDepth,
        "patch_steps": patchSteps,
        "patch_work_bytes": patchWorkBytes,
        "open_txn_patch_work_bytes": openPatchWorkBytes,
        "patched_bytes": patchedBytes,
        "columns_listed": listedColumns,
        "query_conditions": conditionsPerQuery,
        "query_constants": constantsPerQuery,
        "query_constant_bytes": constantBytesPerQuery,
        "query_groups": groupsPerQuery,
        "query_group_bytes": groupBytesPerQuery,
        "query_ranked_groups": rankedGroupsAtOnce,
        "query_group_shares": groupSharesMax,
        "query_group_columns": groupColumnsPerQuery,
        "query_aggregates": aggregatesPerQuery,
        "query_sorted_rows": sortedRowsPerQuery,
        "query_sort_columns": sortColumnsPerQuery,
        "query_sorted_cursor_bytes": sortedCursorBytes,
        "ranges_listed": rangesPerRequest,
        "watch_event_bytes": openBytes,
        "merge_bytes": regionBytes,
        "tokens": tokens,
        "token_table_bytes": tokenTableBytes,
        "token_name_bytes": tokenNameBytes,
        "token_rights": rightsPerToken,
        "token_prefix_bytes": rightPrefixBytes,
        "token_claims": claimsPerToken,
        "token_jwt_text_bytes": jwtRuleTextBytes,
        "jwks_bytes": keySetBytes,
        "ca_pem_bytes": authoritiesBytes,
        "jwt_bytes": jwtBytes,
        "jwt_rights": rightsPerJWT,
        "subject_bytes": subjectBytes,
        "subject_streams_default": streamsPerSubject,
        "subject_open_txns": openPerSubject,
        "subject_open_txn_bytes": openBytesPerSubject,
        "subject_history_seconds": subjectVersionAge.components.seconds,
        "subjects_per_core": subjectsPerCore,
        "waiting_jwts_per_core": jwtsWaiting,
        "restores": restoresAtOnce,
        "records_listed": inspectedRecords,
        "conflicts_listed": conflictsNamed,
        "size_ranges": rangesPerSizeSurvey,
        "quotas": quotasMax,
        "quota_prefix_bytes": quotaPrefixBytes,
        "indexes": indexesPerCluster,
        "indexes_per_key": indexesPerKey,
        "index_columns": columnsPerIndex,
        "index_prefix_bytes": indexPrefixBytes,
        "index_definition_bytes": indexDefinitionBytes,
        "index_cell_bytes": indexCellBytes,
        "index_list_elements": indexedElements,
        "index_row_bytes": indexEntryBytesPerRow,
        "index_entry_bytes": indexEntryBytesPerPart,
    ]
}
