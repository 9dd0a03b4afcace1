/// Holds back the reads of a core while too many bytes of their results wait for an event loop.
///
/// History otherwise: (1) a thousand reads of 4 MiB go to the reader threads, (2) the loop takes
/// one result in each slice while the threads make several, (3) the node runs out of memory.
///
/// A read that is held back occupies no thread, because the threads serve all cores.
internal import DequeModule
private import Synchronization

package final class UntakenResults: Sendable {
    private struct State {
        var bytes = 0
        var held: Deque<@Sendable () -> Void> = []
        /// The reads that were resumed, and have not begun yet.
        var resumedCount = 0
    }

    /// Four of the largest values, which is more than a loop takes in one slice.
    package static let bytesMax = 16 << 20
    /// Resumed reads on their way to a thread. None is held back twice, so each may add a result.
    package static let resumedMax = 4

    private let state = Mutex(State())

    package init() {}

    package func add(bytes: Int) { state.withLock { $0.bytes += bytes } }

    package func remove(bytes: Int) { resume { $0.bytes -= bytes } }

    /// Returns false if the read may begin now.
    /// - Parameter resume: passes the read to a thread again, which then calls `beginResumed`.
    package func holdBack(resume: @escaping @Sendable () -> Void) -> Bool {
        state.withLock { state in
            guard state.bytes >= Self.bytesMax else { return false }
            state.held.append(resume)
            return true
        }
    }

    package func beginResumed() { resume { $0.resumedCount -= 1 } }

    private func resume(after change: (inout State) -> Void) {
        let reads = state.withLock { state -> [@Sendable () -> Void] in
            change(&state)
            guard state.bytes < Self.bytesMax else { return [] }
            let next = Array(state.held.prefix(Self.resumedMax - state.resumedCount))
            state.held.removeFirst(next.count)
            state.resumedCount += next.count
            return next
        }
        for read in reads { read() }
    }
}
