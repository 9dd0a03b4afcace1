/// A thread that takes all queued items at once, so that items that arrive while it works share the
/// next round.
///
/// The callers limit the size of the queue: the shards count the bytes that are not yet written
/// (`Limits.unsyncedBytes`).
internal import NIOPosix
internal import Synchronization

final class BatchWorker<Item: Sendable>: Sendable {
    private struct State: Sendable {
        var items: [Item] = []
        var isRunning = false
    }

    private let thread: NIOThreadPool
    private let state = Mutex(State())

    /// - Parameter thread: a pool with one thread.
    init(thread: NIOThreadPool) { self.thread = thread }

    /// - Parameter process: has to be the same in every call. It is released when the queue is
    ///   empty.
    func submit(_ items: [Item], to process: @escaping @Sendable ([Item]) -> Void) {
        let mustWake = state.withLock { state in
            if state.items.isEmpty { state.items = items } else { state.items += items }
            defer { state.isRunning = true }
            return !state.isRunning
        }
        guard mustWake else { return }
        thread.submit { [self] workState in
            // The task is cancelled only when the pool is shut down, after the cores have drained.
            guard workState == .active else { return }
            while let items = next() { process(items) }
        }
    }

    private func next() -> [Item]? {
        state.withLock { state in
            state.isRunning = !state.items.isEmpty
            guard state.isRunning else { return nil }
            defer { state.items = [] }
            return state.items
        }
    }
}
