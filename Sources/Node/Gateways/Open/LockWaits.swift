/// The requests of one gateway that wait for the locks of open transactions, and their bytes.
///
/// A body and its operations stay in memory until the response. History without a limit: (1) large
/// puts wait for a key, and use up the memory for requests, (2) the node reads no further body, (3)
/// the holder cannot send its put, and expires.
///
/// An ordinary write comes here when a leader has returned it. It gets a ticket, with which it may
/// wait, and by which the next leader knows its place. A large step comes here before it is sent,
/// and without room it goes on only if its keys are free.
internal import API
internal import Base
internal import Commands
internal import Messages
internal import Transactions

struct LockWaits: Sendable {
    enum Waiter: Hashable, Sendable {
        case client(ExchangeID)
        /// A call from another gateway to a coordinator of this one.
        case call(RequestName)
    }

    private struct Entry: Sendable {
        var byteCount = 0
        var caller = Headroom.Caller.withoutToken
        var ticket: OpenID?
        /// Whether its wait was shortened for lack of room.
        var isHurried = false
    }

    /// The memory for small or for large requests.
    private struct Room: Sendable {
        private var share: CoreShare
        private var holdings: Holdings

        init(_ share: CoreShare) {
            (self.share, holdings) = (share, Holdings(beyond: share.minimum))
        }

        /// One request always finds room.
        mutating func take(_ entry: Entry) -> Bool {
            let fits = share.used == 0 || share.hasRoom(for: entry.byteCount)
            guard holdings.take(entry.byteCount, for: entry.caller, fits: fits) else {
                return false
            }
            share.used += entry.byteCount
            return true
        }

        mutating func release(_ entry: Entry) {
            share.used -= entry.byteCount
            holdings.release(entry.byteCount, of: entry.caller)
        }
    }

    /// Bytes up to which a request is small. Large ones leave room for small ones.
    private static let smallBytes = 4 << 10
    /// The wait of a step without room. With none at all, a batch would skip its locked keys.
    private static let briefWait = Duration.milliseconds(1)

    static let noRoom = Refusal.overloaded(resource: .lockWaits)

    private var entries: [Waiter: Entry] = [:]
    private var small: Room
    private var large: Room
    /// When all waits end, because the node stops.
    var deadline = Instant.distantFuture
    private(set) var isClosed = false

    init(_ budgets: NodeBudgets, bytesMax: Int) {
        small = Room(budgets.share(of: .smallLockWaitBytes, total: bytesMax / 4))
        large = Room(budgets.share(of: .largeLockWaitBytes, total: bytesMax / 4 * 3))
    }

    // Hot path: every response.
    var isIdle: Bool { entries.isEmpty && !isClosed }

    var count: Int { entries.count }

    /// Returns false if the request may not wait.
    mutating func admit(_ waiter: Waiter, of caller: Headroom.Caller, byteCount: Int) -> Bool {
        guard !isClosed else { return false }
        guard entries[waiter] == nil else { return true }
        let entry = Entry(byteCount: byteCount, caller: caller)
        guard byteCount <= Self.smallBytes ? small.take(entry) : large.take(entry) else {
            return false
        }
        entries[waiter] = entry
        return true
    }

    /// Shortens the wait of a call for which there is no room.
    mutating func limit(_ call: inout OpenCall, of waiter: Waiter, byteCount: Int) {
        guard call.wait > Self.briefWait, byteCount > Self.smallBytes || isClosed,
            !admit(waiter, of: call.id.caller, byteCount: byteCount)
        else { return }
        (call.wait, entries[waiter]) = (Self.briefWait, Entry(isHurried: true))
    }

    subscript(ticketOf client: ExchangeID) -> OpenID? {
        get { entries[.client(client)]?.ticket }
        set { entries[.client(client)]?.ticket = newValue }
    }

    /// Removes a request, and returns the outcome that its sender gets.
    mutating func leave(_ waiter: Waiter, with outcome: Outcome) -> Outcome {
        guard let entry = entries.removeValue(forKey: waiter) else { return outcome }
        if entry.byteCount <= Self.smallBytes { small.release(entry) } else { large.release(entry) }
        return entry.isHurried && outcome.report?.status == .lockTimeout
            ? .open(OpenReport(Self.noRoom)) : outcome
    }

    mutating func close() { (isClosed, deadline) = (true, .distantFuture) }
}
