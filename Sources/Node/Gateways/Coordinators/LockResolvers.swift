/// The overdue locks that one gateway resolves (`LockResolution`), because their coordinator is
/// gone.
///
/// A leader reports an overdue lock again and again. The lock has one resolver at a time, with one
/// step in flight. A resolver that gets no verdict ends, and the next report begins a new one.
package import Commands
package import Coordination
package import Transactions

package struct LockResolvers: Sendable {
    private var resolving: [LockID: LockResolution] = [:]

    package init() {}

    /// - Returns: the first step; nil if the lock has a resolver already.
    package mutating func begin(_ lock: LockID, primary: LockID) -> CommitStep? {
        guard resolving[lock] == nil else { return nil }
        let resolution = LockResolution(of: lock, primary: primary)
        resolving[lock] = resolution
        return resolution.firstStep
    }

    /// Takes the outcome of the step in flight. The resolver ends unless it sends another step.
    package mutating func next(
        for lock: LockID, after step: CommitStep, _ outcome: Outcome
    ) -> LockResolution.Next {
        let found: StepOutcome? = if case .commitStep(let found) = outcome { found } else { nil }
        let next = resolving[lock]?.next(after: step, found) ?? .postponed
        if case .send = next { return next }
        resolving[lock] = nil
        return next
    }
}
