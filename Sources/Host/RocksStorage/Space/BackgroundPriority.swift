/// Lets queries, and the counts of limited tokens, yield the processor to other requests.
///
/// No thread for which a write can wait is lowered, because it could not raise its priority again.
/// History: (1) compactions had the lower priority, (2) four clients counted keys and left them 4 %
/// of a core, (3) RocksDB stopped all writes. A region can wait for a snapshot in the same way.
private import CRocksExtras

package enum BackgroundPriority {
    /// The increase of the nice value. Such a thread gets a tenth of the time of a usual one.
    private static let steps: Int32 = 10

    /// Further calls on the same thread change nothing.
    /// - Returns: false if the system has refused, which only costs latency.
    package static func lowerThisThread() -> Bool { crocks_lower_priority(steps) == 0 }

    /// Precedes the opening of the databases and the start of the node's threads, on the same
    /// thread. That thread gets the nice value of the process back, which libdispatch has reset.
    /// - Returns: false if the system refuses to change priorities.
    package static func startCompactionThreads(for options: RocksOptions) -> Bool {
        let isRestored = crocks_restore_priority() == 0
        // RocksDB gives a quarter of the jobs to flushes.
        let count = max(1, options.backgroundJobs - max(1, options.backgroundJobs / 4))
        // One more is always free for the Raft log, whose writes would stall behind the data.
        crocks_start_compaction_threads(Int32(count + 1))
        return isRestored
    }
}
