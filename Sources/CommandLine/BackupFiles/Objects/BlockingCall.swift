/// A call on a thread of its own. Swift's pool has one thread per core, so a slow disk or bucket
/// must not block those.
internal import Base
package import CommandSupport
internal import Glibc
internal import Synchronization

package final class BlockingCall<Value: Sendable>: Sendable {
    private let result = Mutex<Result<Value, CommandFailure>?>(nil)

    package typealias Work = @Sendable () throws(CommandFailure) -> Value

    /// Suspends the task until the work is done.
    package static func run(_ work: @escaping Work) async throws(CommandFailure) -> Value {
        let result: Result<Value, CommandFailure> = await withCheckedContinuation { waiting in
            pthread_detach(startThread { waiting.resume(returning: Result(catching: work)) })
        }
        return try result.get()
    }

    /// Begins the work. It goes on even if the caller drops the call.
    static func start(_ work: @escaping Work) -> BlockingCall {
        let call = BlockingCall()
        runInBackground {
            let result = Result(catching: work)
            call.result.withLock { $0 = result }
        }
        return call
    }

    /// Returns nil if the work has not ended within this time.
    func takeResult(within limit: Duration) -> Result<Value, CommandFailure>? {
        let end = ContinuousClock.now + limit
        while ContinuousClock.now < end {
            if let taken = result.withLock({ $0.take() }) { return taken }
            usleep(1_000)
        }
        return nil
    }

    /// Works on `Limits.objectsAtOnce` items at a time, and takes their results in order.
    static func forEach<Item: Sendable>(
        _ items: [Item], work: @escaping @Sendable (Item) throws(CommandFailure) -> Value,
        take: (Item, Value) throws(CommandFailure) -> Void = { _, _ in }
    ) throws(CommandFailure) {
        var waiting = items[...]
        var running: [(thread: pthread_t, call: BlockingCall)] = []
        defer { for each in running { pthread_join(each.thread, nil) } }
        for item in items {
            while running.count < Limits.objectsAtOnce, let next = waiting.popFirst() {
                let call = BlockingCall()
                let thread = startThread {
                    let result = Result { () throws(CommandFailure) in try work(next) }
                    call.result.withLock { $0 = result }
                }
                running.append((thread, call))
            }
            let (thread, call) = running.removeFirst()
            pthread_join(thread, nil)
            guard let result = call.result.withLock({ $0.take() }) else {
                return invariant(false, "a thread ends with its result")
            }
            try take(item, result.get())
        }
    }
}

/// The caller joins or detaches the thread.
private func startThread(_ body: @escaping @Sendable () -> Void) -> pthread_t {
    let box = UnsafeMutablePointer<@Sendable () -> Void>.allocate(capacity: 1)
    box.initialize(to: body)
    var thread = pthread_t()
    let code = pthread_create(
        &thread, nil,
        { box in
            box?.assumingMemoryBound(to: (@Sendable () -> Void).self).move()()
            box?.deallocate()
            return nil
        }, box)
    invariant(code == 0, "the system allows a few threads")
    return thread
}

/// Runs a function beside the command, which does not wait for it.
package func runInBackground(_ body: @escaping @Sendable () -> Void) {
    pthread_detach(startThread(body))
}
