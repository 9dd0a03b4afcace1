/// The wrong steps of a coordinator whose name has joined a part (`CommitPlan`).
internal import Commands
internal import Coordination
internal import KnownBugs
internal import Transactions

extension GatewayRules {
    @inline(__always)
    func injectBug(inAnswerOfPrimary event: inout TwoPhaseCommit.Event) {
        guard mutations.has(.repetitionMeetsHolder),
            case .answered(.prewrite(let primary), let outcome) = event, primary.isJoined,
            primary.work.hold == nil, let key = outcome.heldKey
        else { return }
        event = .answered(.prewrite(primary), .refused(.keyLocked(key)))
    }

    @inline(__always)
    func injectBug(inWaitsOf effects: inout [TwoPhaseCommit.Effect]) {
        guard mutations.has(.partWaitsBelowPrimary),
            case .send(.prewrite(let primary))? = effects.first, primary.isJoined,
            case .send(.prewrite(var last))? = effects.last
        else { return }
        last.canWait = true
        effects[effects.count - 1] = .send(.prewrite(last))
    }
}
