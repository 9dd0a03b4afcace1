/// All paths of the service with their methods.
///
/// Metrics and logs contain the template of the path, never the path itself.
internal import Base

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
    case failpoints
    case failpoint
    /// The page with all its files.
    case page
    case begin, commitOpen, rollback, keepalive
    /// Any other path.
    case unknown

    /// `0 ..< allCases.count`
    package var ordinal: Int { rawValue }

    /// The route of the versioned space; nil for other routes.
    package var versioned: VersionedRoute? {
        switch self {
        case .value: .value
        case .entry: .entry
        case .scan: .scan
        case .count: .count
        case .query: .query
        case .columns: .columns
        case .ranges: .ranges
        case .version: .version
        case .batch: .batch
        case .transaction: .transaction
        case .commit: .commit
        case .outcome: .outcome
        case .begin: .begin
        case .commitOpen: .commitOpen
        case .rollback: .rollback
        case .keepalive: .keepalive
        case .deleteRange: .deleteRange
        case .touch: .touch
        case .increment: .increment
        case .undo: .undo
        case .settings: .settings
        case .locks: .locks
        case .storedVersions: .storedVersions
        case .backup, .restore, .restores, .restoreByID: nil
        case .load, .sizes: nil
        case .rawValue, .rawEntry, .rawScan, .rawCount, .rawBatch, .rawDeleteRange,
            .rawCompareAndSwap, .rawTouch, .rawIncrement, .limits, .status, .root, .openAPIYAML,
            .openAPIJSON, .liveness, .readiness, .metrics, .problem, .stores, .store, .drain,
            .regions, .region, .transferLeader, .split, .merge, .move, .moves, .failpoints,
            .failpoint,
            .tokens, .token, .ownToken,
            .page, .unknown:
            nil
        case .watch, .changes: nil
        }
    }

    package var template: String {
        switch self {
        case .value, .entry, .scan, .count, .query, .columns, .ranges, .version, .batch,
            .transaction, .commit, .outcome, .begin, .commitOpen, .rollback, .keepalive,
            .deleteRange, .touch, .increment, .undo, .settings,
            .locks, .storedVersions:
            versioned?.rawValue ?? ""
        case .rawValue: "/v1/raw/kv/{key}"
        case .rawEntry: "/v1/raw/entry"
        case .rawScan: "/v1/raw/scan"
        case .rawCount: "/v1/raw/count"
        case .rawBatch: "/v1/raw/batch"
        case .rawDeleteRange: "/v1/raw/delete-range"
        case .rawCompareAndSwap: "/v1/raw/cas"
        case .rawTouch: "/v1/raw/touch"
        case .rawIncrement: "/v1/raw/increment"
        case .watch: "/v1/watch"
        case .changes: "/v1/changes"
        case .backup: "/v1/backup"
        case .restore: "/v1/restore"
        case .restores: "/v1/restores"
        case .restoreByID: "/v1/restores/{restore_id}"
        case .limits: "/v1/limits"
        case .status: "/v1/status"
        case .root: "/"
        case .openAPIYAML: "/openapi.yaml"
        case .openAPIJSON: "/openapi.json"
        case .liveness: "/livez"
        case .readiness: "/readyz"
        case .metrics: "/metrics"
        case .problem: "/problems/{code}"
        case .stores: "/v1/stores"
        case .store: "/v1/stores/{store_id}"
        case .drain: "/v1/stores/{store_id}/drain"
        case .regions: "/v1/regions"
        case .region: "/v1/regions/{region_id}"
        case .transferLeader: "/v1/regions/{region_id}/transfer-leader"
        case .split: "/v1/regions/{region_id}/split"
        case .merge: "/v1/regions/merge"
        case .move: "/v1/regions/{region_id}/move"
        case .moves: "/v1/moves"
        case .tokens: "/v1/tokens"
        case .token: "/v1/tokens/{name}"
        case .ownToken: "/v1/token"
        case .load: "/v1/load"
        case .sizes: "/v1/sizes"
        case .failpoints: "/v1/debug/failpoints"
        case .failpoint: "/v1/debug/failpoints/{name}"
        case .page: "/ui/"
        case .unknown: "unknown"
        }
    }

    package var methods: [Method] {
        switch self {
        case .value, .entry, .scan, .count, .query, .columns, .ranges, .version, .batch,
            .transaction, .commit, .outcome, .begin, .commitOpen, .rollback, .keepalive,
            .deleteRange, .touch, .increment, .undo, .settings,
            .locks, .storedVersions:
            versioned?.methods ?? []
        case .rawValue: [.get, .head, .put, .delete]
        case .rawEntry: [.get, .head, .put, .delete]
        case .backup, .restores: [.get, .head]
        case .restore: [.put]
        case .restoreByID: [.delete]
        case .rawBatch, .rawDeleteRange, .rawCompareAndSwap, .rawTouch, .rawIncrement,
            .transferLeader, .split, .merge, .move:
            [.post]
        case .rawScan, .rawCount, .limits, .status, .root, .openAPIYAML, .openAPIJSON,
            .liveness, .readiness, .metrics, .problem, .regions, .region, .moves, .page:
            [.get, .head]
        case .watch, .changes: [.get]
        case .stores: [.get, .head, .post]
        case .store: [.delete, .patch]
        case .load: [.get, .head]
        case .sizes: [.post]
        case .drain: [.post, .delete]
        case .tokens, .ownToken: [.get, .head]
        case .token: [.get, .head, .put, .delete]
        case .failpoints: [.get, .head, .delete]
        case .failpoint: [.get, .head, .put, .delete]
        case .unknown: []
        }
    }

    /// Whether the route needs `--enable-failpoints`.
    var isDebug: Bool { self == .failpoints || self == .failpoint }

    /// The value of the Allow field.
    var allow: String { methods.map(\.name).joined(separator: ", ") }

    var isRaw: Bool {
        switch self {
        case .rawValue, .rawEntry, .rawScan, .rawCount, .rawBatch, .rawDeleteRange,
            .rawCompareAndSwap, .rawTouch, .rawIncrement:
            true
        case .backup, .restore, .restores, .restoreByID: false
        case .load, .sizes: false
        case .value, .entry, .scan, .count, .query, .columns, .ranges, .version, .batch,
            .transaction, .commit, .outcome, .begin, .commitOpen, .rollback, .keepalive,
            .deleteRange, .touch, .increment, .undo, .settings,
            .locks, .storedVersions, .limits, .status, .root, .openAPIYAML, .openAPIJSON, .liveness,
            .readiness, .metrics, .problem, .stores, .store, .drain, .regions, .region,
            .transferLeader, .split, .merge, .move, .moves, .tokens, .token, .ownToken, .failpoints,
            .failpoint, .page, .unknown:
            false
        case .watch, .changes: false
        }
    }

    private static let rawValuePrefix = Bytes("/v1/raw/kv/".utf8)
    private static let valuePrefix = Bytes("/v1/kv/".utf8)
    private static let outcomePrefix = Bytes("/v1/txns/".utf8)
    private static let openSuffixes = [Route.commitOpen, .rollback, .keepalive].map {
        (route: $0, suffix: Bytes($0.template.utf8.dropFirst(outcome.template.count)))
    }
    private static let problemPrefix = Bytes("/problems/".utf8)
    private static let restorePrefix = Bytes("/v1/restores/".utf8)
    private static let pageName = Bytes("/ui".utf8)
    private static let pagePrefix = Bytes("/ui/".utf8)
    private static let storePrefix = Bytes("/v1/stores/".utf8)
    private static let drainSuffix = Bytes("/drain".utf8)
    private static let regionPrefix = Bytes("/v1/regions/".utf8)
    private static let transferSuffix = Bytes("/transfer-leader".utf8)
    private static let splitSuffix = Bytes("/split".utf8)
    private static let moveSuffix = Bytes("/move".utf8)
    private static let tokenPrefix = Bytes("/v1/tokens/".utf8)
    private static let failpointPrefix = Bytes("/v1/debug/failpoints/".utf8)
    /// The paths whose template has no `{…}`, except that of the page, which has files below it.
    private static let fixed: [(path: Bytes, route: Route)] = allCases.compactMap { route in
        guard route != .unknown, route != .page, !route.template.contains("{") else { return nil }
        return (Bytes(route.template.utf8), route)
    }

    /// Returns the route of a path, and the encoded text in place of the `{…}` of its template.
    static func of(_ path: ArraySlice<UInt8>) -> (route: Route, tail: ArraySlice<UInt8>) {
        if path.starts(with: rawValuePrefix) {
            return (.rawValue, path.dropFirst(rawValuePrefix.count))
        }
        if path.starts(with: valuePrefix) { return (.value, path.dropFirst(valuePrefix.count)) }
        for candidate in fixed where candidate.path.elementsEqual(path) {
            return (candidate.route, [])
        }
        if path.starts(with: problemPrefix) {
            return (.problem, path.dropFirst(problemPrefix.count))
        }
        if path.starts(with: restorePrefix) {
            return (.restoreByID, path.dropFirst(restorePrefix.count))
        }
        if path.starts(with: outcomePrefix) {
            let tail = path.dropFirst(outcomePrefix.count)
            let end = openSuffixes.first { tail.hasSuffix($0.suffix) }
            return (end?.route ?? .outcome, tail.dropLast(end?.suffix.count ?? 0))
        }
        if path.starts(with: storePrefix) {
            let tail = path.dropFirst(storePrefix.count)
            return tail.hasSuffix(drainSuffix)
                ? (.drain, tail.dropLast(drainSuffix.count)) : (.store, tail)
        }
        if path.starts(with: regionPrefix) {
            let tail = path.dropFirst(regionPrefix.count)
            if tail.hasSuffix(splitSuffix) { return (.split, tail.dropLast(splitSuffix.count)) }
            if tail.hasSuffix(moveSuffix) { return (.move, tail.dropLast(moveSuffix.count)) }
            return tail.hasSuffix(transferSuffix)
                ? (.transferLeader, tail.dropLast(transferSuffix.count)) : (.region, tail)
        }
        if path.starts(with: tokenPrefix) { return (.token, path.dropFirst(tokenPrefix.count)) }
        if path.starts(with: failpointPrefix) {
            return (.failpoint, path.dropFirst(failpointPrefix.count))
        }
        if path.starts(with: pagePrefix) || path.elementsEqual(pageName) {
            return (.page, path.dropFirst(pageName.count))
        }
        return (.unknown, [])
    }
}

extension ArraySlice<UInt8> {
    fileprivate func hasSuffix(_ suffix: Bytes) -> Bool { self.suffix(suffix.count) == suffix[...] }
}
