/// The simulated network: reachability, latency and loss.
///
/// Raft messages may be lost, duplicated and reordered. Forwarded requests and their replies use
/// one connection per direction and arrive at most once. A loss breaks the connection, which both
/// ends detect later. Nothing is lost after the faults have ended.
///
/// A link may stall, like a connection with packet loss. Its Raft messages arrive together when it
/// resumes.
///
/// Some simulations limit the bandwidth. Raft messages then use two ordered lanes, as on a real
/// connection, so that urgent messages do not wait. Forwarded requests use no bandwidth.
///
/// The network has its own random stream. It only answers questions; `World+Network` schedules the
/// messages.
internal import Base
internal import Node
internal import Peers
internal import Raft
internal import Replication

/// A directed link between two nodes.
package struct Link: Hashable, Sendable {
    package var from: Int
    package var to: Int

    package init(from: Int, to: Int) {
        self.from = from
        self.to = to
    }

    /// The links in both directions between two nodes.
    static func between(_ one: Int, _ other: Int) -> [Link] {
        [Link(from: one, to: other), Link(from: other, to: one)]
    }
}

enum Payload: Sendable {
    /// An encoded Raft message, so that the encoding is tested too.
    case raft(Bytes)
    /// An encoded `PeerEnvelope`. It has the fate of a Raft message.
    case placement(Bytes, from: StoreID, to: StoreID)
    /// A request that the node `asker` forwards over this connection.
    case request(Envelope, asker: Int, connection: UInt32, timeLeft: Duration)
    case answer(Envelope, asker: Int, connection: UInt32)
}

struct SimNetwork {
    /// The links of each partition by its number, and their union.
    private var cuts: [Int: Set<Link>] = [:]
    private var cut: Set<Link> = []
    /// The stalled links by number, their union, and the messages that wait on them.
    private var stalls: [Int: Set<Link>] = [:]
    private var stalled: Set<Link> = []
    private var waiting: [(payload: Payload, link: Link)] = []
    /// The number of the current connection on each link.
    private var connections: [Link: UInt32] = [:]
    /// The departure and arrival time of the last message in each lane.
    private var lanes: [Link: [PeerLane: (isFreeAt: UInt64, arrivesAt: UInt64)]] = [:]
    /// The replicas that can neither send nor receive, while other regions of their node can.
    private var replicaCuts: [(group: GroupID, node: Int, until: Instant)] = []
    /// See `DistanceShape`.
    var latencies: [Link: UInt64]
    private var isFaulty = true
    private let shape: Shape
    private var generator: SeededGenerator
    /// The number of cuts and stalls so far, which is the number of the last one.
    private(set) var partitionCount = 0
    /// The last partition of the fault `partition`. The next one replaces it.
    private(set) var lastDrawnCut: Int?
    /// The number of forwarded requests, replies and notices of a loss in flight.
    private(set) var underWay = 0

    init(shape: Shape, generator: SeededGenerator) {
        self.shape = shape
        latencies = shape.distances.latencies
        self.generator = generator
    }

    var nextDraw: UInt64 { generator.peek }

    func passes(_ link: Link) -> Bool { !cut.contains(link) }

    /// Whether the messages and snapshots of this group pass a link that works.
    func passes(_ group: GroupID, _ link: Link, at now: Instant) -> Bool {
        !replicaCuts.contains {
            $0.group == group && now < $0.until && ($0.node == link.from || $0.node == link.to)
        }
    }

    mutating func noteDeparture() { underWay += 1 }

    mutating func noteArrival() { underWay -= 1 }

    func connection(_ link: Link) -> UInt32 { connections[link] ?? 1 }

    mutating func breakConnection(_ link: Link) { connections[link] = connection(link) + 1 }

    mutating func add(_ links: Set<Link>) {
        partitionCount += 1
        cuts[partitionCount] = links
        cut.formUnion(links)
    }

    mutating func stall(_ links: Set<Link>) {
        partitionCount += 1
        stalls[partitionCount] = links
        stalled.formUnion(links)
    }

    mutating func cutOff(_ group: GroupID, at node: Int, until end: Instant) {
        replicaCuts.append((group, node, end))
    }

    /// Queues the payload and returns true if its link is stalled.
    mutating func holds(_ payload: Payload, _ link: Link) -> Bool {
        guard stalled.contains(link) else { return false }
        switch payload {
        case .request, .answer: return false
        case .raft, .placement: break
        }
        waiting.append((payload, link))
        return true
    }

    /// Removes and returns the messages whose links have resumed.
    mutating func takeFreed() -> [(payload: Payload, link: Link)] {
        let freed = waiting.filter { !stalled.contains($0.link) }
        waiting.removeAll { !stalled.contains($0.link) }
        return freed
    }

    /// Ends one partition. Returns whether all links work now; nil if it had already ended.
    mutating func heal(_ number: Int) -> Bool? {
        let stall = stalls.removeValue(forKey: number)
        guard cuts.removeValue(forKey: number) != nil || stall != nil else { return nil }
        cut = cuts.values.reduce(into: []) { $0.formUnion($1) }
        stalled = stalls.values.reduce(into: []) { $0.formUnion($1) }
        return cut.isEmpty && stalled.isEmpty
    }

    mutating func heal() {
        cuts = [:]
        cut = []
        stalls = [:]
        stalled = []
        replicaCuts = []
        isFaulty = false
    }

    mutating func isLost() -> Bool {
        isFaulty && shape.lossOfThousand > 0 && generator.chance(shape.lossOfThousand, in: 1_000)
    }

    mutating func isDoubled() -> Bool {
        isFaulty && shape.doubledOfThousand > 0
            && generator.chance(shape.doubledOfThousand, in: 1_000)
    }

    /// A latency in nanoseconds. Some are a hundred times as long, which reorders messages.
    mutating func delay(on link: Link) -> UInt64 {
        let usual = 1_000 + generator.next() % (shape.networkMicroseconds * 1_000)
        let isSlow = isFaulty && shape.slowEvery > 0 && generator.chance(1, in: shape.slowEvery)
        return usual * (isSlow ? 100 : 1) + (latencies[link] ?? 0)
    }

    /// The nanoseconds after which one end detects a broken connection.
    mutating func detectionDelay() -> UInt64 { generator.next() % 500_000_000 }

    // MARK: Slow links

    /// The longest send backlog, in nanoseconds. Further messages are dropped, as by a real store.
    private static let backlogMax: UInt64 = 2_000_000_000

    /// The arrival time of a message sent now; nil if the backlog is full.
    mutating func arrival(
        of byteCount: Int, by lane: PeerLane, _ link: Link, after delay: UInt64, at now: Instant
    ) -> Instant? {
        let now = now.nanoseconds
        guard shape.linkBytesPerSecond > 0 else { return Instant(nanoseconds: now + delay) }
        let last = lanes[link]?[lane] ?? (now, now)
        guard last.isFreeAt <= now + Self.backlogMax else { return nil }
        let rate = isFaulty ? shape.linkBytesPerSecond : .max
        let leaves = max(last.isFreeAt, now) + UInt64(byteCount) * 1_000_000_000 / rate
        let arrives = max(leaves + delay, last.arrivesAt)
        lanes[link, default: [:]][lane] = (leaves, arrives)
        return Instant(nanoseconds: arrives)
    }

    // MARK: Partitions

    /// Some partitions are brief, and others outlast several elections.
    mutating func drawLengthOfCut() -> (nanoseconds: UInt64, isStall: Bool) {
        let most: UInt64 = generator.chance(1, in: 3) ? 100_000_000 : 5_000_000_000
        // Slow links never stall, because `Resends` needs a known reason for each resend.
        let isStall = shape.linkBytesPerSecond == 0 && generator.chance(1, in: 4)
        return (generator.next() % most, isStall)
    }

    /// Marks the last partition as the one that the next drawn partition replaces.
    mutating func markDrawnCut() { lastDrawnCut = partitionCount }

    /// Draws a partition. Half of them are centred on the leader.
    mutating func drawCut(leader: Int?) -> Set<Link> {
        let nodes = shape.nodeCount
        let all = (0..<nodes).flatMap { a in
            (0..<nodes).filter { $0 != a }.map { Link(from: a, to: $0) }
        }
        let drawn = Int(generator.next() % UInt64(nodes))
        let one = generator.chance(1, in: 2) ? leader ?? drawn : drawn
        let other = (one + 1 + Int(generator.next() % UInt64(nodes - 1))) % nodes
        switch generator.next() % 6 {
        case 0:  // one alone
            return Set(all.filter { $0.from == one || $0.to == one })
        case 1:  // two sides
            let side = (0..<nodes).map { _ in generator.chance(1, in: 2) }
            return Set(all.filter { side[$0.from] != side[$0.to] })
        case 2:  // between two that both reach the others
            return [Link(from: one, to: other), Link(from: other, to: one)]
        case 3:  // one way
            return [Link(from: one, to: other)]
        case 4:  // outgoing links
            return Set(all.filter { $0.from == one })
        default:  // incoming links
            return Set(all.filter { $0.to == one })
        }
    }
}
