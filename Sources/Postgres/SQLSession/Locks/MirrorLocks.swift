/// The copies of row locks in PostgreSQL's own lock table, and the wait for a lock.
///
/// They let PostgreSQL see the waits between the sessions of one server, for its deadlock detector
/// and for `pg_blocking_pids`. They also order these sessions when the cluster has no locks.
internal import Base

/// The lock table of PostgreSQL. It releases all locks at the end of the transaction.
package protocol MirrorTable: AnyObject {
    /// The number of locks that one transaction may keep.
    var capacity: Int { get }
    var subtransaction: UInt32 { get }
    /// Waits for a time, or with nil without a limit. The response to a waiting request ends that.
    func take(_ name: LockName, milliseconds: Int?) throws(SQLError) -> Bool
    func release(_ name: LockName)
    /// Whether another session has a conflicting mode, and does not only wait for that.
    func hasHolder(against name: LockName) -> Bool
}

final class MirrorLocks {
    let table: any MirrorTable
    private var held: Set<LockName> = []
    /// The locks in their order, each with the number of those so far that no clause has asked for.
    private var log: [(name: LockName, implicitCount: Int)] = []

    init(_ table: any MirrorTable) { self.table = table }

    var count: Int { log.count }

    func holds(_ name: LockName) -> Bool {
        LockStrength.allCases.contains {
            $0 >= name.strength && held.contains(LockName(key: name.key, strength: $0))
        }
    }

    /// Returns false if the lock is busy. Beyond the budget it is released again at once.
    func take(_ name: LockName, isExplicit: Bool, milliseconds: Int?) throws(SQLError) -> Bool {
        guard !holds(name) else { return true }
        let isFree = try table.take(name, milliseconds: 0)
        if !isFree {
            guard milliseconds != 0, try table.take(name, milliseconds: milliseconds) else {
                return false
            }
        }
        let implicit = log.last?.implicitCount ?? 0
        if count < table.capacity, isExplicit || !isFree || implicit < Limits.sqlMirroredWrites {
            held.insert(name)
            log.append((name, implicit + (isExplicit ? 0 : 1)))
        } else {
            table.release(name)
        }
        return true
    }

    /// Waits while another session of this server has the lock, and does not keep it.
    func waitForHolder(of name: LockName, milliseconds: Int?) throws(SQLError) {
        if !holds(name), try table.take(name, milliseconds: milliseconds) { table.release(name) }
    }

    func keep(first count: Int) {
        while log.count > count, let last = log.popLast() {
            if held.remove(last.name) != nil { table.release(last.name) }
        }
    }

    func release(_ keys: Set<Key>, afterFirst count: Int) {
        for (name, _) in log.dropFirst(count) where keys.contains(name.key) {
            if held.remove(name) != nil { table.release(name) }
        }
    }

    /// Releases all. The log stays, because savepoints count its entries.
    func giveUp() { for name in exchange(&held, with: []) { table.release(name) } }
}

/// The wait for one lock, which may take several requests.
final class LockWait {
    private let cluster: Cluster
    let name: LockName
    private let mirrors: MirrorLocks?
    private lazy var start = transport.milliseconds

    init(for name: LockName, on cluster: Cluster, mirrors: MirrorLocks?) {
        (self.name, self.cluster, self.mirrors) = (name, cluster, mirrors)
    }

    private var transport: any Transport { cluster.transport }

    /// The time until `lock_timeout`, counted from the first call; nil if there is none.
    func remainingMilliseconds() throws(SQLError) -> Int? {
        guard transport.lockTimeoutMilliseconds > 0 else { return nil }
        let left = start + transport.lockTimeoutMilliseconds - transport.milliseconds
        guard left > 0 else {
            throw SQLError(.lockNotAvailable, "canceling statement due to lock timeout")
        }
        return left
    }

    /// Throws when the time is over. Waits in PostgreSQL if the holder is on this server.
    func proceed(within limit: Int? = nil) throws(SQLError) {
        let limits = [try remainingMilliseconds(), limit].compactMap { $0 }
        try mirrors?.waitForHolder(of: name, milliseconds: limits.min())
    }

    /// The cluster cannot see who waits for the mirror of a lost lock, and would miss a deadlock.
    func proceedAfterLoss() throws(SQLError) {
        let isLong = transport.milliseconds - start >= Limits.sqlLostMirrorMilliseconds
        if isLong { mirrors?.giveUp() }
        try proceed(within: isLong ? nil : 0)
    }
}
