/// All routes of the service. One row describes each: its path, its kind, what it needs of a token,
/// and its methods with their parameters.
///
/// Metrics and logs contain the template of the path, never the path itself.
internal import Replication
internal import TokenRules

package enum Route: Int, CaseIterable, Hashable, Sendable {
    case rawValue
    case rawEntry
    case rawScan
    case rawCount
    case rawBatch
    case rawDeleteRange
    case rawCompareAndSwap
    case rawTouch
    case rawIncrement
    case value
    case entry
    case scan
    case count
    case query
    case columns
    case ranges
    case version
    case batch
    case transaction
    case commit
    case outcome
    case deleteRange
    case touch
    case increment
    case undo
    case settings
    case locks
    case storedVersions
    case watch
    case changes
    case backup
    case backupChanges
    case restore
    case restores
    case restoreByID
    case limits
    case status
    case root
    case openAPIYAML
    case openAPIJSON
    case liveness
    case readiness
    case metrics
    case problem
    case stores
    case store
    case drain
    case regions
    case region
    case transferLeader
    case split
    case merge
    case move
    case moves
    case tokens
    case token
    case ownToken
    case load
    case sizes
    case requests, request, slowRequests
    case quotas, quota
    case indexes, index
    case failpoints
    case failpoint
    /// The page with all its files.
    case page
    case begin, commitOpen, rollback, keepalive
    case events, log, report, profile
    /// Any other path.
    case unknown

    /// The rows by `ordinal`. They are computed once, so that a request only reads them.
    static let rows = allCases.map(\.row)

    private var row: Row {
        switch self {
        case .rawValue:
            Row(
                "/v1/raw/kv/{key}", .raw, .keys, get: [.rule, Names(.timeout, .type)],
                put: [.shown, Names(.timeToLive, .returnPrevious)],
                delete: [.shown, Names(.returnPrevious)])
        case .rawEntry:
            Row(
                "/v1/raw/entry", .raw, .keys, get: [.shown, .key, .rule], put: .shown,
                delete: [.shown, .key, Names(.ifEntityTag, .returnPrevious)])
        case .rawScan: Row("/v1/raw/scan", .raw, .keys, get: [.shown, Fields.scanNames, .rule])
        case .rawCount: Row("/v1/raw/count", .raw, .keys, get: [.brief, .bounds, .rule])
        case .rawBatch: Row("/v1/raw/batch", .raw, .keys, post: [.shown, .rule])
        case .rawDeleteRange: Row("/v1/raw/delete-range", .raw, .keys, post: .brief)
        case .rawCompareAndSwap: Row("/v1/raw/cas", .raw, .keys, post: .shown)
        case .rawTouch: Row("/v1/raw/touch", .raw, .keys, post: .brief)
        case .rawIncrement: Row("/v1/raw/increment", .raw, .keys, post: .brief)

        case .value:
            Row(
                "/v1/kv/{key}", .versioned, .keys,
                get: [.read, .step, Names(.lock, .timeout, .type)],
                put: [
                    .shown, .step, Names(.timeToLive, .returnPrevious, .stateLock, .stateLockID),
                ], post: [.shown, Names(.timeToLive)],
                delete: [.shown, .step, Names(.returnPrevious, .stateLock)],
                patch: [.shown, .step, Fields.patchOptions])
        case .entry:
            Row(
                "/v1/entry", .versioned, .keys, get: [.shown, .key, .read, .step, Names(.lock)],
                put: .shown, delete: [.shown, .key, Names(.ifVersion, .returnPrevious)])
        case .scan:
            Row(
                "/v1/scan", .versioned, .keys,
                get: [.shown, Fields.scanNames, .read, Names(.stream, .transaction)])
        case .count:
            Row("/v1/count", .versioned, .keys, get: [.brief, .bounds, .read, Names(.transaction)])
        case .query:
            Row(
                "/v1/query", .versioned, .keys, get: [Fields.queryNames, Names(.timeout)],
                post: .brief)
        case .columns:
            Row("/v1/columns", .versioned, .keys, get: [.brief, .bounds, Names(.at, .limit)])
        case .ranges:
            Row("/v1/ranges", .versioned, .keys, get: [.shown, .bounds, Names(.at, .count)])
        case .version: Row("/v1/version", .versioned, .token, get: [.brief, Names(.time, .age)])
        case .batch:
            Row("/v1/batch", .versioned, .keys, post: [.shown, .step, Names(.lock, .at, .replica)])
        case .transaction: Row("/v1/txn", .versioned, .keys, post: .shown)
        case .commit: Row("/v1/commit", .versioned, .keys, post: .shown)
        // The question may cancel the request, so it needs an unsafe method (RFC 9110 §9.2.1).
        case .outcome: Row("/v1/txns/{txn_id}", .versioned, .token, get: .brief, post: .brief)
        case .begin: Row("/v1/txns", .versioned, .keys, post: [.shown, Names(.wait)])
        case .commitOpen:
            Row("/v1/txns/{txn_id}/commit", .versioned, .keys, post: [.shown, Names(.wait)])
        case .rollback: Row("/v1/txns/{txn_id}/rollback", .versioned, .token, post: .brief)
        case .keepalive: Row("/v1/txns/{txn_id}/keepalive", .versioned, .token, post: .brief)
        case .deleteRange: Row("/v1/delete-range", .versioned, .keys, post: .brief)
        case .touch: Row("/v1/touch", .versioned, .keys, post: .brief)
        case .increment: Row("/v1/increment", .versioned, .keys, post: .brief)
        case .undo: Row("/v1/undo", .versioned, .keys, post: .shown)
        case .settings:
            Row(
                "/v1/settings", .versioned, .role(.monitor), toChange: .role(.operator),
                get: .brief, patch: .brief)
        case .locks: Row("/v1/locks", .versioned, .role(.operator), get: [.shown, Names(.limit)])
        case .storedVersions:
            Row("/v1/debug/versions", .versioned, .keys, get: [.shown, .key, Names(.limit)])

        case .watch: Row("/v1/watch", .watch, .keys, get: [.watched, Names(.initial)])
        case .changes: Row("/v1/changes", .watch, .keys, get: [.watched, Names(.wait, .pretty)])
        case .backup:
            Row(
                "/v1/backup", .backup, .role(.backup),
                get: [.bounds, Names(.space, .at, .since, .withTokens, .cursor, .after)])
        case .backupChanges:
            Row("/v1/backup/changes", .backup, .role(.backup), get: Names(.after, .stored, .pretty))
        case .restore: Row("/v1/restore", .backup, .role(.admin), put: RestoreRequest.parameters)
        case .restores: Row("/v1/restores", .backup, .role(.monitor), get: .pretty)
        case .restoreByID: Row("/v1/restores/{restore_id}", .backup, .role(.admin), delete: [])

        // A store that joins receives data and the peer secret.
        case .stores:
            Row(
                "/v1/stores", .service, .role(.monitor), toChange: .role(.admin),
                get: [.pretty, Names(.safeToStop)], post: .pretty)
        case .store:
            Row(
                "/v1/stores/{store_id}", .service, .role(.operator), delete: .pretty, patch: .pretty
            )
        case .drain:
            Row(
                "/v1/stores/{store_id}/drain", .service, .role(.operator), post: .pretty,
                delete: .pretty)
        case .regions:
            Row(
                "/v1/regions", .service, .role(.operator),
                get: [.pretty, .key, Names(.space, .limit, .cursor)])
        case .region: Row("/v1/regions/{region_id}", .service, .role(.operator), get: .pretty)
        case .transferLeader:
            Row(
                "/v1/regions/{region_id}/transfer-leader", .service, .role(.operator), post: .pretty
            )
        case .split: Row("/v1/regions/{region_id}/split", .service, .role(.operator), post: .pretty)
        case .merge: Row("/v1/regions/merge", .service, .role(.operator), post: .pretty)
        case .move: Row("/v1/regions/{region_id}/move", .service, .role(.operator), post: .pretty)
        case .moves: Row("/v1/moves", .service, .role(.operator), get: .pretty)
        // The response names keys.
        case .load: Row("/v1/load", .service, .role(.operator), get: [.pretty, Names(.limit)])
        case .requests:
            Row(
                "/v1/requests", .service, .role(.operator),
                get: [Fields.inquiryNames, Names(.token, .watches)])
        case .request: Row("/v1/requests/{id}", .service, .role(.operator), delete: .pretty)
        case .slowRequests:
            Row(
                "/v1/slow-requests", .service, .role(.operator),
                get: [Fields.inquiryNames, Names(.token)])
        case .sizes: Row("/v1/sizes", .service, .keys, post: .pretty)
        case .quotas: Row("/v1/quotas", .service, .role(.operator), get: .pretty)
        case .quota:
            Row("/v1/quotas/{name}", .service, .role(.admin), put: .pretty, delete: .pretty)
        case .indexes: Row("/v1/indexes", .service, .role(.operator), get: .pretty)
        case .index:
            Row(
                "/v1/indexes/{name}", .service, .role(.operator), toChange: .role(.admin),
                get: .pretty, put: .pretty, delete: .pretty)
        case .events:
            Row(
                "/v1/events", .service, .role(.operator),
                get: [Fields.inquiryNames, Names(.event, .level)])
        case .log:
            Row(
                "/v1/debug/log", .service, .role(.operator), get: Names(.pretty, .store),
                put: Names(.pretty, .store))
        case .report: Row("/v1/debug/report", .service, .role(.operator), get: Names(.store))
        case .profile: Row("/v1/debug/profile", .service, .role(.operator), get: Names(.seconds))
        case .tokens:
            Row("/v1/tokens", .tokens, .role(.admin), get: [.pretty, Names(.limit, .cursor)])
        case .token:
            Row(
                "/v1/tokens/{name}", .tokens, .role(.admin), get: .pretty, put: .pretty,
                delete: .pretty)
        case .ownToken: Row("/v1/token", .tokens, .token, get: .pretty)
        case .failpoints:
            Row("/v1/debug/failpoints", .failpoints, .role(.admin), get: .pretty, delete: .pretty)
        case .failpoint:
            Row(
                "/v1/debug/failpoints/{name}", .failpoints, .role(.admin), get: .pretty,
                put: .pretty, delete: .pretty)

        case .limits: Row("/v1/limits", .service, .nothing, get: .pretty)
        case .status: Row("/v1/status", .service, .role(.monitor), get: .pretty)
        case .root: Row("/", .service, .nothing, get: .pretty)
        case .openAPIYAML: Row("/openapi.yaml", .service, .nothing, get: [])
        case .openAPIJSON: Row("/openapi.json", .service, .nothing, get: [])
        case .liveness: Row("/livez", .service, .nothing, get: [])
        case .readiness: Row("/readyz", .service, .nothing, get: Names(.verbose, .serving))
        case .metrics: Row("/metrics", .service, .role(.monitor), get: [])
        case .problem: Row("/problems/{code}", .service, .nothing, get: [])
        case .page: Row("/ui/", .page, .nothing, get: [])
        case .unknown: Row("unknown", .service, .nothing)
        }
    }
}

private typealias Names = FieldNames

/// The parameters that several routes share.
extension FieldNames {
    fileprivate static let pretty = Names(.pretty)
    /// For a response without keys and values.
    fileprivate static let brief = Names(.pretty, .timeout)
    /// For a response that shows keys or values.
    fileprivate static let shown = Names(.pretty, .timeout, .encoding)
    fileprivate static let key = Names(.key, .keyBase64)
    fileprivate static let bounds = Fields.boundNames
    fileprivate static let rule = Fields.ruleNames
    fileprivate static let read: Names = [rule, Names(.at)]
    /// For a step of an open transaction that may wait for a lock.
    fileprivate static let step = Names(.transaction, .wait)
    fileprivate static let watched: Names = [
        key, bounds, Fields.furtherKeys, Names(.since, .keysOnly, .previous, .encoding),
        Names(.matching),
    ]
}
