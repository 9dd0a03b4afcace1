/// The faults of a steady world. They end leaderships again and again, and leave the cluster time
/// to recover in between, so that the checkers can demand progress there.
internal import Base
internal import Node
internal import Raft

enum SteadyFault: CaseIterable, Sendable {
    /// The leader of each region restarts.
    case restart
    /// Each region gets another leader.
    case transfer
    /// All nodes restart, one with a clock that is far ahead.
    case skewedRestart
}

struct SteadyFaults {
    /// How long requests may fail after all regions have leaders again: a step whose reply was lost
    /// times out, and its locks expire.
    static let aftermath = Limits.commitStepTimeout + Limits.lockTimeToLive + .seconds(1)
    /// The pause between two looks at a cluster that recovers.
    static let lookPause = Duration.milliseconds(200)
    private static let recoveryMax = Duration.seconds(60)

    private let shape: SteadyShape
    private var generator: SeededGenerator
    /// The mean time between two faults. In half of the worlds no leader lasts from one round over
    /// the outcomes to the next.
    private let term: Duration
    /// When the last fault began, until all regions have leaders again.
    private(set) var outageSince: Instant?

    init(shape: SteadyShape, generator: SeededGenerator) {
        self.shape = shape
        self.generator = generator
        term = shape.cleanup.outcomePause * self.generator.pick([2, 9]) / 3
    }

    /// Faults that happen at the beginning of a round meet its requests.
    mutating func drawNextTime(after now: Instant, nextRound: Instant) -> Instant {
        let drawn = now + term * 3 / 4 + generator.pick(upTo: term / 2)
        let inRound = nextRound + generator.pick(upTo: shape.roundTrip * 8 + shape.visitTime * 100)
        return inRound > now + term / 2 ? min(drawn, inRound) : drawn
    }

    mutating func inject(into world: World) {
        outageSince = world.events.now
        let down = Duration.milliseconds(500).wholeNanoseconds
        switch generator.pick(shape.faults) {
        case .restart:
            for node in world.groups.ids.compactMap({ world.leader(of: $0) }) {
                world.crash(node, downNanoseconds: down)
            }
        case .transfer: moveLeaders(in: world)
        case .skewedRestart:
            let ahead = Int64(shape.cleanup.outcomeKept.wholeMilliseconds * 2)
            for node in world.nodes { world.crash(node, downNanoseconds: down) }
            generator.pick(world.nodes).clock.jump(byMilliseconds: ahead, at: world.events.now)
        }
    }

    mutating func moveLeaders(in world: World) {
        for group in world.groups.ids {
            let others = world.nodes.filter { $0 !== world.leader(of: group) }
            guard !others.isEmpty else { return }
            world.ask(.transfer(to: generator.pick(others).store), in: group)
        }
    }

    /// Ends the outage if the cluster has recovered.
    mutating func look(at world: World) {
        guard let since = outageSince else { return }
        if Self.isServing(world) {
            outageSince = nil
        } else if world.events.now.since(since) > Self.recoveryMax {
            world.violate(.liveness, "the cluster does not recover: \(world.unfinishedWork)")
        }
    }

    /// Whether every region has a leader that all nodes know.
    static func isServing(_ world: World) -> Bool {
        world.operation.askedInRegions.isEmpty && world.nodes.allSatisfy(\.isListening)
            && world.groups.ids.allSatisfy { group in
                guard let leader = world.leader(of: group)?[group].status, leader.isServing
                else { return false }
                return world.nodes.allSatisfy { $0[group].status?.leader == leader.replica }
            }
    }
}
