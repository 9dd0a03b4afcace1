/// The rules of access control that a known bug can break, each named after the correct rule.
internal import API
internal import Base
internal import Commands
internal import Replication
internal import Transactions

struct AccessRules: Sendable {
    let mutations: Mutations

    /// A node checks requests by the copy in its file until it has a newer one.
    func copyAtStart(_ table: TokenTable?) -> TokenTable? { table }

    /// The first step waits until every store runs a program that checks tokens.
    func obstacleToFirstStep(_ obstacle: TokenAnswer?) -> TokenAnswer? { obstacle }

    /// The first token waits until every store has saved the first step.
    func storeThatBlocksFirstToken(_ unconfirmed: [StoreID]) -> StoreID? { unconfirmed.first }

    var outcomesBelongToTokens: Bool { true }

    var rechecksStreams: Bool { true }

    /// Both branches of a transaction are checked.
    @inline(__always)
    func checkedForm(of operation: Operation) -> Operation { operation }
}
