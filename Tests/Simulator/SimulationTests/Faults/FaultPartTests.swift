// The parts that decide on faults, without a world.
import Base
import Simulation
import Testing

private func at(_ milliseconds: Int64) -> Instant { .origin + .milliseconds(milliseconds) }

@Suite struct FaultPartTests {
    private var shape = Shape()
    private let generator = SeededGenerator(seed: 1)

    init() {
        shape.nodes = 3
        shape.duration = .seconds(10)
    }

    @Test mutating func aFaultRepeatsAroundItsMeanUntilTheFaultsEnd() {
        shape.faults = [(.crash, 100)]
        var schedule = FaultSchedule(shape: shape, generator: generator)
        #expect(schedule.drawNext(.wipe, after: at(0)) == nil)
        var instants = [at(0)]
        while instants.count < 1_000, let next = schedule.drawNext(.crash, after: instants.last!) {
            instants.append(next)
        }
        #expect((80...120).contains(instants.count))
        #expect(instants == instants.sorted() && instants.last! < at(10_000))
    }

    @Test func aPausedCoreIsNotPausedAgain() {
        var schedule = FaultSchedule(shape: shape, generator: generator)
        var cores: Set<Int> = []
        for _ in 0..<50 {
            let pause = schedule.drawPause(on: 2, isPaused: [false, true, false])
            if case .pause(node: 2, let core, _) = pause { cores.insert(core) }
        }
        #expect(cores == [0, 2])
    }

    @Test func aRollingRestartEndsWithTheFaults() {
        var schedule = FaultSchedule(shape: shape, generator: generator)
        #expect(schedule.drawRollingRestart(at: at(0)).count == 3)
        #expect(schedule.drawRollingRestart(at: at(9_900)) == [.crashLater(node: 0, after: 0)])
    }

    @Test func aWorldWithoutTargetedFaultsDrawsNothing() {
        var faults = TargetedFaults(shape: shape, generator: generator)
        #expect(faults.drawStart(on: 0, among: [.alone]) == nil)
        #expect(faults.nextDraw == generator.peek)
    }

    @Test mutating func aTargetedFaultBeginsWithinTheCriticalPeriod() {
        shape.targetedFaultsOfTen = 10
        var faults = TargetedFaults(shape: shape, generator: generator)
        let start = faults.drawStart(on: 1, among: [.deaf], within: 1)
        #expect(start == .target(node: 1, among: [.deaf], after: 0))
        guard case .cut(let links, _)? = faults.drawSteps(on: 1, among: [.deaf]).first else {
            Issue.record("a deaf node has no cut links")
            return
        }
        #expect(links == [Link(from: 0, to: 1), Link(from: 2, to: 1)])
    }

    @Test mutating func swizzledLinksHealTogether() {
        shape.nodes = 9
        var faults = TargetedFaults(shape: shape, generator: generator)
        var ends: [UInt64] = []
        for case .cutLater(_, let length, _, let delay) in faults.drawSteps(
            on: 0, among: [.swizzled])
        {
            ends.append(delay + length)
        }
        #expect(ends.count > 1 && Set(ends).count == 1)
    }

    @Test mutating func aCoordinatorStopsOnlyWithLocksAndOnceAtATime() {
        shape.commits.stops = [.pause]
        shape.commits.firstStopAfter = .seconds(1)
        var stops = CoordinatorStops(shape: shape, generator: generator)
        func hundredSteps(hasLocks: Bool, at now: Instant) -> [WorldAction] {
            (0..<100).compactMap { _ in stops.draw(afterStepOf: 1, hasLocks: hasLocks, at: now) }
        }
        #expect(hundredSteps(hasLocks: true, at: at(999)).isEmpty)
        #expect(hundredSteps(hasLocks: false, at: at(1_000)).isEmpty)
        #expect(hundredSteps(hasLocks: true, at: at(10_000)).isEmpty)
        #expect(hundredSteps(hasLocks: true, at: at(1_000)).count == 1)
        #expect(stops.count == 1)
    }
}
