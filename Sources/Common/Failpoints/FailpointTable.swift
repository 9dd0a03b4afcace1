/// The failpoints of one node as a value: their programs, and how often each has applied.
///
/// Only this type decides what happens at a failpoint. A host keeps it behind a lock, and uses it
/// only if a flag shows that the failpoint is set (`Injection`). Each failpoint has its own random
/// stream, so that one that is reached more often does not change the others.
package import Base

package struct FailpointState: Hashable, Sendable {
    package var point: Failpoint
    /// The program with its remaining counts; nil if the failpoint is not set.
    package var program: FailpointProgram?
    /// How often a step other than `off` has applied since the node started.
    package var hits: UInt64
}

/// A request of a user or a test to the table.
package enum FailpointCommand: Hashable, Sendable {
    case list
    case show(Failpoint)
    case set(FailpointSetting)
    case clear(Failpoint)
    case clearAll
}

package struct FailpointTable: Sendable {
    private struct Slot: Sendable {
        var program: FailpointProgram?
        var hits: UInt64 = 0
        var generator: SeededGenerator

        mutating func next() -> FailpointAction? { program?.next(using: &generator) }
    }

    private var slots: [Slot]

    package init(_ settings: [FailpointSetting] = [], generator: SeededGenerator) {
        var generator = generator
        invariant(Failpoint.allCases.count <= 128, "the mask has a bit for each point")
        slots = Failpoint.allCases.map { _ in Slot(generator: generator.split()) }
        for setting in settings { slots[Int(setting.point.rawValue)].program = setting.program }
    }

    /// One bit for each failpoint that is set, at the position of its raw value.
    package var mask: UInt128 {
        slots.indices.reduce(0) { slots[$1].program == nil ? $0 : $0 | 1 << UInt128($1) }
    }

    /// Returns the action of a failpoint that has been reached; nil if nothing happens.
    package mutating func reached(_ point: Failpoint) -> FailpointAction? {
        let index = Int(point.rawValue)
        guard let action = slots[index].next(), action != .off else { return nil }
        slots[index].hits += 1
        return action
    }

    /// Executes a command and returns the state of the failpoints that it concerns.
    package mutating func perform(_ command: FailpointCommand) -> [FailpointState] {
        switch command {
        case .list: break
        case .show(let point): return [state(of: point)]
        case .set(let setting):
            slots[Int(setting.point.rawValue)].program = setting.program
            return [state(of: setting.point)]
        case .clear(let point):
            slots[Int(point.rawValue)].program = nil
            return [state(of: point)]
        case .clearAll:
            for index in slots.indices { slots[index].program = nil }
        }
        return Failpoint.allCases.map(state)
    }

    private func state(of point: Failpoint) -> FailpointState {
        let slot = slots[Int(point.rawValue)]
        return FailpointState(point: point, program: slot.program, hits: slot.hits)
    }
}
