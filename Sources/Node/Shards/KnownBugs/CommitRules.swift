/// The rules of the shortcuts of two-phase commit that a known bug breaks, each named after the
/// correct rule.
internal import Base
internal import KnownBugs
internal import Messages
internal import Transactions

extension RegionRules {
    var asksPrimaryForVerdict: Bool { !mutations.has(.resolverAsksWrongPart) }
    var indexesFinishes: Bool { !mutations.has(.finishTrustsOldGrant) }
    var keepsSecondaryVerdicts: Bool { !mutations.has(.secondaryVerdictGoesEarly) }
}
