/// The rules of access control that a known bug can break, each named after the correct rule.
internal import Base
package import Replication
package import TokenRules

package struct AccessRules: Sendable {
    private let mutations: Mutations

    package init(mutations: Mutations) { self.mutations = mutations }

    /// A node checks requests by the copy in its file until it has a newer one.
    package func copyAtStart(_ table: TokenTable?) -> TokenTable? {
        mutations.has(.restartForgetsTokens) ? nil : table
    }

    /// The first step waits until every store runs a program that checks tokens.
    package func obstacleToFirstStep(_ obstacle: TokenAnswer?) -> TokenAnswer? {
        mutations.has(.firstTokenPassesStores) ? nil : obstacle
    }

    /// The first token waits until every store has saved the first step.
    package func storeThatBlocksFirstToken(_ unconfirmed: [StoreID]) -> StoreID? {
        mutations.has(.firstTokenPassesStores) ? nil : unconfirmed.first
    }

    package var outcomesBelongToTokens: Bool { !mutations.has(.outcomesAreShared) }

    package var rechecksStreams: Bool { !mutations.has(.streamsOutliveTokens) }

    /// A copy that region 1 has not confirmed for too long allows nothing.
    package var copiesGrowOld: Bool { !mutations.has(.tokenCopiesNeverAge) }

    package var outcomesBelongToSubjects: Bool { !mutations.has(.subjectsShareOutcomes) }

    /// A subject finds its recorded outcomes with any of its JWTs.
    package var outcomesOutlastJWTs: Bool { !mutations.has(.renewalChangesOwner) }

    /// The JWT of a commit has to allow all writes of the open transaction.
    package var commitsNeedCurrentRights: Bool { !mutations.has(.commitKeepsOldRights) }

    package var streamsEndWithJWTs: Bool { !mutations.has(.streamsOutliveJWTs) }

    /// A verified JWT is matched again after each change of the tokens or their keys.
    package var rechecksKnownJWTs: Bool { !mutations.has(.knownJWTsOutliveKeys) }

    package var checksBothBranches: Bool { !mutations.has(.otherwiseIsUnchecked) }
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

    /// Whether the bug shows only where clients sign in with JWTs.
    package var isOfSignIn: Bool {
        switch self {
        case .subjectsShareOutcomes, .renewalChangesOwner, .commitKeepsOldRights,
            .streamsOutliveJWTs, .knownJWTsOutliveKeys:
            true
        default: false
        }
    }
}
