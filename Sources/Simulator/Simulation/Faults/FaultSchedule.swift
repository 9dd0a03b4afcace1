/// Decides when the periodic faults of a world happen, which node they hit, and how hard.
///
/// Each fault of `Shape.faults` repeats at random intervals around its mean, until the faults end.
/// The schedule also decides what a power loss leaves on a disk and how long the node stays down,
/// whatever has caused the crash. It has its own random stream.
package import Base

package struct FaultSchedule {
    private let shape: Shape
    private var generator: SeededGenerator

    package init(shape: Shape, generator: SeededGenerator) {
        self.shape = shape
        self.generator = generator
    }

    var nextDraw: UInt64 { generator.peek }

    /// When the fault happens again; nil if it is disabled, or if the faults end before.
    package mutating func drawNext(_ fault: Fault, after now: Instant) -> Instant? {
        guard let every = shape.faults.first(where: { $0.fault == fault })?.everyMilliseconds
        else { return nil }
        let next = now + .nanoseconds(generator.next() % (every * 2_000_000))
        return next < shape.healsAt ? next : nil
    }

    mutating func drawNode() -> Int { Int(generator.next() % UInt64(shape.nodeCount)) }

    // MARK: Nodes

    mutating func drawCrash(of node: Int) -> WorldAction {
        // Most crashes wait for a sync, where more data is at risk.
        guard generator.chance(3, in: 4) else { return .crash(node: node, downNanoseconds: nil) }
        return .crashAtSync(node: node, generator.chance(1, in: 2) ? .any : .ofRangeDelete)
    }

    /// Pauses one core, unless it is paused already.
    /// - Parameter isPaused: the state of each core of the node.
    package mutating func drawPause(on node: Int, isPaused: [Bool]) -> WorldAction? {
        let core = Int(generator.next() % UInt64(isPaused.count))
        guard !isPaused[core] else { return nil }
        return .pause(node: node, core: core, nanoseconds: generator.next() % 50_000_000)
    }

    mutating func drawFreeze(of node: Int) -> WorldAction {
        .freeze(node: node, nanoseconds: 100_000_000 + generator.next() % 3_000_000_000)
    }

    /// Crashes one node after the other, as far as the time of faults lasts.
    package mutating func drawRollingRestart(at now: Instant) -> [WorldAction] {
        let gap = 200_000_000 + generator.next() % 1_500_000_000
        return (0..<shape.nodeCount).compactMap { node -> WorldAction? in
            let delay = UInt64(node) * gap
            guard now + .nanoseconds(delay) < shape.healsAt else { return nil }
            return .crashLater(node: node, after: delay)
        }
    }

    /// How long a crashed node stays down, in nanoseconds.
    /// - Parameter limit: nil for the usual limit of this world.
    mutating func drawDowntime(below limit: UInt64?) -> UInt64 {
        generator.next() % max(1, limit ?? shape.downMilliseconds * 1_000_000)
    }

    // MARK: Disks

    /// Stops the node, and draws which of its unsynced writes survive.
    mutating func cutPower(of node: SimNode, tail: SimDisk.Tail, at now: Instant) {
        node.crash(at: now, &generator, tail: tail)
    }

    /// Fills a disk, and returns the nanoseconds after which it has room again.
    mutating func fill(_ space: inout SimSpace) -> UInt64 {
        space.fill(&generator)
        return generator.next() % 200_000_000
    }

    mutating func drawFailingPart() -> SimDisk.Part { generator.chance(1, in: 4) ? .data : .log }
}
