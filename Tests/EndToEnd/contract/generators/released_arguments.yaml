# The arguments of each operation in the last release. test_arguments.py writes them.
abandonRestore: [restore_id]
addStore: [body, pretty]
beginTxn: [wait_seconds, encoding, pretty, timeout_ms, body]
cancelRequest: [id, pretty]
changeLogSettings: [body, store, pretty]
changeSettings: [body, pretty, timeout_ms, Idempotency-Key]
changeStore: [store_id, body, pretty]
clearFailpoint: [name, pretty]
clearFailpoints: [pretty]
commitTxn: [txn_id, wait_seconds, encoding, pretty, timeout_ms, body]
commitWrites: [body, encoding, pretty, timeout_ms, Idempotency-Key]
countKeys: [prefix, prefix_base64, start, start_base64, end, end_base64, at, consistency,
  max_staleness_seconds, replica, min_version, pretty, timeout_ms, txn]
createIndex: [name, body, pretty]
deleteEntry: [key, key_base64, if_version, return_previous, If-Match, If-None-Match,
  encoding, pretty, timeout_ms, Idempotency-Key]
deleteRange: [body, pretty, timeout_ms, Idempotency-Key]
deleteValue: [key, return_previous, If-Match, If-None-Match, encoding, pretty, timeout_ms,
  Idempotency-Key, txn, wait_seconds, state_lock]
divideRange: [prefix, prefix_base64, start, start_base64, end, end_base64, count,
  at, encoding, pretty, timeout_ms]
drainStore: [store_id, pretty]
estimateSizes: [body, pretty]
getEntry: [key, key_base64, at, consistency, max_staleness_seconds, replica, min_version,
  encoding, pretty, timeout_ms, txn, lock, wait_seconds]
getFailpoint: [name, pretty]
getIndex: [name, pretty]
getLimits: [pretty]
getLiveness: []
getLoad: [limit, pretty]
getLogSettings: [store, pretty]
getMetrics: []
getOpenApiJson: []
getOpenApiYaml: []
getOwnToken: [pretty]
getProblemExplanation: [code]
getReadiness: [verbose, serving]
getRegion: [region_id, pretty]
getRoot: [pretty]
getSettings: [pretty, timeout_ms]
getStatus: [pretty]
getStoreReport: [store]
getToken: [name, pretty]
getTxn: [txn_id, pretty, timeout_ms]
getValue: [key, at, consistency, max_staleness_seconds, replica, min_version, If-Match,
  If-None-Match, timeout_ms, txn, lock, wait_seconds, type, Range, If-Range]
getVersion: [time, age_seconds, pretty, timeout_ms]
headValue: [key, at, consistency, max_staleness_seconds, replica, min_version, If-Match,
  If-None-Match, timeout_ms, txn, lock, wait_seconds, type]
incrementKey: [body, pretty, timeout_ms, Idempotency-Key]
insertValue: [key, body, ttl_seconds, encoding, pretty, timeout_ms, Idempotency-Key]
keepTxnAlive: [txn_id, pretty, timeout_ms]
listBackupChanges: [after, stored, pretty]
listChanges: [key, key_base64, prefix, prefix_base64, start, start_base64, end, end_base64,
  since, keys_only, previous, encoding, wait_seconds, pretty, or_key, or_key_base64,
  or_prefix, or_prefix_base64, matching]
listColumns: [prefix, prefix_base64, start, start_base64, end, end_base64, limit,
  at, pretty, timeout_ms]
listEvents: [store, limit, since, until, event, pretty, level]
listFailpoints: [pretty]
listIndexes: [pretty]
listLocks: [limit, encoding, pretty, timeout_ms]
listMoves: [pretty]
listQuotas: [pretty]
listRegions: [key, key_base64, space, limit, cursor, pretty]
listRequests: [store, limit, since, until, token, watches, pretty]
listRestores: [pretty]
listSlowRequests: [store, limit, since, until, token, pretty]
listStores: [pretty, safe_to_stop]
listTokens: [limit, cursor, pretty]
listVersions: [key, key_base64, limit, encoding, pretty, timeout_ms]
mergeRegions: [body, pretty]
moveRegion: [region_id, body, pretty]
patchValue: [key, body, create, return_entry, ttl_seconds, return_previous, If-Match,
  If-None-Match, encoding, pretty, timeout_ms, Idempotency-Key, txn, wait_seconds]
putEntry: [body, If-Match, If-None-Match, encoding, pretty, timeout_ms, Idempotency-Key]
putQuota: [name, body, pretty]
putToken: [name, body, If-None-Match, pretty]
putValue: [key, body, ttl_seconds, return_previous, If-Match, If-None-Match, encoding,
  pretty, timeout_ms, Idempotency-Key, txn, wait_seconds, state_lock, ID]
rawCompareAndSwap: [body, encoding, pretty, timeout_ms]
rawCount: [prefix, prefix_base64, start, start_base64, end, end_base64, pretty, consistency,
  max_staleness_seconds, replica, min_version, timeout_ms]
rawDeleteEntry: [key, key_base64, if_etag, return_previous, If-Match, If-None-Match,
  encoding, pretty, timeout_ms]
rawDeleteRange: [body, pretty, timeout_ms]
rawDeleteValue: [key, return_previous, If-Match, If-None-Match, encoding, pretty,
  timeout_ms]
rawGetEntry: [key, key_base64, encoding, pretty, consistency, max_staleness_seconds,
  replica, min_version, timeout_ms]
rawGetValue: [key, If-Match, If-None-Match, consistency, max_staleness_seconds, replica,
  min_version, timeout_ms, type, Range, If-Range]
rawHeadValue: [key, If-Match, If-None-Match, consistency, max_staleness_seconds, replica,
  min_version, timeout_ms, type]
rawIncrementKey: [body, pretty, timeout_ms]
rawPutEntry: [body, If-Match, If-None-Match, encoding, pretty, timeout_ms]
rawPutValue: [key, body, ttl_seconds, return_previous, If-Match, If-None-Match, encoding,
  pretty, timeout_ms]
rawRunBatch: [body, encoding, pretty, consistency, max_staleness_seconds, replica,
  min_version, timeout_ms]
rawScan: [prefix, prefix_base64, start, start_base64, end, end_base64, limit, cursor,
  reverse, keys_only, delimiter, delimiter_base64, encoding, pretty, consistency,
  max_staleness_seconds, replica, min_version, timeout_ms]
rawTouchKey: [body, pretty, timeout_ms]
removeIndex: [name, pretty]
removeQuota: [name, pretty]
removeStore: [store_id, pretty]
resolveTxn: [txn_id, pretty, timeout_ms]
restoreBackup: [body, replace, more, dry_run, prefix, prefix_base64, with_settings,
  with_tokens, ignore_clock, restore_id, space]
revokeToken: [name, pretty]
rollbackTxn: [txn_id, pretty, timeout_ms]
runBatch: [body, encoding, pretty, timeout_ms, at, replica, txn, lock, wait_seconds]
runQuery: [body, pretty, timeout_ms]
runTxn: [body, encoding, pretty, timeout_ms, Idempotency-Key]
scanKeys: [prefix, prefix_base64, start, start_base64, end, end_base64, limit, cursor,
  reverse, keys_only, delimiter, delimiter_base64, at, consistency, max_staleness_seconds,
  replica, min_version, encoding, pretty, timeout_ms, stream, txn]
setFailpoint: [name, body, pretty]
splitRegion: [region_id, body, pretty]
streamQuery: [prefix, prefix_base64, start, start_base64, end, end_base64, at, columns,
  select, where, where_any, order_by, group_by, aggregates, invalid, limit, timeout_ms,
  index]
takeBackup: [space, prefix, prefix_base64, start, start_base64, end, end_base64, at,
  since, with_tokens, cursor, after]
takeProfile: [seconds]
touchKey: [body, pretty, timeout_ms, Idempotency-Key]
transferLeader: [region_id, body, pretty]
undoChanges: [body, encoding, pretty, timeout_ms, Idempotency-Key]
undrainStore: [store_id, pretty]
watchKeys: [key, key_base64, prefix, prefix_base64, start, start_base64, end, end_base64,
  since, keys_only, previous, encoding, initial, Last-Event-ID, or_key, or_key_base64,
  or_prefix, or_prefix_base64, matching]
