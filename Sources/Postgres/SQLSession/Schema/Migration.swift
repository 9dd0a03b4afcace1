/// What a transaction that locks or changes tables keeps in the cluster before its commit: its
/// locks, and a key that shows that it is running. All of them expire unless they are renewed.
internal import Base

final class Migration {
    /// The tables that the transaction has changed as the cluster has them, by their row prefixes.
    var originals: [Key: Table] = [:]
    /// The schemas in which unused keys are deleted after the transaction.
    var sweptSchemas: Set<Bytes> = []
    /// The stored keys that the commit deletes as ranges, including those of undone statements.
    var clearedKeys: Int64 = 0
    /// The generations of the tables whose row keys the transaction has dropped.
    var unkeyedTables: Set<Bytes> = []
    /// The tables whose old rows get their numeric defaults after the commit.
    var unfilledTables: [(schema: Bytes, generation: Bytes)] = []
    /// The written descriptions that only announce a change of a type.
    var retyped: Set<Bytes> = []
    private(set) lazy var id = cluster.transport.uniqueName()
    private(set) lazy var locks = TableLocks(on: cluster, owner: id)
    private(set) lazy var sequenceLocks = SequenceLocks(on: cluster, owner: id)
    private let cluster: Cluster
    private var heartbeats: Set<Key> = []
    /// A read at the oldest version that the commit needs. It keeps that version in the history.
    private var oldestRead: (version: UInt64, key: Key)?
    private var nextRenewal = 0
    private var isRenewalPaused = false

    init(on cluster: Cluster) { self.cluster = cluster }

    var hasLocks: Bool { !locks.isEmpty || !sequenceLocks.isEmpty }

    static func heartbeatKey(_ schema: Bytes, id: Bytes) -> Key {
        Key(Encoding.segment(name: schema) + "/.migrations/".utf8 + id)
    }

    /// Keeps other transactions from deleting the drafts of this one.
    func announce(in schema: Bytes) throws(SQLError) {
        sweptSchemas.insert(schema)
        beginRenewals()
        let key = Self.heartbeatKey(schema, id: id)
        heartbeats.insert(key)
        try cluster.write([], to: [key], seconds: Limits.sqlLeaseSeconds)
    }

    func keep(_ version: UInt64, of table: Table) {
        if version < oldestRead?.version ?? .max { oldestRead = (version, table.descriptionKey) }
    }

    /// Makes the commit fail if a row of a locked table has changed since a version.
    func watch(_ table: Table, since version: UInt64) {
        keep(version, of: table)
        locks.noteRead(of: table, at: version)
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
        try locks.renew(seconds: seconds)
        try sequenceLocks.renew(seconds: seconds)
        // The commit reports a version that has expired nevertheless.
        if let (version, key) = oldestRead {
            _ = try cluster.exchange([Read.get(key).call(at: version)])
        }
        nextRenewal = cluster.transport.milliseconds + Limits.sqlLeaseRenewalMilliseconds
        try work()
    }

    /// Stops the renewals, and deletes unused keys.
    func end() throws(SQLError) {
        if cluster.migration === self { cluster.migration = nil }
        if !heartbeats.isEmpty { try cluster.write(nil, to: heartbeats.sorted()) }
        for schema in sweptSchemas.sorted(by: { $0.lexicographicallyPrecedes($1) }) {
            try cluster.sweep(schema)
        }
    }

    func beginRenewals() {
        guard cluster.migration !== self else { return }
        cluster.migration = self
        nextRenewal = cluster.transport.milliseconds + Limits.sqlLeaseRenewalMilliseconds
    }
}
