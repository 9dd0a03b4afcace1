/// Which requests of operators become events, what they concern, and which need no majority.
internal import Placement
internal import Replication
internal import TokenRules
internal import Transactions

extension Route {
    /// Whether the history records a successful request with its caller.
    // Hot path: every request without a token.
    @inline(__always)
    package func isRecorded(_ method: Method) -> Bool {
        guard self != .rawValue, self != .value else { return false }
        return method.isSafe ? self == .backup && method == .get : need(method).isAudited
    }

    /// Whether a node serves it although its copy of the tokens is too old. These responses contain
    /// no keys, and operators need them to find out why the majority is lost.
    package func outlastsCopy(_ method: Method) -> Bool {
        need(method).outlastsCopy || method.isSafe && [.events, .report, .log].contains(self)
    }

    /// Whether the role `backup` is enough too, because a backup contains the response, or, for
    /// the status, has to be encrypted like the store.
    package func isReadByBackups(_ method: Method) -> Bool {
        method.isSafe && [.settings, .quotas, .indexes, .tokens, .status].contains(self)
    }
}

extension Operation {
    /// The token, quota, index, store, region or request that it changes. This is never a key.
    package var subject: String? {
        if case .tokens(.change(let change), _) = self { return change.name }
        if case .commands(let request) = self, case .indexes(let change) = request.answer.lane {
            if case .declare(let definition) = change { return definition.name }
            if case .remove(let name) = change { return name }
        }
        guard case .stores(let command, _) = self, command.changes else { return nil }
        return switch command {
        case .join(let address, _, _): address
        case .remove(let store), .drain(let store), .undrain(let store), .setEmptying(let store, _):
            "store \(store)"
        case .split(let region, _): "region \(region)"
        case .transfer(let region, let store), .move(let region, _, let store):
            "region \(region) to store \(store)"
        case .inquire(let inquiry, _): inquiry.name
        case .quotas(.set(let quota)): quota.name
        case .quotas(.remove(let name)): name
        default: nil
        }
    }
}
