/// What a core and the reader threads share of one read: its cancellation and its cost.
internal import Base
internal import Node
internal import Synchronization

final class ReadTicket: Sendable {
    private struct Meter {
        var cost = ReadCost()
        /// The pieces of a count run side by side, and their common time counts once.
        var threadCount = 0
        var since = Instant.origin
    }

    let payer: Payer
    private let flag = Atomic<Bool>(false)
    private let meter = Mutex(Meter())

    init(of payer: Payer) { self.payer = payer }

    // Relaxed ordering is enough, because the flag protects no other data.
    var isStopped: Bool { flag.load(ordering: .relaxed) }

    func stop() { flag.store(true, ordering: .relaxed) }

    var cost: ReadCost { meter.withLock { $0.cost } }

    func begin() {
        meter.withLock { meter in
            if meter.threadCount == 0 { meter.since = Clocks.monotonic() }
            meter.threadCount += 1
        }
    }

    func end(looks: Int) {
        meter.withLock { meter in
            meter.cost.looks += looks
            meter.threadCount -= 1
            guard meter.threadCount == 0 else { return }
            let length = Clocks.monotonic().nanoseconds - meter.since.nanoseconds
            meter.cost.microseconds += length / 1_000
        }
    }
}
