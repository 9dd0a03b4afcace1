/// The rules of access control that a known bug can break, each named after the correct rule.
internal import API
internal import Base
internal import Commands
internal import Replication
internal import Transactions

struct AccessRules: Sendable {
    let mutations: Mutations

    /// A node checks requests by the copy in its file until it has a newer one.
    func copyAtStart(_ table: TokenTable?) -> TokenTable? {
        mutations.has(.restartForgetsTokens) ? nil : table
    }

    /// The first step waits until every store runs a program that checks tokens.
    func obstacleToFirstStep(_ obstacle: TokenAnswer?) -> TokenAnswer? {
        mutations.has(.firstTokenPassesStores) ? nil : obstacle
    }

    /// The first token waits until every store has saved the first step.
    func storeThatBlocksFirstToken(_ unconfirmed: [StoreID]) -> StoreID? {
        mutations.has(.firstTokenPassesStores) ? nil : unconfirmed.first
    }

    var outcomesBelongToTokens: Bool { !mutations.has(.outcomesAreShared) }

    var rechecksStreams: Bool { !mutations.has(.streamsOutliveTokens) }

    /// A copy that region 1 has not confirmed for too long allows nothing.
    var copiesGrowOld: Bool { !mutations.has(.tokenCopiesNeverAge) }

    /// Both branches of a transaction are checked.
    @inline(__always)
    func checkedForm(of operation: Operation) -> Operation {
        guard mutations.has(.otherwiseIsUnchecked), case .commands(var request) = operation,
            case .transaction(var transaction)? = request.commands.first
        else { return operation }
        transaction.otherwise = []
        request.commands[0] = .transaction(transaction)
        return .commands(request)
    }
}

extension Mutation {
    /// Whether the bug shows only in a cluster with tokens.
    package var isOfTokens: Bool {
        switch self {
        case .restartForgetsTokens, .firstTokenPassesStores, .outcomesAreShared,
            .streamsOutliveTokens, .tokenCopiesNeverAge, .otherwiseIsUnchecked:
            true
        default: false
        }
    }
}
