/// The work that waits for the watches of a core, and their orders for the feeds.
///
/// One commit, or the end of the node, can concern every watch. A step does as much of this queue
/// as its `StepBudget` allows, and the gateway sends itself a notice for the rest. `FeedOutbox`
/// bounds the deliveries in the queue.
internal import API
internal import DequeModule
internal import Transactions

struct WatchWork: Sendable {
    enum Item: Sendable {
        case reports(FeedReports, isShared: Bool)
        case fanout(Fanout)
        case encoded(LargeEvents)
        case stop(ArraySlice<ExchangeID>)
    }

    /// The connection to one feed.
    private struct Link: Sendable {
        var orders: FeedOrders?
        /// The weight of the deliveries that were taken since the last acknowledgement.
        var takenBytes = 0
    }

    /// Whether the present step has to end with `Gateway.serveWatches`.
    var isWanted = false
    /// Whether the notice `moreWork`, which continues the queue, is on its way.
    var isContinuing = false
    var queue: Deque<Item> = []
    /// The taken deliveries are sent once `ResponseStreams.servedCount` has reached this.
    private(set) var sentAt = Int.max

    /// The feed of this core, and then the shared feed of another core.
    private var links = [Link(), Link()]
    private var lastNumber: UInt64 = 0

    mutating func makeFollower(_ exchange: ExchangeID, core: Int) -> Follower {
        lastNumber += 1
        return Follower(exchange, core: core, number: lastNumber)
    }

    mutating func order(shared: Bool, _ change: (inout FeedOrders) -> Void) {
        var orders = takeOrders(shared: shared) ?? FeedOrders()
        change(&orders)
        links[shared ? 1 : 0].orders = orders
        isWanted = true
    }

    mutating func takeOrders(shared: Bool) -> FeedOrders? { links[shared ? 1 : 0].orders.take() }

    /// Small deliveries share an acknowledgement, which is sent before their feed would wait. Later
    /// ones do not postpone it, or a busy core would never send one.
    /// - Parameter end: the end of the queue of streams, which has the delivery.
    mutating func noteTaken(_ byteCount: Int, shared: Bool, before end: Int, by limits: FeedLimits)
    {
        links[shared ? 1 : 0].takenBytes += byteCount
        if links[shared ? 1 : 0].takenBytes > limits.pacedBytes / 2 { sentAt = min(sentAt, end) }
    }

    mutating func acknowledge() {
        sentAt = .max
        for shared in [false, true] {
            let sum = exchange(&links[shared ? 1 : 0].takenBytes, with: 0)
            if sum > 0 { order(shared: shared) { $0.takenBytes += sum } }
        }
    }
}

/// What one step may still do for watches. The last piece of work may exceed it.
struct StepBudget {
    var visits: Int
    /// Bytes of changes to select and to encode.
    var bytes: Int

    init(_ limits: FeedLimits) { (visits, bytes) = (limits.visitsPerStep, limits.bytesPerStep) }

    var hasRoom: Bool { visits > 0 && bytes > 0 }
}
