/// What a transaction that changes a schema keeps in the cluster before its commit: leases on
/// tables, and a key that shows that it is still running. Both expire unless they are renewed.
///
/// A lease replaces the guards of a table, so the commits of other servers wait. It only spares the
/// migration a conflict. Correctness rests on the watch of the rows, which the commit checks.
internal import Base

final class Migration {
    /// The tables that the transaction has changed as the cluster has them, by their row prefixes.
    var originals: [Key: Table] = [:]
    /// The schemas in which unused keys are deleted after the transaction.
    var sweptSchemas: Set<Bytes> = []
    /// The stored keys that the commit deletes as ranges, including those of undone statements.
    var clearedKeys: Int64 = 0
    private(set) lazy var id = cluster.transport.uniqueName()
    /// The leased tables, by the keys of their descriptions.
    private(set) var leases: [Key: Table] = [:]
    private let cluster: Cluster
    private var heartbeats: Set<Key> = []
    /// A read at the oldest version that the commit needs. It keeps that version in the history.
    private var oldestRead: HTTPCall?
    private var nextRenewal = 0
    private var isRenewalPaused = false

    private var leaseValue: Bytes { Table.leaseMark + id }

    init(on cluster: Cluster) { self.cluster = cluster }

    static func heartbeatKey(_ schema: Bytes, id: Bytes) -> Key {
        Key(Encoding.segment(name: schema) + "/.migrations/".utf8 + id)
    }

    /// Waits until the table is free, and makes the commits of other transactions wait.
    func lease(_ table: Table) throws(SQLError) {
        guard leases[table.descriptionKey] == nil else { return }
        while try !takeGuards(of: table, seconds: Limits.sqlLeaseSeconds) {
            try cluster.waitForLease(on: table, at: table.guardKey(0))
        }
        leases[table.descriptionKey] = table
        begin(in: table.schema)
    }

    /// Keeps other transactions from deleting the drafts of this one.
    func announce(in schema: Bytes) throws(SQLError) {
        begin(in: schema)
        let key = Self.heartbeatKey(schema, id: id)
        heartbeats.insert(key)
        try cluster.write([], to: [key], seconds: Limits.sqlLeaseSeconds)
    }

    func keep(_ version: UInt64, of table: Table) {
        oldestRead = oldestRead ?? Read.get(table.descriptionKey).call(at: version)
    }

    /// A backend has one thread, so each request of the session calls this.
    func renewIfDue() throws(SQLError) {
        guard !isRenewalPaused, cluster.transport.milliseconds >= nextRenewal else { return }
        try renew(seconds: Limits.sqlLeaseSeconds) {}
    }

    /// Renews everything, and then not again until `work` ends.
    func renew(seconds: Int, before work: () throws(SQLError) -> Void) throws(SQLError) {
        isRenewalPaused = true
        defer { isRenewalPaused = false }
        if !heartbeats.isEmpty { try cluster.write([], to: heartbeats.sorted(), seconds: seconds) }
        for (key, table) in leases.sorted(by: { $0.key < $1.key }) {
            if try !takeGuards(of: table, seconds: seconds) { leases[key] = nil }
        }
        // The commit reports a version that has expired nevertheless.
        if let oldestRead { _ = try cluster.exchange([oldestRead]) }
        nextRenewal = cluster.transport.milliseconds + Limits.sqlLeaseRenewalMilliseconds
        try work()
    }

    /// Gives back the guards that no commit has replaced, and deletes unused keys.
    func end() throws(SQLError) {
        if cluster.migration === self { cluster.migration = nil }
        for (_, table) in leases.sorted(by: { $0.key < $1.key }) {
            let isOwn = Comparison(key: table.guardKey(0), expectation: .value(leaseValue))
            try cluster.write(table.guardValue, to: table.guardKeys, if: [isOwn])
        }
        if !heartbeats.isEmpty { try cluster.write(nil, to: heartbeats.sorted()) }
        for schema in sweptSchemas.sorted(by: { $0.lexicographicallyPrecedes($1) }) {
            try cluster.sweep(schema)
        }
    }

    private func begin(in schema: Bytes) {
        sweptSchemas.insert(schema)
        guard cluster.migration !== self else { return }
        cluster.migration = self
        nextRenewal = cluster.transport.milliseconds + Limits.sqlLeaseRenewalMilliseconds
    }

    /// Returns false if another migration has the lease, or has changed the table.
    private func takeGuards(of table: Table, seconds: Int) throws(SQLError) -> Bool {
        let key = table.guardKey(0)
        while true {
            let found = try cluster.newest([key, table.descriptionKey])
            guard found[1]?.value == table.text,
                found[0]?.isLease != true || found[0]?.value == leaseValue
            else { return false }
            let unchanged = [table.comparison, Comparison(key, isStill: found[0])]
            if try cluster.write(leaseValue, to: table.guardKeys, seconds: seconds, if: unchanged) {
                return true
            }
        }
    }
}

extension Table {
    /// A leased guard has this, followed by the id of the migration.
    fileprivate static let leaseMark = Bytes("leased by ".utf8)
}

extension StoredRow {
    var isLease: Bool { value.starts(with: Table.leaseMark) }
}

extension Cluster {
    /// Returns a guard when no migration has it, or throws if the table has changed by then.
    @discardableResult
    func waitForLease(on table: Table, at key: Key) throws(SQLError) -> StoredRow? {
        let start = transport.milliseconds
        while true {
            let found = try newest([key, table.descriptionKey])
            guard found[1]?.value == table.text else { throw .stale(table) }
            guard found[0]?.isLease == true else { return found[0] }
            let limit = transport.lockTimeoutMilliseconds
            // Two migrations could wait for each other.
            let isAwaited = migration?.leases.isEmpty == false
            guard !isAwaited, limit == 0 || transport.milliseconds - start < limit else {
                throw SQLError(
                    isAwaited ? .serializationFailure : .lockNotAvailable,
                    "another transaction is migrating table \(quoted(table.description.name))",
                    hint: "Repeat the transaction when that migration has ended.")
            }
            transport.pause(milliseconds: Limits.sqlLeasePollMilliseconds)
        }
    }

    /// Waits until commits can compare a guard. Restores one that has expired or was deleted.
    func restoreGuard(_ key: Key, of table: Table) throws(SQLError) {
        let found = try waitForLease(on: table, at: key)
        guard found?.value != table.guardValue else { return }
        let unchanged = [table.comparison, Comparison(key, isStill: found)]
        try write(table.guardValue, to: table.guardKeys, if: unchanged)
    }
}
