/// Targeted faults isolate, pause or crash a leader just after its election, or during a leadership
/// transfer or membership change.
///
/// These critical periods last about ten milliseconds, so faults at random times rarely hit them.
/// The kind and the exact time of a targeted fault are still random.
internal import Base
internal import Node
internal import Raft
internal import Replication

/// The effect of a targeted fault on a node.
enum TargetedFault: Sendable {
    /// All links of the node are cut.
    case alone
    /// Its incoming links are cut.
    case deaf
    /// Its outgoing links are cut.
    case mute
    /// Its links to some nodes are cut.
    case halved
    case crashes
    case pauses
    /// The node pauses and is isolated when it resumes, like a migrated virtual machine.
    case wakesAlone
    /// Its links are cut one by one, optionally with a restart of the peer, and heal together
    /// (FoundationDB's swizzling).
    case swizzled
    /// The node crashes and restarts within an election timeout.
    case restarts

    static let usual: [TargetedFault] = [
        .alone, .deaf, .mute, .halved, .crashes, .pauses, .wakesAlone, .swizzled, .swizzled,
    ]
    /// Faults that hide the result of a leadership transfer from the old leader.
    static let handingOver: [TargetedFault] = [.deaf, .deaf, .deaf, .alone, .crashes]
    /// Faults that test whether a recent write or vote is durable.
    static let writing: [TargetedFault] = [.restarts]
}

extension World {
    var electionNanoseconds: UInt64 { UInt64(shape.electionMilliseconds) * 1_000_000 }

    /// False after the faults have ended, and after the last line of a scenario.
    private var canTarget: Bool { events.now < healsAt && (isRecording || options.script == nil) }

    /// Sometimes schedules a targeted fault for a node that has entered a critical period.
    /// - Parameter within: the longest delay in microseconds; nil: a few round trips and syncs.
    func scheduleTargetedFault(
        _ node: SimNode, _ kinds: [TargetedFault] = TargetedFault.usual, within: UInt64? = nil
    ) {
        guard shape.targetedFaultsOfTen > 0, canTarget,
            targetStream.chance(shape.targetedFaultsOfTen, in: 10)
        else { return }
        let span = within ?? 4 * (shape.networkMicroseconds + shape.syncMicroseconds)
        events.schedule(
            .targetedFault(node: node.id, incarnation: node.incarnation, among: kinds),
            after: targetStream.next() % (span * 1_000))
    }

    /// The leader of region 1.
    var presentLeader: SimNode? { leader(of: .first) }

    /// The leader of the latest term, if there is one.
    func leader(of group: GroupID) -> SimNode? {
        nodes.filter { $0[group].status?.role == .leader }
            .max { ($0[group].status?.term ?? 0) < ($1[group].status?.term ?? 0) }
    }

    func injectTargetedFault(_ node: SimNode, among kinds: [TargetedFault] = TargetedFault.usual) {
        guard node.isUp, canTarget else { return }
        faultTimes.append((.targeted, events.now))
        let length = electionNanoseconds / 4 + targetStream.next() % (electionNanoseconds * 4)
        let others = nodes.indices.filter { $0 != node.id }
        let away = others.map { Link(from: node.id, to: $0) }
        let back = others.map { Link(from: $0, to: node.id) }
        switch kinds[Int(targetStream.next() % UInt64(kinds.count))] {
        case .alone: cutTargeted(away + back, for: length)
        case .deaf: cutTargeted(back, for: length)
        case .mute: cutTargeted(away, for: length)
        case .halved:
            let lost = others.filter { _ in targetStream.chance(1, in: 2) }
            let isBothWays = targetStream.chance(1, in: 2)
            cutTargeted(
                (isBothWays ? away + back : away).filter {
                    lost.contains($0.to) || lost.contains($0.from)
                }, for: length)
        case .crashes: crash(node, downNanoseconds: shape.downMilliseconds * 1_000_000)
        case .restarts: crash(node, downNanoseconds: electionNanoseconds / 10)
        case .pauses: freeze(node, nanoseconds: length)
        case .wakesAlone:
            freeze(node, nanoseconds: length)
            // Messages that are in flight still arrive and wait in the inbox.
            events.schedule(
                .cuts(
                    away + back,
                    nanoseconds: length + targetStream.next() % (electionNanoseconds * 2),
                    restarts: nil),
                after: targetStream.next() % (electionNanoseconds / 2))
        case .swizzled: swizzle(node, others)
        }
    }

    private func swizzle(_ node: SimNode, _ others: [Int]) {
        let restarts = targetStream.chance(1, in: 2)
        let end = electionNanoseconds * 2 + targetStream.next() % (electionNanoseconds * 4)
        var wait: UInt64 = 0
        for other in others.shuffled(using: &targetStream) where wait < end {
            let links = [
                Link(from: node.id, to: other), Link(from: other, to: node.id),
            ]
            events.schedule(
                .cuts(links, nanoseconds: end - wait, restarts: restarts ? other : nil),
                after: wait)
            wait += targetStream.next() % (electionNanoseconds * 2)
        }
    }

    func cutTargeted(_ links: [Link], for nanoseconds: UInt64, restarts other: Int? = nil) {
        guard canTarget else { return }
        cut(Set(links), for: nanoseconds)
        // The restart is so quick that the leader's lease still depends on this voter.
        if let other { crash(nodes[other], downNanoseconds: electionNanoseconds / 10) }
    }

    /// Sometimes restarts a voter and repeats a vote request, to test that it votes only once.
    func repeatVoteRequest(_ request: Bytes, _ link: Link) {
        guard shape.targetedFaultsOfTen > 0, canTarget, targetStream.chance(1, in: 3) else {
            return
        }
        scheduleTargetedFault(nodes[link.to], TargetedFault.writing)
        events.schedule(
            .carries(.raft(request), link), after: targetStream.next() % (electionNanoseconds / 2))
    }

    func freeze(_ node: SimNode, nanoseconds: UInt64) {
        note(node.id, .named("node"), "is paused")
        for core in node.cores where core.pausedUntil == nil {
            let until = events.now + .nanoseconds(Int64(nanoseconds))
            core.pausedUntil = until
            events.schedule(.resumes(node.place(core.index)), at: until)
        }
    }
}
