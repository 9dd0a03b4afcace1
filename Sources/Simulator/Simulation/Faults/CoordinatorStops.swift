/// Stops the coordinators of two-phase commits between their steps, so that locks stay behind.
///
/// The world reports each step that a node sends, as a coordinator or as a resolver. Some of them
/// are followed by a crash, a pause or an isolation of that node; the step may still arrive. A stop
/// needs a stored lock, and the next one waits until it is over. This part has its own random
/// stream.
package import Base
internal import Transactions

/// The parameters of two-phase commit. The defaults are those of production, without faults.
package struct CommitShape: Sendable {
    package enum Stop: CaseIterable, Sendable {
        case crash, pause, isolate
    }

    var keysPerPart = Limits.keysPerPart
    /// The keys of the largest bulk commit; zero for none.
    var bulkKeys = 0
    var lockTimeToLive = Limits.lockTimeToLive
    var stepTimeout = Limits.commitStepTimeout
    /// The ways in which coordinators are stopped.
    package var stops: [Stop] = []
    /// The time without stops at the start of a run.
    package var firstStopAfter = Duration.zero

    init() {}

    init(for shape: Shape, from generator: inout SeededGenerator) {
        // With three keys most transactions commit in one phase, and meet the locks of the others.
        keysPerPart = generator.chance(3, in: 4) ? 1 : 3
        let possible: [Stop] = shape.nodes > 1 ? Stop.allCases : [.crash, .pause]
        stops = Array(possible.shuffled(using: &generator).prefix(1 + Int(generator.next() % 2)))
        // A stop may block the rest of the run, so the workloads need time before it.
        firstStopAfter = shape.duration * 3 / 4
        guard generator.chance(3, in: 4) else { return }
        // With the real time to live, one abandoned lock blocks its keys for most of a run. A short
        // one also lets resolvers race with live coordinators. It covers a commit without waits.
        let step =
            shape.syncMicroseconds + shape.applyMicroseconds + shape.readMicroseconds
            + 4 * shape.networkMicroseconds
        lockTimeToLive = min(lockTimeToLive, .microseconds(50_000 + 15 * step))
        firstStopAfter = .nanoseconds(generator.next() % (1 + shape.duration.wholeNanoseconds / 2))
    }
}

package struct CoordinatorStops {
    /// A stop hits one step in this many, which is about the number of steps in a transaction.
    private static let stepsPerStop: UInt64 = 8

    private let shape: Shape
    private var generator: SeededGenerator
    /// No coordinator is stopped before this instant.
    private var nextStopAt: Instant
    /// The number of stops so far.
    package private(set) var count = 0

    package init(shape: Shape, generator: SeededGenerator) {
        self.shape = shape
        self.generator = generator
        nextStopAt = .origin + shape.commits.firstStopAfter
    }

    /// Sometimes returns a stop for the node that has just sent a step.
    package mutating func draw(afterStepOf node: Int, hasLocks: Bool, at now: Instant)
        -> WorldAction?
    {
        guard nextStopAt <= now, now < shape.healsAt, hasLocks,
            generator.chance(1, in: Self.stepsPerStop),
            let stop = shape.commits.stops.randomElement(using: &generator)
        else { return nil }
        count += 1
        let length = generator.next() % (3 * shape.commits.lockTimeToLive.wholeNanoseconds)
        let gap = generator.next() % shape.duration.wholeNanoseconds
        nextStopAt = now + .nanoseconds(length + gap)
        switch stop {
        case .crash: return .crashLater(node: node, after: generator.next() % shape.hopNanoseconds)
        case .pause: return .freeze(node: node, nanoseconds: length)
        case .isolate:
            let others = (0..<shape.nodeCount).filter { $0 != node }
            return .cut(others.flatMap { Link.between(node, $0) }, nanoseconds: length)
        }
    }
}

extension Shape {
    mutating func allowBulk(keys: Int) {
        (commits.bulkKeys, readerLimits.keysForGapSearch) = (keys, 1)
    }
}
