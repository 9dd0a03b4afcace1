/// Reports critical periods to `TargetedFaults`, as long as the world may have such faults.
internal import Base

extension World {
    /// False after the faults have ended, and after the last line of a scenario.
    private var canTarget: Bool {
        events.now < healsAt && (recorder.isRecording || options.script == nil)
    }

    /// Sometimes schedules a targeted fault for a node that has entered a critical period.
    /// - Parameter within: the longest delay in nanoseconds; nil: a few round trips and syncs.
    func scheduleTargetedFault(
        _ node: SimNode, _ kinds: [TargetedFault] = TargetedFault.usual, within: UInt64? = nil
    ) {
        if canTarget { perform(targeted.drawStart(on: node.id, among: kinds, within: within)) }
    }

    func injectTargetedFault(_ node: SimNode, among kinds: [TargetedFault] = TargetedFault.usual) {
        guard node.isUp, canTarget else { return }
        tally.faults.append((.targeted, events.now))
        perform(targeted.drawSteps(on: node.id, among: kinds))
    }

    func cutTargeted(_ links: [Link], for nanoseconds: UInt64, restarts other: Int? = nil) {
        guard canTarget else { return }
        cut(Set(links), for: nanoseconds)
        if let other { crash(nodes[other], downNanoseconds: shape.quickRestartNanoseconds) }
    }

    func repeatVoteRequest(_ request: Bytes, _ link: Link) {
        guard canTarget, let repeated = targeted.drawRepeatedVote(at: link.to) else { return }
        perform(repeated.restart)
        events.schedule(.carries(.raft(request), link), after: repeated.delay)
    }
}
