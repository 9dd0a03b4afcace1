/// Limits the requests that a client sends at a time, and with them its connections. The others
/// wait in the order of their arrival.
///
/// A wait needs no timer, because all earlier requests end by their own, earlier deadlines.
private import DequeModule
private import Synchronization

final class RequestTurns: Sendable {
    private struct State {
        var free: Int
        var lastTicket = 0
        /// The tickets in their order, including cancelled ones.
        var queue: Deque<Int> = []
        var waiting: [Int: CheckedContinuation<Void, any Error>] = [:]
    }

    /// Enough requests to share the syncs of a node, and far fewer than a process has descriptors.
    static let count = 64

    private let state: Mutex<State>

    init(count: Int = RequestTurns.count) { state = Mutex(State(free: count)) }

    /// Throws only if the task is cancelled. Otherwise `end` has to follow.
    func begin() async throws {
        let ticket = state.withLock {
            $0.lastTicket += 1
            return $0.lastTicket
        }
        try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation { enter(ticket, $0) }
        } onCancel: {
            state.withLock { $0.waiting.removeValue(forKey: ticket) }?
                .resume(throwing: CancellationError())
        }
    }

    func end() {
        let next: CheckedContinuation<Void, any Error>? = state.withLock {
            while let ticket = $0.queue.popFirst() {
                if let waiter = $0.waiting.removeValue(forKey: ticket) { return waiter }
            }
            $0.free += 1
            return nil
        }
        next?.resume()
    }

    private func enter(_ ticket: Int, _ waiter: CheckedContinuation<Void, any Error>) {
        let result: Result<Void, any Error>? = state.withLock {
            if Task.isCancelled { return .failure(CancellationError()) }
            guard $0.free == 0 else {
                $0.free -= 1
                return .success(())
            }
            $0.queue.append(ticket)
            $0.waiting[ticket] = waiter
            return nil
        }
        if let result { waiter.resume(with: result) }
    }
}
