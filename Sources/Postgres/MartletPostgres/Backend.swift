/// The state of one PostgreSQL backend: the objects that the C layer knows by their numbers.
internal import Base
internal import CPostgres
internal import SQLSession

final class Backend {
    /// A table, and the way to its cluster.
    typealias Attached = (table: Table, access: ClusterAccess)

    /// What the executors with one PostgreSQL snapshot share.
    final class Statement {
        let view: ReadView
        let handles = RowHandles()
        var scans: [Int64: Scan] = [:]
        var writers: [Int64: TableWriter] = [:]
        var loaders: [Int64: TableLoader] = [:]

        init(view: ReadView) { self.view = view }
    }

    final class Scan {
        let rows: RowScan
        let columns: [Int]
        var last: StoredRow?

        init(_ rows: RowScan, columns: [Int]) {
            self.rows = rows
            self.columns = columns
        }
    }

    /// A backend has one thread, and no signal handler calls Swift.
    nonisolated(unsafe) static let shared = Backend()
    /// Parsed descriptions that are kept from one transaction to the next.
    private static let cachedTablesMax = 1_000

    var lastError: SQLError?
    /// The number of entry points that have not returned.
    var runningCalls = 0
    var sequences = Sequences()
    var statements: [Int64: Statement] = [:]
    /// The foreign keys in use, by the numbers of their child and parent, and by their ids.
    var links: [[Int64]: [Bytes: TableLink]] = [:]
    private(set) var current: (access: ClusterAccess, transaction: SQLTransaction)?
    /// A transaction that has only its snapshot. The session may still choose another cluster.
    var early: (access: ClusterAccess, transaction: SQLTransaction)?
    /// The last transaction, until its migration has been ended.
    var ended: SQLTransaction?
    private let sockets = Sockets()
    private var cluster: (access: ClusterAccess, nodes: Cluster)?
    private var tables: [Int64: Attached] = [:]
    private var tableNumbers: [Fingerprint: Int64] = [:]
    private var lastNumber: Int64 = 0
    /// The cluster from which `sequences` has taken its numbers.
    private var sequenceAccess: ClusterAccess?

    func newNumber() -> Int64 {
        lastNumber += 1
        return lastNumber
    }

    func number(ofTable text: Bytes, schema: Bytes, access: ClusterAccess) throws(SQLError) -> Int64
    {
        let fingerprint = Fingerprint(of: access.urls + [0] + schema + [0] + text)
        if let number = tableNumbers[fingerprint], let known = tables[number],
            known.table.text == text, known.table.schema == schema, known.access == access
        {
            return number
        }
        let number = newNumber()
        let table = try Table(schema: schema, text: text, evaluator: evaluate)
        tables[number] = (table, access)
        tableNumbers[fingerprint] = number
        return number
    }

    func table(_ number: Int64) throws(SQLError) -> Attached { try Self.found(tables[number]) }

    /// The schema, the table and the columns whose values are part of a key, as far as known.
    func names(in key: Key) -> [Bytes] {
        for (_, (table, _)) in tables.sorted(by: { $0.key > $1.key }) {
            guard let columns = table.columns(in: key) else { continue }
            return [table.schema, table.description.name] + columns
        }
        return []
    }

    /// The transaction, which begins with its first use.
    func transaction(on access: ClusterAccess) throws(SQLError) -> SQLTransaction {
        try access.requireAttachment()
        if let current {
            guard current.access == access else {
                throw SQLError(
                    .featureNotSupported, "a transaction cannot use two Martlet clusters",
                    hint: "Attach all schemas of one cluster with the same URLs and files.")
            }
            return current.transaction
        }
        if sequenceAccess != access { sequences.forget() }
        sequenceAccess = access
        let begun = early?.access == access ? early?.transaction : nil
        let transaction = if let begun { begun } else { try separateTransaction(on: access) }
        current = (access, transaction)
        return transaction
    }

    /// A transaction for reading definitions, which does not tie the session to the cluster.
    func reader(on access: ClusterAccess) throws(SQLError) -> SQLTransaction {
        if let current, current.access == access { return current.transaction }
        return try separateTransaction(on: access)
    }

    func separateTransaction(on access: ClusterAccess) throws(SQLError) -> SQLTransaction {
        try access.requireAttachment()
        // The cluster remembers which node has answered last.
        let nodes =
            if let cluster, cluster.access == access { cluster.nodes } else {
                try Cluster(access, transport: sockets)
            }
        cluster = (access, nodes)
        let isolation: Isolation =
            switch martlet_host_isolation() {
            case 0: .readCommitted
            case 1: .repeatableRead
            default: .serializable
            }
        return SQLTransaction(
            cluster: nodes, isolation: isolation, lockTable: PostgresLocks(beside: sockets))
    }

    func statement(_ number: Int64, in transaction: SQLTransaction) -> Statement {
        let statement = statements[number] ?? Statement(view: transaction.view())
        statements[number] = statement
        return statement
    }

    func scan(_ reference: MartletRef) throws(SQLError) -> (Statement, Scan) {
        let statement = try Self.found(statements[reference.statement])
        return (statement, try Self.found(statement.scans[reference.number]))
    }

    func writer(_ reference: MartletRef) throws(SQLError) -> (Statement, TableWriter) {
        let statement = try Self.found(statements[reference.statement])
        return (statement, try Self.found(statement.writers[reference.number]))
    }

    func loader(_ reference: MartletRef) throws(SQLError) -> TableLoader {
        try Self.found(statements[reference.statement]?.loaders[reference.number])
    }

    /// Ends the transaction. Returns false if the cache of parsed descriptions was dropped too.
    func endTransaction() -> Bool {
        ended = current?.transaction
        (current, early, statements, lastError) = (nil, nil, [:], nil)
        guard tables.count > Self.cachedTablesMax else { return true }
        (tables, tableNumbers, links) = ([:], [:], [:])
        return false
    }

    private static func found<Object>(_ object: Object?) throws(SQLError) -> Object {
        guard let object else {
            throw SQLError(.internalError, "an object was used after the end of its statement")
        }
        return object
    }
}

/// Runs an entry point, and keeps its error for `martlet_last_error`.
func succeeds(_ body: (Backend) throws(SQLError) -> Void) -> Bool {
    Backend.shared.runningCalls += 1
    defer { Backend.shared.runningCalls -= 1 }
    do {
        try body(.shared)
        return true
    } catch {
        Backend.shared.lastError = error
        return false
    }
}

extension Stamp {
    init(current command: UInt32) {
        self.init(command: command, subtransaction: martlet_host_subtransaction())
    }
}
