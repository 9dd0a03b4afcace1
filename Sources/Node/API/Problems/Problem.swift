/// The error responses: `application/problem+json` (RFC 9457) with a stable `code`.
///
/// The codes are part of the API contract: their status and meaning never change, and clients need
/// to check only the code.
internal import Base
internal import Transactions

package enum ProblemCode: String, CaseIterable, Hashable, Sendable {
    // 400
    case invalidArgument = "invalid_argument"
    case unknownParameter = "unknown_parameter"
    case unknownField = "unknown_field"
    case malformedJSON = "malformed_json"
    case malformedRequest = "malformed_request"
    case invalidBase64 = "invalid_base64"
    case keyEmpty = "key_empty"
    case keyTooLarge = "key_too_large"
    case bodyRequired = "body_required"
    case invalidRange = "invalid_range"
    case cursorInvalid = "cursor_invalid"
    case cursorMismatch = "cursor_mismatch"
    case idempotencyUnsupported = "idempotency_unsupported"
    // 403, 404, 405, 408, 415, 421
    case originForbidden = "origin_forbidden"
    case hostForbidden = "host_forbidden"
    case keyNotFound = "key_not_found"
    case routeNotFound = "route_not_found"
    case methodNotAllowed = "method_not_allowed"
    case requestTimeout = "request_timeout"
    case unsupportedMediaType = "unsupported_media_type"
    // 401, 403, 404, 409, 429: about tokens
    case unauthenticated
    case permissionDenied = "permission_denied"
    case tokenNotFound = "token_not_found"
    case lastAdmin = "last_admin"
    case rateLimited = "rate_limited"
    // 404, 409: about running requests
    case requestNotFound = "request_not_found"
    case requestCancelled = "request_cancelled"
    // 403, 409: between stores
    case peerUnauthenticated = "peer_unauthenticated"
    case wrongCluster = "wrong_cluster"
    case wrongStore = "wrong_store"
    case storeConflict = "store_conflict"
    case storeCopied = "store_copied"
    case storeRemoved = "store_removed"
    case storeLeftBehind = "store_left_behind"
    case peerVersion = "peer_version"
    case clocksDiffer = "clocks_differ"
    // 404, 409: about stores
    case storeNotFound = "store_not_found"
    case regionNotFound = "region_not_found"
    case wrongRegion = "wrong_region"
    case membershipConflict = "membership_conflict"
    case storeLeads = "store_leads"
    case storesJoining = "stores_joining"
    case changeInProgress = "change_in_progress"
    case notLeader = "not_leader"
    // 400, 404, 409, 503: about backups
    case backupInvalid = "backup_invalid"
    case restoreNotFound = "restore_not_found"
    case rangeNotEmpty = "range_not_empty"
    case backupChain = "backup_chain"
    case clockBehind = "clock_behind"
    case restoreConflict = "restore_conflict"
    case restoring
    // 409: about a value
    case notANumber = "not_a_number"
    case notJSON = "not_json"
    case patchFailed = "patch_failed"
    case numberOverflow = "number_overflow"
    case versionExpired = "snapshot_expired"
    case stateLockConflict = "state_lock_conflict"
    case historyLost = "history_lost"
    case transactionConflict = "txn_conflict"
    case transactionAborted = "txn_aborted"
    case transactionDeadlock = "txn_deadlock"
    case transactionEnded = "txn_ended"
    case transactionExpired = "txn_expired"
    case lockTimeout = "lock_timeout"
    case outcomeExpired = "outcome_expired"
    // 412, 413, 414, 416, 417, 422, 431
    case idempotencyKeyReused = "idempotency_key_reused"
    case typeMismatch = "type_mismatch"
    case tooManyGroups = "too_many_groups"
    case preconditionFailed = "precondition_failed"
    case valueTooLarge = "value_too_large"
    case patchTooLarge = "patch_too_large"
    case rangeNotSatisfiable = "range_not_satisfiable"
    case requestTooLarge = "request_too_large"
    /// Occurs only in the results of a batch.
    case answerTooLarge = "answer_too_large"
    case targetTooLong = "target_too_long"
    case expectationFailed = "expectation_failed"
    case headersTooLarge = "headers_too_large"
    // 429, 503
    case overloaded
    case noLeader = "no_leader"
    case notReady = "not_ready"
    case replicaTooStale = "replica_too_stale"
    case noFollower = "no_follower"
    case storeOutdated = "store_outdated"
    case storeNeeded = "store_needed"
    // 500, 504, 505, 507
    case `internal`
    case deadlineExceeded = "deadline_exceeded"
    case outcomeUnknown = "outcome_unknown"
    case versionNotSupported = "http_version_not_supported"
    case diskFull = "disk_full"
    // 501
    case profilerMissing = "profiler_missing"
    // Quotas: 507, 404
    case quotaExceeded = "quota_exceeded"
    case quotaNotFound = "quota_not_found"
    // 404, 409: about indexes
    case indexNotFound = "index_not_found"
    case indexExists = "index_exists"
    case indexUnusable = "index_unusable"
    case uniqueViolation = "unique_violation"

    package var status: Int {
        switch self {
        case .invalidArgument, .unknownParameter, .unknownField, .malformedJSON,
            .malformedRequest, .invalidBase64, .keyEmpty, .keyTooLarge, .bodyRequired,
            .invalidRange, .cursorInvalid, .cursorMismatch, .idempotencyUnsupported:
            400
        case .unauthenticated: 401
        case .originForbidden, .peerUnauthenticated, .permissionDenied: 403
        case .tokenNotFound: 404
        case .lastAdmin: 409
        case .rateLimited: 429
        case .requestNotFound: 404
        case .requestCancelled: 409
        case .wrongCluster, .wrongStore, .storeConflict, .storeRemoved, .storeLeftBehind,
            .peerVersion, .clocksDiffer, .storeCopied:
            409
        case .backupInvalid: 400
        case .restoreNotFound: 404
        case .rangeNotEmpty, .backupChain, .clockBehind, .restoreConflict: 409
        case .stateLockConflict: 409
        case .restoring: 503
        case .hostForbidden: 421
        case .keyNotFound, .routeNotFound, .storeNotFound, .regionNotFound: 404
        case .wrongRegion, .membershipConflict, .storeLeads, .storesJoining, .changeInProgress,
            .notLeader, .notANumber, .numberOverflow, .transactionConflict, .transactionAborted:
            409
        case .transactionDeadlock, .transactionEnded, .lockTimeout, .notJSON, .patchFailed: 409
        case .methodNotAllowed: 405
        case .versionExpired, .outcomeExpired, .historyLost, .transactionExpired: 410
        case .requestTimeout: 408
        case .unsupportedMediaType: 415
        case .preconditionFailed: 412
        case .valueTooLarge, .requestTooLarge, .answerTooLarge, .patchTooLarge: 413
        case .rangeNotSatisfiable: 416
        case .targetTooLong: 414
        case .expectationFailed: 417
        case .idempotencyKeyReused, .typeMismatch, .tooManyGroups: 422
        case .headersTooLarge: 431
        case .overloaded: 429
        case .noLeader, .notReady, .replicaTooStale, .noFollower, .storeOutdated, .storeNeeded: 503
        case .internal: 500
        case .profilerMissing: 501
        case .deadlineExceeded, .outcomeUnknown: 504
        case .versionNotSupported: 505
        case .diskFull, .quotaExceeded: 507
        case .quotaNotFound, .indexNotFound: 404
        case .indexExists, .indexUnusable, .uniqueViolation: 409
        }
    }

    /// What a client may do next: `no`, `same_request` after `Retry-After`, or `new_transaction`.
    package var retry: String {
        switch self {
        case .overloaded, .noLeader, .notReady, .replicaTooStale, .noFollower, .requestTimeout,
            .deadlineExceeded, .diskFull, .changeInProgress, .storeOutdated, .storeNeeded:
            "same_request"
        case .rateLimited: "same_request"
        case .requestNotFound, .requestCancelled: "no"
        case .unauthenticated, .permissionDenied, .tokenNotFound, .lastAdmin: "no"
        case .restoring: "same_request"
        case .quotaExceeded, .quotaNotFound: "no"
        case .indexNotFound, .indexExists, .indexUnusable, .uniqueViolation: "no"
        case .backupInvalid, .restoreNotFound, .rangeNotEmpty, .backupChain, .clockBehind,
            .restoreConflict:
            "no"
        case .transactionConflict, .transactionAborted, .transactionDeadlock, .transactionExpired:
            "new_transaction"
        case .transactionEnded, .lockTimeout: "no"
        case .invalidArgument, .unknownParameter, .unknownField, .malformedJSON, .malformedRequest,
            .invalidBase64, .keyEmpty, .keyTooLarge, .bodyRequired, .invalidRange, .cursorInvalid,
            .cursorMismatch, .idempotencyUnsupported, .originForbidden, .hostForbidden,
            .keyNotFound, .routeNotFound, .methodNotAllowed, .unsupportedMediaType,
            .peerUnauthenticated, .wrongCluster, .wrongStore, .storeConflict, .storeRemoved,
            .storeLeftBehind, .peerVersion, .clocksDiffer, .storeNotFound, .regionNotFound,
            .wrongRegion, .membershipConflict, .storeLeads, .storesJoining, .notLeader, .notANumber,
            .numberOverflow, .versionExpired, .preconditionFailed, .valueTooLarge, .requestTooLarge,
            .typeMismatch, .tooManyGroups,
            .answerTooLarge, .targetTooLong, .expectationFailed, .headersTooLarge, .internal,
            .outcomeUnknown, .versionNotSupported, .idempotencyKeyReused, .outcomeExpired:
            "no"
        case .historyLost, .storeCopied, .stateLockConflict, .profilerMissing: "no"
        case .notJSON, .patchFailed, .patchTooLarge, .rangeNotSatisfiable: "no"
        }
    }

    /// Seconds after which a repetition may succeed; nil if it never will.
    package var retryAfter: Int? {
        if self == .diskFull { return Limits.retrySecondsOfFullDisk }
        return retry == "same_request" ? Limits.retrySeconds : nil
    }
}

@dynamicMemberLookup
package struct Problem: Error, Hashable, Sendable {
    package struct FieldError: Hashable, Sendable {
        /// A JSON pointer (RFC 6901) into the body, or the name of a parameter or header field.
        package var pointer: String
        package var detail: String

        package init(pointer: String, detail: String) {
            self.pointer = pointer
            self.detail = detail
        }
    }

    /// What only some problems have. Every request carries the room of a problem in its results.
    package struct Particulars: Hashable, Sendable {
        /// For `method_not_allowed`: the methods of the route.
        package var allow: String?
        /// For an unsupported content coding: the supported ones (RFC 9110 §12.5.3).
        package var acceptEncoding: String?
        /// For an unsupported media type of a PATCH: the supported one (RFC 5789 §2.2).
        package var acceptPatch: String?
        /// For `precondition_failed` in the raw space: the entity tag of the current value.
        package var actualEntityTag: String?
        /// For `precondition_failed` in the versioned space: the current version.
        package var actualVersion: String?
        /// For `snapshot_expired` and `history_lost`: the oldest readable version.
        package var oldestVersion: String?
        /// For `state_lock_conflict`: the id of the holder.
        var lockHolder: String?
        /// For `txn_conflict`: some of the keys that other clients have changed.
        package var conflicts: [ConflictingKey] = []
        /// For a failed increment or patch of a versioned key, and for `type_mismatch`: that key.
        var key: Bytes?
        /// The name of the index that refuses a write, a query or a restore.
        var index: String?
        /// For a JSON Patch: the index of the step that is malformed or has failed.
        var step: Int?
        /// For `precondition_failed` in an open transaction: the index in `compare`.
        var failedComparison: Int?
        /// For `…_too_large`: the limit and the size of the request.
        package var limit: Int?
        package var actual: Int?
        /// For `txn_deadlock`: each transaction of the cycle, and the key that it waits for.
        var chain: [KeyUse] = []
        /// For `outcome_unknown`, if the request had an `Idempotency-Key`: the id for
        /// `GET /v1/txns/{txn_id}`.
        package var transactionID: String?
        /// For `not_leader`: the address of the leader, if it is known.
        package var leader: String?
        /// For `rate_limited`: the seconds until the limit allows the next request.
        package var waitSeconds: Int?
    }

    package var code: ProblemCode
    /// A text for users: the fact, its location and the next step.
    package var detail: String
    package var errors: [FieldError]
    /// `encoding=base64`: keys that are text are encoded too.
    var forcesBase64 = false
    /// Whether no repetition can succeed, although the code allows one.
    package var isFinal = false
    /// Whether the client may repeat the request, whatever the code says: it takes effect once.
    package var mayRepeat = false
    var needsNewTransaction = false
    @Rare private(set) var particulars: Particulars?

    package subscript<Value>(dynamicMember field: WritableKeyPath<Particulars, Value>) -> Value {
        get { (particulars ?? Particulars())[keyPath: field] }
        set {
            var changed = particulars ?? Particulars()
            changed[keyPath: field] = newValue
            particulars = changed == Particulars() ? nil : changed
        }
    }

    package var retry: String {
        if needsNewTransaction { return "new_transaction" }
        return isFinal ? "no" : mayRepeat ? "same_request" : code.retry
    }
    package var retryAfter: Int? {
        isFinal
            ? nil : mayRepeat ? Limits.retrySeconds : particulars?.waitSeconds ?? code.retryAfter
    }

    package init(
        _ code: ProblemCode, _ detail: String, errors: [FieldError] = [], allow: String? = nil,
        actualEntityTag: String? = nil, limit: Int? = nil, actual: Int? = nil,
        leader: String? = nil
    ) {
        self.code = code
        self.detail = detail
        self.errors = errors
        let given = Particulars(
            allow: allow, actualEntityTag: actualEntityTag, limit: limit, actual: actual,
            leader: leader)
        if given != Particulars() { particulars = given }
    }
}
