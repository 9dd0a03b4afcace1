/// Measures the steps of an event loop in units that do not depend on the speed of the machine.
///
/// A step is all that the loop does between two readings of the clock of its `TimeSlice`, or
/// between one and a poll. The slice bounds the number of steps in a turn, but cannot interrupt
/// one. The sum of a turn would be no measure, because a faster machine fits more steps into it.
package import Base
private import CStepWork

package enum StepWork {
    /// The clock of a `TimeSlice`: it ends a step of this thread, and returns the present.
    package static func endStep() -> Instant {
        step_work_end_step()
        return Clocks.monotonic()
    }

    /// Ends a step, and returns the work of this thread's largest one since the last call.
    package static func takeLargest() -> UInt64 { step_work_take_largest() }
}
