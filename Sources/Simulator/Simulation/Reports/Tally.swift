/// Counts what has happened in a world, for its `Report`.
internal import Base
internal import Failpoints

struct Tally {
    var events = 0
    var crashes = 0
    /// The syncs of all logs together. A `CrashPoint` refers to this number.
    var syncs = 0
    /// The steps of all destructions and erasures. A `ClearCrash` refers to this number.
    var clearSteps = 0
    /// The snapshots that were installed.
    var snapshots = 0
    /// The number of keys whose linearizability search reached its step limit.
    var undecided = 0
    /// Each fault with its instant, in ascending order.
    var faults: [(fault: Fault, at: Instant)] = []
    var failpointHits: [Failpoint: Int] = [:]
    /// How the open transactions have ended for their clients.
    var openEnds: [String: Int] = [:]
    /// How often each kind of change was requested and completed.
    private(set) var changes: [String: Int] = [:]

    mutating func countChange(_ name: String) { changes[name, default: 0] += 1 }
}
