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
        case .settings: [.get, .head, .patch]
        }
    }

    func parameters(_ method: Method) -> FieldNames {
        let shown = FieldNames(.pretty, .encoding, .timeout)
        let key = FieldNames(.key, .keyBase64)
        let read = Fields.ruleNames.union(FieldNames(.at))
        return switch (self, method) {
        case (.value, .put): shown.union(FieldNames(.timeToLive, .returnPrevious))
        case (.value, .delete): shown.union(FieldNames(.returnPrevious))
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
        case (.batch, _): shown.union(FieldNames(.at, .replica))
        case (.transaction, _), (.commit, _), (.undo, _): shown
        case (.locks, _): shown.union(FieldNames(.limit))
        case (.storedVersions, _): shown.union(key).union(FieldNames(.limit))
        }
    }
}
