/// The names of all query parameters and body fields. Both use the same names, so that the output
/// of a scan can be copied into a batch.

package enum FieldName: UInt8, CaseIterable, Hashable, Sendable {
    case key, keyBase64
    case value, valueBase64, valueJSON
    case prefix, prefixBase64
    case start, startBase64
    case end, endBase64
    case delimiter, delimiterBase64
    case previousValue, previousValueBase64
    case previousAbsent
    case delete
    case all
    case dryRun
    case limit
    case cursor
    case reverse
    case keysOnly
    case columns, select, conditions, groupBy, aggregates, invalid, whereAny, orderBy, descending
    case name, type, column, values, count
    case timeToLive
    case ifEntityTag
    case ifAbsent
    case returnPrevious, returnEntry, create
    case encoding
    case pretty
    case verbose, serving
    case operation
    case operations
    case actions
    case address
    case storeID
    case nonce
    case role, rights, read, write, requestRate, byteRate, workRate, allowance, streams, audit,
        secretDigest, rotate
    case space
    case ranges
    case bytes
    case consistency
    case stalenessMax
    case replica
    case versionMin
    case timeout
    case delta
    case persist
    case compare
    case then
    case otherwise
    case exists
    case version
    case ifVersion
    case at
    case time
    case age
    case until
    case historySeconds
    case replace, more, withSettings, withTokens, ignoreClock, restoreID, stored, after, open
    case readVersion, readKeys, readRanges
    case notEqual, notEqualBase64
    case less, atMost, greater, atLeast
    case stream
    case since, initial, previous, wait
    case orKey, orKeyBase64, orPrefix, orPrefixBase64
    case replicas, spreadBy, replaceAfter, mergeAfter, moveRate, balance, leaderZone
    case empty, safeToStop
    case fromStoreID, toStoreID
    case path
    case stateLock, stateLockID
    case transaction, lock, endsWithConnection, reserve, lockMode, keep, mustBeAbsent, checkWrites
    case store, token, event, watches, level, slow, seconds
    case index, paged, matching, unique, perFolder
    case jwt, issuer, audience, audienceClaim, claims, anySubject, keySetURL, keySet, authorities

    package var text: String {
        switch self {
        case .key: "key"
        case .keyBase64: "key_base64"
        case .value: "value"
        case .valueBase64: "value_base64"
        case .valueJSON: "value_json"
        case .prefix: "prefix"
        case .prefixBase64: "prefix_base64"
        case .start: "start"
        case .startBase64: "start_base64"
        case .end: "end"
        case .endBase64: "end_base64"
        case .delimiter: "delimiter"
        case .delimiterBase64: "delimiter_base64"
        case .previousValue: "previous_value"
        case .previousValueBase64: "previous_value_base64"
        case .previousAbsent: "previous_absent"
        case .delete: "delete"
        case .all: "all"
        case .dryRun: "dry_run"
        case .limit: "limit"
        case .cursor: "cursor"
        case .reverse: "reverse"
        case .keysOnly: "keys_only"
        case .columns: "columns"
        case .select: "select"
        case .conditions: "where"
        case .whereAny: "where_any"
        case .orderBy: "order_by"
        case .descending: "descending"
        case .groupBy: "group_by"
        case .aggregates: "aggregates"
        case .invalid: "invalid"
        case .name: "name"
        case .type: "type"
        case .column: "column"
        case .values: "values"
        case .count: "count"
        case .timeToLive: "ttl_seconds"
        case .ifEntityTag: "if_etag"
        case .ifAbsent: "if_absent"
        case .returnPrevious: "return_previous"
        case .returnEntry: "return_entry"
        case .create: "create"
        case .encoding: "encoding"
        case .pretty: "pretty"
        case .verbose: "verbose"
        case .serving: "serving"
        case .operation: "op"
        case .operations: "ops"
        case .actions: "actions"
        case .address: "address"
        case .storeID: "store_id"
        case .nonce: "nonce"
        case .role: "role"
        case .rights: "rights"
        case .read: "read"
        case .write: "write"
        case .requestRate: "requests_per_second"
        case .byteRate: "bytes_per_second"
        case .workRate: "work_per_second"
        case .allowance: "write_bytes_per_day"
        case .streams: "streams"
        case .audit: "audit"
        case .secretDigest: "secret_sha256"
        case .rotate: "rotate"
        case .space: "space"
        case .path: "path"
        case .stateLock: "state_lock"
        case .stateLockID: "ID"
        case .transaction: "txn"
        case .lock: "lock"
        case .endsWithConnection: "ends_with_connection"
        case .reserve: "reserve"
        case .lockMode: "lock_mode"
        case .keep: "keep"
        case .mustBeAbsent: "must_be_absent"
        case .checkWrites: "check_writes"
        case .ranges: "ranges"
        case .bytes: "bytes"
        case .consistency: "consistency"
        case .stalenessMax: "max_staleness_seconds"
        case .replica: "replica"
        case .versionMin: "min_version"
        case .timeout: "timeout_ms"
        case .delta: "delta"
        case .persist: "persist"
        case .compare: "compare"
        case .then: "then"
        case .otherwise: "otherwise"
        case .exists: "exists"
        case .version: "version"
        case .ifVersion: "if_version"
        case .at: "at"
        case .time: "time"
        case .age: "age_seconds"
        case .until: "until"
        case .historySeconds: "history_seconds"
        case .replace: "replace"
        case .more: "more"
        case .withSettings: "with_settings"
        case .withTokens: "with_tokens"
        case .ignoreClock: "ignore_clock"
        case .open: "open"
        case .restoreID: "restore_id"
        case .stored: "stored"
        case .after: "after"
        case .readVersion: "read_version"
        case .readKeys: "read_keys"
        case .readRanges: "read_ranges"
        case .notEqual: "not_equal"
        case .notEqualBase64: "not_equal_base64"
        case .less: "less"
        case .atMost: "at_most"
        case .greater: "greater"
        case .atLeast: "at_least"
        case .stream: "stream"
        case .since: "since"
        case .initial: "initial"
        case .previous: "previous"
        case .wait: "wait_seconds"
        case .orKey: "or_key"
        case .orKeyBase64: "or_key_base64"
        case .orPrefix: "or_prefix"
        case .orPrefixBase64: "or_prefix_base64"
        case .replicas: "replicas"
        case .spreadBy: "spread_by"
        case .replaceAfter: "replace_after_seconds"
        case .mergeAfter: "merge_after_seconds"
        case .moveRate: "move_bytes_per_second"
        case .balance: "balance"
        case .leaderZone: "leader_zone"
        case .empty: "empty"
        case .safeToStop: "safe_to_stop"
        case .fromStoreID: "from_store_id"
        case .toStoreID: "to_store_id"
        case .store: "store"
        case .token: "token"
        case .event: "event"
        case .watches: "watches"
        case .level: "level"
        case .slow: "slow_ms"
        case .seconds: "seconds"
        case .index: "index"
        case .paged: "paged"
        case .matching: "matching"
        case .unique: "unique"
        case .perFolder: "per_folder"
        case .jwt: "jwt"
        case .issuer: "issuer"
        case .audience: "audience"
        case .audienceClaim: "audience_claim"
        case .claims: "claims"
        case .anySubject: "any_subject"
        case .keySetURL: "jwks_url"
        case .keySet: "jwks"
        case .authorities: "ca_pem"
        }
    }

    /// The name with the suffix `_base64`, if there is one.
    var twin: FieldName? {
        switch self {
        case .key: .keyBase64
        case .value: .valueBase64
        case .prefix: .prefixBase64
        case .start: .startBase64
        case .end: .endBase64
        case .delimiter: .delimiterBase64
        case .previousValue: .previousValueBase64
        case .orKey: .orKeyBase64
        case .orPrefix: .orPrefixBase64
        case .notEqual: .notEqualBase64
        default: nil
        }
    }

    /// The name under which a watch takes more of the same.
    var repeatableForm: FieldName? {
        switch self {
        case .key: .orKey
        case .keyBase64: .orKeyBase64
        case .prefix: .orPrefix
        case .prefixBase64: .orPrefixBase64
        default: nil
        }
    }

    private static let words = WordTable(allCases, text: \.text)

    package init?(_ text: UnsafeRawBufferPointer) {
        guard let name = Self.words[text] else { return nil }
        self = name
    }
}
