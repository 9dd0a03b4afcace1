/// The rules of the shortcuts of two-phase commit that a known bug breaks, each named after the
/// correct rule.
internal import Base
internal import KnownBugs
internal import Messages
internal import Transactions

extension RegionRules {
    /// A revision replaces the intents, unless its entry is refused. Only the data knows which.
    func intentsKept(
        after prewrite: Prewrite, _ decision: StepDecision, among locks: LockTable
    ) -> KeptIntents? {
        guard prewrite.revisedAt != nil else { return decision.intents }
        return mutations.has(.replacedIntentsAreCommitted) ? locks.intents(of: prewrite.id) : nil
    }

    var indexesFinishes: Bool { !mutations.has(.finishTrustsOldGrant) }
    var keepsSecondaryVerdicts: Bool { !mutations.has(.secondaryVerdictGoesEarly) }
}
