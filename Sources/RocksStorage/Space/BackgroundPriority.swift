/// Lets compactions, snapshots and queries yield the processor to the threads that serve requests.
///
/// They compute for seconds without a pause. Threads that can make a write wait keep the usual
/// priority: those of flushes, and the one that installs snapshots. Lowering them as well made the
/// p99 during moves worse than lowering none.
private import CRocksExtras

package enum BackgroundPriority {
    /// The increase of the nice value. Such a thread gets a tenth of a contended core, so it is
    /// never starved.
    private static let steps: Int32 = 10

    /// Further calls on the same thread change nothing.
    /// - Returns: false if the system has refused, which only costs latency.
    package static func lowerThisThread() -> Bool { crocks_lower_priority(steps) == 0 }

    /// Precedes the opening of the databases and the start of the node's threads, on the same
    /// thread. That thread gets the nice value of the process back, which libdispatch has reset.
    /// - Returns: false if the system has refused the lower priority.
    package static func startCompactionThreads(for options: RocksOptions) -> Bool {
        // RocksDB gives a quarter of the jobs to flushes.
        let count = max(1, options.backgroundJobs - max(1, options.backgroundJobs / 4))
        // One more is always free for the Raft log, whose writes would stall behind the data.
        return crocks_start_compaction_threads(Int32(count + 1), steps) == 0
    }
}
