/// What each operation needs of a token, beyond the `Need` in the row of its route.
///
/// No switch here has a `default`, so a new operation does not compile without its right.
/// The demands come from the decoded commands, so a forged cursor gains nothing. They do not come
/// from `extent` or `footprint`: the first has one key of an undo, the second no key of an
/// inspection.
internal import Base
internal import Commands
internal import Raw
internal import Replication
package import TokenRules
internal import Transactions

/// What a route needs before its request is parsed.
package enum Need: Hashable, Sendable {
    case nothing
    /// Any token.
    case token
    /// A token that meets the demands of the operation.
    case keys
    case role(TokenRole)

    /// Whether a node serves it although its copy of the tokens is too old, because operators need
    /// it to find the cause.
    package var outlastsCopy: Bool { self == .nothing || self == .role(.monitor) }

    package var isAudited: Bool {
        if case .role(let role) = self { role != .monitor } else { false }
    }
}

extension Operation {
    /// Visits everything that the operation may do beyond the need of its route.
    // Hot path: every request with a token.
    package func forEachDemand(_ visit: (Demand) -> Void) {
        switch self {
        case .commands(let request): request.forEachDemand(visit)
        // The role of its route covers all keys.
        case .watch(let watch) where watch.format.detail.isForArchive: break
        case .watch(let watch):
            for range in watch.namedRanges { visit(.range(.read, .versioned, range)) }
        case .stores(.sizes(let query), _):
            for range in query.ranges { visit(.range(.read, query.space, range)) }
        case .readiness(let verbose, _): if verbose { visit(.role(.monitor)) }
        case .backup, .service, .metrics, .stores, .failpoints, .tokens: break
        }
    }

    /// Whether its response may stay open without a deadline, so that it counts as one of the
    /// token's `streams` and has to be checked again.
    package var isLasting: Bool {
        switch self {
        case .commands(let request): request.isStreamed
        case .watch: true
        case .backup: true
        case .service, .readiness, .metrics, .stores, .failpoints, .tokens: false
        }
    }

    /// How many requests it counts as for `requests_per_second`.
    package var weight: Int {
        guard case .commands(let request) = self else { return 1 }
        return request.commands.reduce(0) { sum, command in
            if let call = command.call { return sum + max(1, call.work.then.count) }
            guard case .transaction(let transaction) = command else { return sum + 1 }
            return sum + max(1, transaction.then.count, transaction.otherwise.count)
        }
    }
}

extension CommandRequest {
    fileprivate func forEachDemand(_ visit: (Demand) -> Void) {
        for command in commands {
            switch command {
            case .raw(let raw): visit(raw.demand)
            case .transaction(let transaction): transaction.forEachDemand(visit)
            case .open(.call(let call)):
                call.work.forEachDemand(visit)
                for key in call.newKeys { visit(.key(.both, .versioned, key)) }
                // A lock keeps writers away.
                for range in call.reserved { visit(.range(.both, .versioned, range)) }
                for place in call.lockingReads.sorted() {
                    if let key = call.work.then[place].key { visit(.key(.both, .versioned, key)) }
                }
            // The role that the route requires decides on access to the table of indexes.
            case .index(.table): break
            // No request is parsed into these.
            case .commitStep, .timestamps, .feed, .rangeDeletion, .restore, .index, .open:
                visit(.role(.admin))
            }
        }
    }
}

extension RawCommand {
    /// A condition, a previous value and a count of deletions reveal what is stored.
    fileprivate var demand: Demand {
        switch self {
        case .get(let key): .key(.read, .raw, key)
        case .put(let put):
            .key(put.condition == .none && !put.returnPrevious ? .write : .both, .raw, put.key)
        case .delete(let delete):
            .key(
                delete.condition == .none && !delete.returnPrevious ? .write : .both, .raw,
                delete.key)
        case .compareAndSwap(let swap): .key(.both, .raw, swap.key)
        case .touch(let touch): .key(.both, .raw, touch.key)
        case .increment(let increment): .key(.both, .raw, increment.key)
        case .scan(let scan): .range(.read, .raw, scan.range)
        case .count(let range): .range(.read, .raw, range)
        case .deleteRange(let range, let dryRun): .range(dryRun ? .read : .both, .raw, range)
        }
    }
}

extension Transaction {
    /// Both branches count, because the client controls which one is taken.
    fileprivate func forEachDemand(_ visit: (Demand) -> Void) {
        for one in comparisons {
            visit(
                one.rows.map { .range(.read, .versioned, $0.range) }
                    ?? .key(.read, .versioned, one.key))
        }
        // The conflicts of a commit reveal changes of the keys that it writes.
        let blind: KeyActions = readSet == nil ? .write : .both
        for operation in then { visit(operation.demand(ofBlindWrite: blind)) }
        for operation in otherwise { visit(operation.demand(ofBlindWrite: blind)) }
        guard let readSet else { return }
        for key in readSet.keys { visit(.key(.read, .versioned, key)) }
        for range in readSet.ranges { visit(.range(.read, .versioned, range)) }
    }
}

extension Transaction.Operation {
    fileprivate func demand(ofBlindWrite blind: KeyActions) -> Demand {
        let traits = traits
        guard traits.scope != .leader else { return .role(.admin) }
        let actions: KeyActions = traits.change == .nothing ? .read : traits.reads ? .both : blind
        return switch traits.target {
        case .key(let key), .records(of: let key?, _): .key(actions, .versioned, key)
        case .range(let range), .firstRegion(of: let range): .range(actions, .versioned, range)
        // Its client never learns whether a key was taken.
        case .newKey(_, let prefix): .range(.write, .versioned, KeyRange(prefix: prefix))
        case .settings: .role(traits.change == .nothing ? .monitor : .operator)
        case .records(of: nil, _): .role(.operator)
        }
    }
}
