/// The wrong steps of an `IndexRun`, and of a query.
internal import Commands
internal import Coordination
internal import KnownBugs
internal import Replication
internal import Transactions

extension GatewayRules {
    @inline(__always)
    func injectBug(in call: inout IndexRun.Call) {
        guard mutations.has(.checkPrecedesEnforcement),
            case .index(.table(.advance(var index))) = call.command, index.stage == .enforcing
        else { return }
        index.stage = .checking
        call.command = .index(.table(.advance(index)))
    }

    @inline(__always)
    func injectBug(in part: inout CrossRegionRun.Part) {
        guard mutations.has(.stepsTakeOwnVersions), part.commands[0].isQuery,
            case .transaction(var step) = part.commands[0], step.use == .part
        else { return }
        (step.asOf, step.isIssued) = (.latest, false)
        part.commands = [.transaction(step)]
    }
}
