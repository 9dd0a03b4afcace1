/// The events that wait for the units of a core, in the order in which a host steps them.
///
/// A host stops stepping when its time is up, so the queue can outlast many turns. The Raft
/// messages of other stores, the reports of the disk and the shard's deadline therefore go first.
/// History otherwise: (1) a thousand costly transactions wait, (2) the heartbeats wait behind them,
/// (3) a follower campaigns.
///
/// Nothing overtakes an urgent event. History otherwise: (1) a leader lets its region sleep and
/// dies, (2) the loss of its connection wakes the follower, (3) the message puts it to sleep again.
internal import Base
internal import Commands
internal import DequeModule
internal import Raft
internal import Replication

package struct CoreQueue: Sendable {
    /// The numbers of events that came before some place in the queue.
    package struct Position: Sendable {
        fileprivate let urgent: Int
        fileprivate let ordinary: Int
    }

    /// Once this many ordinary events wait, a large result overtakes them.
    private static let longCount = 64

    private var urgent: Deque<Event> = []
    /// For each urgent event, the number of ordinary ones that came before it.
    private var ordinaryBefore: Deque<Int> = []
    private var ordinary: Deque<Event> = []
    private var urgentTaken = 0
    private var ordinaryTaken = 0
    /// The values of `urgentTaken` and `ordinaryTaken` at which the shard's and the gateway's last
    /// deadline have left the queue.
    private var shardDeadlineEnd = 0
    private var gatewayDeadlineEnd = 0
    /// The value of `ordinaryTaken` at which the last snapshot has left the queue.
    private var snapshotEnd = 0

    package init() {}

    // Hot path: both flags are stored, because the compiler copies the queue to call a getter.
    package private(set) var isEmpty = true
    package private(set) var hasUrgent = false

    /// Adds an event of the disk, another core or another store.
    package mutating func receive(_ event: consuming Event) {
        let isUrgent =
            switch event {
            case .shard(.logged), .shard(.applied): true
            case .received(let envelope): classify(envelope)
            default: false
            }
        if isUrgent { append(urgent: event) } else { append(event) }
    }

    /// Returns whether the envelope is urgent. A message that core 0 has passed on stays behind the
    /// order that creates its replica, and a snapshot behind the host's reports on that replica.
    private mutating func classify(_ envelope: Envelope) -> Bool {
        guard envelope.from.store != nil, case .raft(let peer) = envelope.body else { return false }
        switch peer.message.body {
        case .snapshot:
            snapshotEnd = end.ordinary + 1
            return false
        // A probe before its snapshot would be refused, and the leader would send another.
        case .append(let append) where ordinaryTaken < snapshotEnd && append.entries.isEmpty:
            return false
        default: return envelope.to.core == 0 || envelope.to.skipsDirectory
        }
    }

    /// Adds an event behind all others, unless it would keep large values in a long queue. History
    /// otherwise: (1) a thousand reads wait, (2) each adds its reply of 4 MiB behind the others.
    package mutating func append(_ event: consuming Event) {
        if ordinary.count >= Self.longCount, event.resultBytes >= Limits.sharedAnswerBytes {
            return append(urgent: event)
        }
        ordinary.append(event)
        isEmpty = false
    }

    /// Tells each unit that a deadline has passed, unless that news already waits. A gateway's is
    /// not urgent, because it continues the work of clients.
    package mutating func addDeadlines() {
        if urgentTaken >= shardDeadlineEnd {
            append(urgent: .shard(.deadlineReached))
            shardDeadlineEnd = end.urgent
        }
        if ordinaryTaken >= gatewayDeadlineEnd {
            append(.gateway(.deadlineReached))
            gatewayDeadlineEnd = end.ordinary
        }
    }

    private mutating func append(urgent event: consuming Event) {
        urgent.append(event)
        ordinaryBefore.append(end.ordinary)
        (isEmpty, hasUrgent) = (false, true)
    }

    /// - Parameter prefersUrgent: false when urgent events have had their time. All events then
    ///   leave in the order of their arrival, so that a flood of appends starves no other work.
    package mutating func next(prefersUrgent: Bool) -> Event? {
        defer { (isEmpty, hasUrgent) = (urgent.isEmpty && ordinary.isEmpty, !urgent.isEmpty) }
        if let before = ordinaryBefore.first, prefersUrgent || ordinaryTaken >= before {
            ordinaryBefore.removeFirst()
            urgentTaken += 1
            return urgent.removeFirst()
        }
        if !ordinary.isEmpty { ordinaryTaken += 1 }
        return ordinary.popFirst()
    }

    /// The position behind the events that wait now.
    package var end: Position {
        Position(urgent: urgentTaken + urgent.count, ordinary: ordinaryTaken + ordinary.count)
    }

    package func hasReached(_ position: Position) -> Bool {
        urgentTaken >= position.urgent && ordinaryTaken >= position.ordinary
    }
}

extension Event {
    fileprivate var resultBytes: Int {
        switch self {
        case .shard(.readFinished(_, .success(let outcome), _)): return outcome.byteCount
        case .received(let envelope):
            guard case .reply(let reply) = envelope.body else { return 0 }
            return reply.outcomes.reduce(0) { $0 + $1.byteCount }
        default: return 0
        }
    }
}
