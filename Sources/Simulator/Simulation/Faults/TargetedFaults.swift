/// Targeted faults isolate, pause or crash a leader just after its election, or during a leadership
/// transfer or membership change.
///
/// These critical periods last about ten milliseconds, so faults at random times rarely hit them.
/// The kind and the exact time of a targeted fault are still random.
///
/// The world reports the beginning of a critical period (`drawStart`). If a fault follows, the
/// world asks for its steps when its time has come (`drawSteps`). This part has its own random
/// stream, and draws nothing at a critical period in a world without targeted faults.
package import Base

/// The effect of a targeted fault on a node.
package enum TargetedFault: Hashable, Sendable {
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

package struct TargetedFaults {
    private let shape: Shape
    private var generator: SeededGenerator

    package init(shape: Shape, generator: SeededGenerator) {
        self.shape = shape
        self.generator = generator
    }

    package var nextDraw: UInt64 { generator.peek }

    private var election: UInt64 { shape.electionNanoseconds }

    /// Sometimes returns a fault for a node that has entered a critical period.
    /// - Parameter within: the longest delay in nanoseconds; nil: a few round trips and syncs.
    package mutating func drawStart(
        on node: Int, among kinds: [TargetedFault], within: UInt64? = nil
    ) -> WorldAction? {
        guard shape.targetedFaultsOfTen > 0, generator.chance(shape.targetedFaultsOfTen, in: 10)
        else { return nil }
        let span = within ?? 4 * shape.hopNanoseconds
        return .target(node: node, among: kinds, after: generator.next() % span)
    }

    /// Sometimes restarts a voter and repeats a vote request, to test that it votes only once.
    /// - Returns: the restart, and the nanoseconds after which the request arrives again.
    mutating func drawRepeatedVote(at voter: Int) -> (restart: WorldAction?, delay: UInt64)? {
        guard shape.targetedFaultsOfTen > 0, generator.chance(1, in: 3) else { return nil }
        let restart = drawStart(on: voter, among: TargetedFault.writing)
        return (restart, generator.next() % (election / 2))
    }

    /// Selects one of the kinds, and returns its steps.
    package mutating func drawSteps(on node: Int, among kinds: [TargetedFault]) -> [WorldAction] {
        let length = election / 4 + generator.next() % (election * 4)
        let others = (0..<shape.nodeCount).filter { $0 != node }
        let away = others.map { Link(from: node, to: $0) }
        let back = others.map { Link(from: $0, to: node) }
        switch kinds[Int(generator.next() % UInt64(kinds.count))] {
        case .alone: return [.cut(away + back, nanoseconds: length)]
        case .deaf: return [.cut(back, nanoseconds: length)]
        case .mute: return [.cut(away, nanoseconds: length)]
        case .halved:
            let lost = others.filter { _ in generator.chance(1, in: 2) }
            let links = generator.chance(1, in: 2) ? away + back : away
            let cut = links.filter { lost.contains($0.to) || lost.contains($0.from) }
            return [.cut(cut, nanoseconds: length)]
        case .crashes:
            return [.crash(node: node, downNanoseconds: shape.downMilliseconds * 1_000_000)]
        case .restarts: return [.crash(node: node, downNanoseconds: shape.quickRestartNanoseconds)]
        case .pauses: return [.freeze(node: node, nanoseconds: length)]
        case .wakesAlone:
            let isolation = length + generator.next() % (election * 2)
            // Messages that are in flight still arrive and wait in the inbox.
            let delay = generator.next() % (election / 2)
            return [
                .freeze(node: node, nanoseconds: length),
                .cutLater(away + back, nanoseconds: isolation, restarts: nil, after: delay),
            ]
        case .swizzled: return drawSwizzle(of: node, others)
        }
    }

    private mutating func drawSwizzle(of node: Int, _ others: [Int]) -> [WorldAction] {
        let restarts = generator.chance(1, in: 2)
        let end = election * 2 + generator.next() % (election * 4)
        var steps: [WorldAction] = []
        var wait: UInt64 = 0
        for other in others.shuffled(using: &generator) where wait < end {
            steps.append(
                .cutLater(
                    Link.between(node, other), nanoseconds: end - wait,
                    restarts: restarts ? other : nil, after: wait))
            wait += generator.next() % (election * 2)
        }
        return steps
    }
}
