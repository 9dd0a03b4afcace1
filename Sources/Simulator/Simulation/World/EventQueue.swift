/// The future events of a simulation: a heap of (instant, sequence number, event).
///
/// Events of the same instant run in the order in which they were scheduled, so nothing depends on
/// how the heap breaks ties.
internal import API
internal import Base
internal import Node
internal import Raft
internal import Replication

/// A core in one incarnation of its node. Events for an earlier incarnation are dropped.
struct CorePlace: Hashable, Sendable {
    var node: Int
    var core: Int
    var incarnation: Int
}

enum WorldEvent: Sendable {
    /// An event reaches a core's inbox.
    case arrives(CorePlace, Event)
    /// A core processes its inbox.
    case turn(CorePlace)
    case deadline(CorePlace, Instant)
    /// A disk worker writes its batch to the log or the data.
    case writes(SimDisk.Part, node: Int, incarnation: Int)
    /// A disk worker reports its finished batch to the cores.
    case reports(SimDisk.Part, node: Int, incarnation: Int)
    /// The data is flushed. RocksDB may do this at any time.
    case flushes(node: Int, incarnation: Int)
    case reads(CorePlace, SimCore.Read)
    /// The entries of an append message are read from the log and sent.
    case readsLog(GroupID, RaftMessage, node: Int, incarnation: Int)
    /// A response reaches its client.
    case answered(ExchangeID, Response, node: Int, incarnation: Int)
    case clientActs(Int)
    case bankActs(Int)
    case versionedActs(Int)
    case indexClientActs(Int)
    case openActs(Int)
    case openLeaves(ExchangeID)
    /// A client reads the next step of its streamed response.
    case readsStream(ExchangeID, node: Int)
    case watcherActs(Int)
    case watcherLeaves(ExchangeID)
    /// The watches that have every commit are closed.
    case watchersCatchUp
    case backupActs(Int)
    case backupLeaves(ExchangeID)
    /// A client sends the piece of its request for which the gateway has asked.
    case sendsBody(ExchangeID)
    case clientLeaves(ExchangeID, node: Int, incarnation: Int)
    case fault(Fault)
    case resumes(CorePlace)
    case diskHasRoom(node: Int, incarnation: Int)
    case stops(node: Int, incarnation: Int)
    case restarts(node: Int)
    /// A payload reaches the end of a link.
    case carries(Payload, Link)
    /// A node detects a broken connection. `isAsker`: this node sends the requests on it.
    case learnsLoss(node: Int, incarnation: Int, peer: StoreID, isAsker: Bool)
    /// The snapshot transfer with this number takes its next step.
    case transfers(Int)
    /// The operator checks and repairs the membership.
    case operatorLooks
    /// The operator splits a region, or a fault hits a single region.
    case regionsChange
    /// The partition with this number ends.
    case partitionHeals(Int)
    /// One of these targeted faults hits a node.
    case targetedFault(node: Int, incarnation: Int, among: [TargetedFault])
    /// Links are cut for a duration. A node may restart at the same time.
    case cuts([Link], nanoseconds: UInt64, restarts: Int?)
    /// All faults end.
    case heals
    /// Advances the clock to the end of a scenario's `run` command.
    case goesOn
    case looksAtSpace(node: Int, incarnation: Int)
    indirect case host(HostTask, node: Int, incarnation: Int)
    /// The operator of a cluster with placement repeats its requests, and may think of a new one.
    case adminLooks
    /// The operator wipes a machine whose store is removed.
    case retires(node: Int)
    case steady(SteadyEvent)
    /// An event that a failpoint delayed.
    indirect case delayed(WorldEvent)
}

struct EventQueue {
    /// Kept small, because the heap moves its entries. The events stay in their slots.
    private struct Entry {
        var at: UInt64
        var sequence: UInt64
        var slot: Int

        static func < (a: Entry, b: Entry) -> Bool {
            a.at == b.at ? a.sequence < b.sequence : a.at < b.at
        }
    }

    private var heap: [Entry] = []
    private var events: [WorldEvent?] = []
    private var freeSlots: [Int] = []
    private var nextSequence: UInt64 = 0
    /// True time, which no node knows.
    private(set) var now = Instant.origin

    var isEmpty: Bool { heap.isEmpty }
    var nextInstant: Instant? { heap.first.map { Instant(nanoseconds: $0.at) } }

    mutating func schedule(_ event: WorldEvent, at instant: Instant) {
        let slot: Int
        if let free = freeSlots.popLast() {
            slot = free
            events[slot] = event
        } else {
            slot = events.count
            events.append(event)
        }
        let at = max(instant.nanoseconds, now.nanoseconds)
        heap.append(Entry(at: at, sequence: nextSequence, slot: slot))
        nextSequence += 1
        var child = heap.count - 1
        while child > 0 {
            let parent = (child - 1) / 2
            guard heap[child] < heap[parent] else { break }
            heap.swapAt(child, parent)
            child = parent
        }
    }

    mutating func schedule(_ event: WorldEvent, after nanoseconds: UInt64) {
        schedule(event, at: Instant(nanoseconds: now.nanoseconds + nanoseconds))
    }

    /// Removes the next event and advances the time to its instant.
    mutating func next() -> WorldEvent? {
        guard let first = heap.first, let last = heap.popLast() else { return nil }
        if !heap.isEmpty {
            heap[0] = last
            sink()
        }
        now = Instant(nanoseconds: first.at)
        let event = events[first.slot].take()
        freeSlots.append(first.slot)
        return event
    }

    private mutating func sink() {
        var parent = 0
        while true {
            var least = parent
            let left = 2 * parent + 1
            if left < heap.count, heap[left] < heap[least] { least = left }
            if left + 1 < heap.count, heap[left + 1] < heap[least] { least = left + 1 }
            guard least != parent else { return }
            heap.swapAt(parent, least)
            parent = least
        }
    }
}
