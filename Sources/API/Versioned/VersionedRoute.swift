/// The paths of the versioned space, and the parameters that each takes.
internal import Base

package enum VersionedRoute: String, CaseIterable, Hashable, Sendable {
    case value = "/v1/kv/{key}"
    case entry = "/v1/entry"
    case scan = "/v1/scan"
    case count = "/v1/count"
    case query = "/v1/query"
    case columns = "/v1/columns"
    case ranges = "/v1/ranges"
    case version = "/v1/version"
    case batch = "/v1/batch"
    case transaction = "/v1/txn"
    case commit = "/v1/commit"
    case outcome = "/v1/txns/{txn_id}"
    case begin = "/v1/txns"
    case commitOpen = "/v1/txns/{txn_id}/commit"
    case rollback = "/v1/txns/{txn_id}/rollback"
    case keepalive = "/v1/txns/{txn_id}/keepalive"
    case deleteRange = "/v1/delete-range"
    case touch = "/v1/touch"
    case increment = "/v1/increment"
    case undo = "/v1/undo"
    case settings = "/v1/settings"
    case locks = "/v1/locks"
    case storedVersions = "/v1/debug/versions"

    var methods: [Method] {
        switch self {
        case .value, .entry: [.get, .head, .put, .delete]
        case .scan, .count, .columns, .ranges, .version, .locks, .storedVersions: [.get, .head]
        case .query: [.get, .head, .post]
        // The question may cancel the request, so it needs an unsafe method (RFC 9110 §9.2.1).
        case .outcome: [.get, .head, .post]
        case .batch, .transaction, .commit, .deleteRange, .touch, .increment, .undo: [.post]
        case .begin, .commitOpen, .rollback, .keepalive: [.post]
        case .settings: [.get, .head, .patch]
        }
    }

    private static let waiting = FieldNames(.transaction, .wait)
    private static let locking = FieldNames(.transaction, .wait, .lock)
    private static let reading = FieldNames(.transaction)

    /// The parameters that make a request a step of an open transaction.
    func stepParameters(_ method: Method) -> FieldNames {
        switch self {
        case .value: method.isSafe ? Self.locking : Self.waiting
        case .entry where method.isSafe, .batch: Self.locking
        case .scan, .count: Self.reading
        default: FieldNames(rawValue: 0)
        }
    }

    func parameters(_ method: Method) -> FieldNames {
        ownParameters(method).union(stepParameters(method))
    }

    private func ownParameters(_ method: Method) -> FieldNames {
        let shown = FieldNames(.pretty, .encoding, .timeout)
        let key = FieldNames(.key, .keyBase64)
        let read = Fields.ruleNames.union(FieldNames(.at))
        return switch (self, method) {
        case (.value, .put):
            shown.union(FieldNames(.timeToLive, .returnPrevious, .stateLock, .stateLockID))
        case (.value, .delete): shown.union(FieldNames(.returnPrevious, .stateLock))
        case (.value, _): read.union(FieldNames(.timeout))
        case (.entry, .put): shown
        case (.entry, .delete):
            shown.union(key).union(FieldNames(.ifVersion, .returnPrevious))
        case (.entry, _): shown.union(key).union(read)
        case (.scan, _): shown.union(Fields.scanNames).union(read).union(FieldNames(.stream))
        case (.count, _):
            Fields.boundNames.union(read).union(FieldNames(.pretty, .timeout))
        case (.query, .post): FieldNames(.pretty, .timeout)
        case (.query, _): Fields.queryNames.union(FieldNames(.timeout))
        case (.columns, _): Fields.boundNames.union(FieldNames(.at, .limit, .pretty, .timeout))
        case (.ranges, _): shown.union(Fields.boundNames).union(FieldNames(.at, .count))
        case (.version, _): FieldNames(.pretty, .timeout, .time, .age)
        case (.outcome, _), (.deleteRange, _), (.touch, _), (.increment, _), (.settings, _):
            FieldNames(.pretty, .timeout)
        case (.begin, _), (.commitOpen, _): shown.union(FieldNames(.wait))
        case (.rollback, _), (.keepalive, _): FieldNames(.pretty, .timeout)
        case (.batch, _): shown.union(FieldNames(.at, .replica))
        case (.transaction, _), (.commit, _), (.undo, _): shown
        case (.locks, _): shown.union(FieldNames(.limit))
        case (.storedVersions, _): shown.union(key).union(FieldNames(.limit))
        }
    }
}
