/// The requests of one gateway that wait for the locks of open transactions, and their bytes.
///
/// A body stays in memory until its response. History without a limit: (1) large puts wait for a
/// key, and use up the memory for requests, (2) the node reads no further body, (3) the holder
/// cannot send its put, and expires.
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
        var ticket: OpenID?
        /// Whether its wait was shortened for lack of room.
        var isHurried = false
    }

    /// Bytes up to which a request is small. Large ones leave room for small ones.
    private static let smallBytes = 4 << 10
    /// The wait of a step without room. With none at all, a batch would skip its locked keys.
    private static let briefWait = Duration.milliseconds(1)

    static let noRoom = Refusal.overloaded(resource: .lockWaits)

    private var entries: [Waiter: Entry] = [:]
    private var small: CoreShare
    private var large: CoreShare
    /// When all waits end, because the node stops.
    var deadline = Instant.distantFuture
    private(set) var isClosed = false

    init(_ budgets: NodeBudgets, bytesMax: Int) {
        small = budgets.share(of: .smallLockWaitBytes, total: bytesMax / 4)
        large = budgets.share(of: .largeLockWaitBytes, total: bytesMax / 4 * 3)
    }

    // Hot path: every response.
    var isIdle: Bool { entries.isEmpty && !isClosed }

    /// Returns false if the request may not wait. One large request always may.
    mutating func admit(_ waiter: Waiter, byteCount: Int) -> Bool {
        guard !isClosed else { return false }
        guard entries[waiter] == nil else { return true }
        if byteCount <= Self.smallBytes {
            guard small.hasRoom(for: byteCount) else { return false }
            small.used += byteCount
        } else {
            guard large.used == 0 || large.hasRoom(for: byteCount) else { return false }
            large.used += byteCount
        }
        entries[waiter] = Entry(byteCount: byteCount)
        return true
    }

    /// Shortens the wait of a call for which there is no room.
    mutating func limit(_ call: inout OpenCall, of waiter: Waiter, byteCount: Int) {
        guard call.wait > Self.briefWait, byteCount > Self.smallBytes || isClosed,
            !admit(waiter, byteCount: byteCount)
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
        if entry.byteCount <= Self.smallBytes {
            small.used -= entry.byteCount
        } else {
            large.used -= entry.byteCount
        }
        return entry.isHurried && outcome.report?.status == .lockTimeout
            ? .open(OpenReport(Self.noRoom)) : outcome
    }

    mutating func close() { (isClosed, deadline) = (true, .distantFuture) }
}
