/// The range reads of tokens that have a limit of work, while they wait for their turn.
///
/// The work of a read is known only afterwards, so few may run at once. History otherwise: (1) a
/// token starts 500 counts, (2) all find the bucket full, (3) they occupy the readers for minutes.
///
/// The places belong to one core, because the node's reader threads grow with the cores too. A
/// token with connections to all cores can queue more reads than there are threads, but `LongReads`
/// gives the threads to the tokens in turn, and keeps half of them for short reads.
internal import API
package import Base
internal import Commands
internal import DequeModule
package import Messages
package import TokenRules
internal import Transactions

package struct Throttle: Sendable {
    /// Range reads of one lane that are in flight. One run of a batch may exceed it.
    static let readsInFlight = 4
    /// The least time between two sweeps. A lane outlasts its last request by as much, because the
    /// cost of a read arrives after its client has left.
    private static let sweepPause = Duration.seconds(2)
    /// The number of lanes below which a sweep is not worth its time.
    private static let sweepCountMin = 1_024

    struct LaneID: Hashable, Comparable, Sendable {
        fileprivate let payer: Payer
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
        /// Has only the id, the name and the limit of work, because a JWT's rights may be large.
        private(set) var token: Token
        /// The id of the stored token. For a subject it differs from `token.id`.
        fileprivate let storedID: UInt64
        /// Whether it was in use at the last sweep, or has been since.
        fileprivate var isRecent = true
        var runningCount = 0
        var waiting: Deque<Held> = []
        /// When the debt is paid that the first waiting read has found. It then goes in any case,
        /// because the token's short requests could keep the bucket empty for good.
        var resumesAt: Instant?

        fileprivate init(_ caller: Token, storedID: UInt64) {
            (token, self.storedID) = (caller.limited(to: caller.terms.workPerSecond), storedID)
        }

        fileprivate var isIdle: Bool { runningCount == 0 && waiting.isEmpty }

        fileprivate mutating func takeLimit(of current: Token) {
            let rate = current.terms.workPerSecond
            if rate != token.terms.workPerSecond { token = token.limited(to: rate) }
        }

        fileprivate mutating func serve(_ caller: Token) {
            takeLimit(of: caller)
            isRecent = true
        }
    }

    /// Has a lane for each limited token that this core has served, until it is revoked. That of a
    /// subject stays only while it is in use.
    var lanes: [LaneID: Lane] = [:]
    /// The exchange that is being sent because its turn has come.
    var resumed: CommandExchange.Handle?
    /// The commits and range deletes across regions that have a place.
    var coordinated: [CommandExchange.Handle: LaneID] = [:]
    /// The lanes that are to be woken, with their slots in `timers`.
    private var due: [LaneID: (slot: Int, time: Instant)] = [:]
    private var timers = DeadlineHeap()
    private var laneBySlot: [LaneID] = []
    private var freeSlots: [Int] = []
    private(set) var nextDeadline = Instant.distantFuture
    private var nextSweep = (time: Instant.origin, count: Throttle.sweepCountMin)

    package init() {}

    package var laneCount: Int { lanes.count }

    /// Returns false if there is no room for another subject.
    package mutating func admit(_ token: Token) -> Bool {
        let id = LaneID(token)
        if lanes.count >= Limits.subjectsPerCore, id.payer.isSubject, lanes[id] == nil {
            return false
        }
        lanes[id, default: Lane(token, storedID: token.stored.id)].serve(token)
        return true
    }

    package func needsSweep(at now: Instant) -> Bool {
        lanes.count >= nextSweep.count && nextSweep.time <= now
    }

    /// Drops the lanes of idle subjects. Their debts stay in the meter.
    package mutating func sweep(keeping active: Set<Payer>, at now: Instant) {
        var unused: [LaneID] = []
        var place = lanes.startIndex
        while place != lanes.endIndex {
            let (id, lane) = lanes[place]
            let isInUse = !id.payer.isSubject || !lane.isIdle || active.contains(id.payer)
            if !isInUse, !lane.isRecent { unused.append(id) }
            lanes.values[place].isRecent = isInUse
            place = lanes.index(after: place)
        }
        for id in unused { lanes[id] = nil }
        let count = min(max(Self.sweepCountMin, lanes.count * 3 / 2), Limits.subjectsPerCore)
        nextSweep = (now + Self.sweepPause, count)
    }

    mutating func wake(_ id: LaneID, at time: Instant) {
        let old = due[id]
        guard time < old?.time ?? .distantFuture else { return }
        let slot = old?.slot ?? freeSlots.popLast() ?? laneBySlot.count
        if slot == laneBySlot.count {
            laneBySlot.append(id)
            timers.addSlot()
        }
        (laneBySlot[slot], due[id]) = (id, (slot, time))
        timers.set(time, of: slot)
        nextDeadline = timers.earliest
    }

    mutating func takeDue(at now: Instant) -> [LaneID] {
        guard nextDeadline <= now else { return [] }
        let slots = timers.takeDue(at: now, limit: .max)
        let woken = slots.map { laneBySlot[$0] }.sorted()
        for id in woken { due[id] = nil }
        freeSlots += slots
        nextDeadline = timers.earliest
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
        guard let own = lanes[requests], own.token.terms.workPerSecond != nil else {
            return bill
        }
        lanes[LaneID(bill), default: Lane(own.token, storedID: own.storedID)].serve(own.token)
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
            if let token = table[lane.token.name], token.id == lane.storedID {
                lanes[id]?.takeLimit(of: token)
                lanes[id]?.resumesAt = nil
                if !lane.waiting.isEmpty { wake(id, at: now) }
            } else if lane.isIdle {
                lanes[id] = nil
            }
        }
    }

    var heldSince: [Ledger.Handle: Instant] {
        Dictionary(
            lanes.values.flatMap(\.waiting).map { ($0.entry, $0.since) }, uniquingKeysWith: min)
    }
}

extension Token {
    fileprivate func limited(to workPerSecond: UInt64?) -> Token {
        var terms = TokenTerms()
        terms.workPerSecond = workPerSecond
        return Token(id: id, name: name, digest: nil, terms: terms, createdAt: createdAt)
    }
}
