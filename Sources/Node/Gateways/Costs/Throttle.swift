/// The range reads of tokens that have a limit of work, while they wait for their turn.
///
/// The work of a read is known only afterwards, so few may run at once. History otherwise: (1) a
/// token starts 500 counts, (2) all find the bucket full, (3) they occupy the readers for minutes.
internal import API
internal import Base
internal import Commands
internal import DequeModule
internal import Messages
internal import TokenRules
internal import Transactions

struct Throttle: Sendable {
    /// Range reads of one lane that are in flight. One run of a batch may exceed it.
    static let readsInFlight = 4

    struct LaneID: Hashable, Comparable, Sendable {
        private let payer: Payer
        /// The coordinators of open transactions have a lane of their own. History otherwise: (1)
        /// four scans take all places, (2) they wait behind a step of their transaction, (3) that
        /// step needs a place.
        fileprivate var isOfCoordinator = false

        init(_ token: Token) { payer = Payer(token) }
        init(_ bill: Bill) { (payer, isOfCoordinator) = (bill.payer, !bill.hasClient) }

        static func < (left: LaneID, right: LaneID) -> Bool {
            guard left.payer == right.payer else { return left.payer.number < right.payer.number }
            return !left.isOfCoordinator && right.isOfCoordinator
        }
    }

    struct Held: Sendable {
        let exchange: CommandExchange.Handle
        let entry: Ledger.Handle
        let run: [Command]
        /// nil unless the run is a commit of two phases.
        let plan: CommitPlan?
        let since: Instant
    }

    struct Lane: Sendable {
        var token: Token
        var runningCount = 0
        var waiting: Deque<Held> = []
        /// When the debt is paid that the first waiting read has found. It then goes in any case,
        /// because the token's short requests could keep the bucket empty for good.
        var resumesAt: Instant?
    }

    /// Has a lane for each limited token that this core has served, until it is revoked.
    var lanes: [LaneID: Lane] = [:]
    /// The exchange that is being sent because its turn has come.
    var resumed: CommandExchange.Handle?
    /// The commits and range deletes across regions that have a place.
    var coordinated: [CommandExchange.Handle: LaneID] = [:]
    private var due: [LaneID: Instant] = [:]
    private(set) var nextDeadline = Instant.distantFuture

    mutating func admit(_ token: Token) {
        lanes[LaneID(token), default: Lane(token: token)].token = token
    }

    mutating func wake(_ id: LaneID, at time: Instant) {
        due[id] = min(due[id] ?? time, time)
        nextDeadline = min(nextDeadline, time)
    }

    mutating func takeDue(at now: Instant) -> [LaneID] {
        guard nextDeadline <= now else { return [] }
        let woken = due.filter { $0.value <= now }.keys.sorted()
        for id in woken { due[id] = nil }
        nextDeadline = due.values.min() ?? .distantFuture
        return woken
    }

    mutating func endReads(_ count: Int, in id: LaneID, at now: Instant) {
        lanes[id]?.runningCount -= count
        if lanes[id]?.waiting.isEmpty == false { wake(id, at: now) }
    }

    @inline(__always)
    mutating func endCoordinated(_ exchange: CommandExchange.Handle, at now: Instant) {
        guard !coordinated.isEmpty, let id = coordinated.removeValue(forKey: exchange) else {
            return
        }
        endReads(1, in: id, at: now)
    }

    /// Returns the bill with which the reads of an open transaction take places, if it is limited.
    mutating func limit(_ transaction: Bill) -> Bill {
        var (bill, requests) = (transaction, LaneID(transaction))
        requests.isOfCoordinator = false
        guard let token = lanes[requests]?.token, token.terms.workPerSecond != nil else {
            return bill
        }
        lanes[LaneID(bill), default: Lane(token: token)].token = token
        bill.isLimited = true
        return bill
    }

    mutating func withdraw(_ exchange: CommandExchange.Handle, of id: LaneID) -> Held? {
        guard let place = lanes[id]?.waiting.firstIndex(where: { $0.exchange == exchange })
        else { return nil }
        if lanes[id]?.waiting.count == 1 { lanes[id]?.resumesAt = nil }
        return lanes[id]?.waiting.remove(at: place)
    }

    /// Applies changed limits to the reads that wait, and forgets revoked tokens.
    mutating func follow(_ table: TokenTable, at now: Instant) {
        for (id, lane) in lanes {
            if let token = table[lane.token.name], token.id == lane.token.id {
                lanes[id]?.token = token
                lanes[id]?.resumesAt = nil
                if !lane.waiting.isEmpty { wake(id, at: now) }
            } else if lane.runningCount == 0, lane.waiting.isEmpty {
                lanes[id] = nil
            }
        }
    }

    var heldSince: [Ledger.Handle: Instant] {
        Dictionary(
            lanes.values.flatMap(\.waiting).map { ($0.entry, $0.since) }, uniquingKeysWith: min)
    }
}
