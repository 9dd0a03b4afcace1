/// The wrong step of an `IndexRun`.
internal import Commands
internal import Coordination
internal import KnownBugs
internal import Replication

extension GatewayRules {
    @inline(__always)
    func injectBug(in call: inout IndexRun.Call) {
        guard mutations.has(.checkPrecedesEnforcement),
            case .index(.table(.advance(var index))) = call.command, index.stage == .enforcing
        else { return }
        index.stage = .checking
        call.command = .index(.table(.advance(index)))
    }
}
