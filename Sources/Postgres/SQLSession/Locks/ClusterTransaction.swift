/// The open transaction that holds the locks of a SQL transaction in the cluster.
///
/// It begins with its first lock. If the cluster ends it, the next request begins another one
/// without the earlier locks. That is safe, because the commit checks all that it depends on.
internal import Base

final class ClusterTransaction {
    enum Grant: Equatable {
        case busy
        /// The key is locked, and has this newest value.
        case locked(StoredRow?)
    }

    let cluster: Cluster
    private(set) var id: String?
    /// Grows with each lock, so that later locks can be told from earlier ones.
    private(set) var lastNumber = 0
    /// The versions of the rows that are locked and have no shared holders.
    var rowVersions: [Key: UInt64] = [:]
    /// A key is noted before it is requested, because a cancelled request may still have got it.
    private var log: [(key: Key, number: Int)] = []
    private var held: Set<Key> = []
    private var isOwned = false
    private var losses = 0
    private var hasLostLocks = false

    init(on cluster: Cluster) { self.cluster = cluster }

    var count: Int { held.count }
    var isAvailable: Bool { losses < Limits.sqlLockLosses && cluster.mayHaveOpenTransactions }

    func holds(_ key: Key) -> Bool { held.contains(key) }

    /// Locks those keys that are free, and then runs further reads in the same round trip.
    /// - Returns: nil if the cluster gives this transaction no such locks.
    func tryToLock(
        _ keys: [Key], then reads: [HTTPCall] = []
    ) throws(SQLError) -> (grants: [Grant], replies: [Reply])? {
        while isAvailable {
            let replies: [Reply]
            if id == nil {
                guard let first = try begin(near: keys[0], locking: keys, then: reads) else {
                    return nil
                }
                replies = first
                note(keys)
            } else {
                let new = note(keys)
                replies = try cluster.exchange([step { $0.locks(keys) }] + reads)
                if try hasEnded(by: replies[0]) { continue }
                guard !replies[0].exceedsLimit else {
                    forget(new)
                    return nil
                }
            }
            let grants = try Self.results(in: replies[0], count: keys.count).map {
                result throws(SQLError) -> Grant in
                if let result { .locked(try StoredRow(result: result)) } else { .busy }
            }
            forget(zip(keys, grants).filter { $1 == .busy }.map(\.0))
            return (grants, Array(replies.dropFirst()))
        }
        return nil
    }

    /// Waits in the queue of a key with one request. That may fail, so the caller tries again.
    /// - Returns: false if the transaction has no room for the lock.
    @discardableResult
    func queue(for key: Key, _ wait: LockWait) throws(SQLError) -> Bool {
        guard let id else { return true }
        _ = try wait.remainingMilliseconds()
        note([key])
        let call = step(seconds: Limits.sqlLockWaitSeconds) { $0.locks([key]) }
        let probe = HTTPCall.get("/v1/txns/\(id)").forCoordinator
        let reply = try cluster.wait(for: call, probing: probe) {
            [hasLostLocks] () throws(SQLError) in
            if hasLostLocks { try wait.proceedAfterLoss() } else { try wait.proceed() }
        }
        guard let reply, try !hasEnded(by: reply) else { return true }
        return !reply.exceedsLimit
    }

    func lock(_ key: Key, _ wait: LockWait) throws(SQLError) {
        while try tryToLock([key])?.grants == [.busy] { try queue(for: key, wait) }
    }

    func unlock(_ keys: [Key]) throws(SQLError) {
        let own = keys.filter(holds)
        for start in stride(from: 0, to: own.count, by: Limits.sqlKeysPerStep) {
            let part = Array(own[start...].prefix(Limits.sqlKeysPerStep))
            let reply = try cluster.exchange([step { $0.operations("unlock", on: part) }])[0]
            if try hasEnded(by: reply) { return }
            _ = try Cluster.body(of: reply)
            forget(part)
        }
    }

    func unlock(after number: Int, except kept: Key? = nil) throws(SQLError) {
        try unlock(log.reversed().prefix { $0.number > number }.map(\.key).filter { $0 != kept })
    }

    /// Releases all locks. Without a response, the end of the connection or of the idle time does.
    func rollBack() {
        guard let id else { return }
        let reply = cluster.attempt(HTTPCall.post("/v1/txns/\(id)/rollback") { _ in })
        if reply?.status == 200 { reset() } else { abandon() }
    }

    func abandon() {
        if id != nil, isOwned { cluster.transport.closeOwner() }
        reset()
    }

    func reset() {
        if !held.isEmpty { hasLostLocks = true }
        (id, log, held, rowVersions) = (nil, [], [], [:])
    }

    // MARK: Requests

    /// A transaction without keys serves only a commit. It does not depend on a connection, so it
    /// also works behind a proxy that closes them.
    func begin(
        near anchor: Key, locking keys: [Key] = [], then reads: [HTTPCall] = []
    ) throws(SQLError) -> [Reply]? {
        guard cluster.mayHaveOpenTransactions else { return nil }
        isOwned = !keys.isEmpty
        var call = HTTPCall.post("/v1/txns?wait_seconds=0") { json in
            json.key(anchor)
            json.member("ends_with_connection", isOwned)
            json.member("ttl_seconds", isOwned ? Limits.sqlLockSeconds : Limits.sqlLeaseSeconds)
            if isOwned { json.locks(keys) }
        }
        call.isBegin = true
        let replies = try cluster.exchange([call] + reads, on: isOwned ? .owner : .pooled)
        if replies[0].status == 404 || Cluster.isOutdated(replies[0]) {
            cluster.noteLackOfOpenTransactions()
            return nil
        }
        guard !replies[0].exceedsLimit else { return nil }
        guard let name = try Cluster.body(of: replies[0])["txn_id"]?.string else {
            throw .unexpectedResponse("a transaction without an id")
        }
        id = String(decoding: PercentCoding.encode(name), as: UTF8.self)
        return replies
    }

    func step(seconds: Int = 0, _ members: (inout JSONWriter) -> Void) -> HTTPCall {
        .post("/v1/batch?txn=\(id ?? "")&wait_seconds=\(seconds)", members).forCoordinator
    }

    /// Whether the open transaction is gone. Throws if the SQL transaction has to fail with it.
    func hasEnded(by reply: Reply) throws(SQLError) -> Bool {
        guard reply.status != 200 else { return false }
        switch Cluster.member("code", of: reply) {
        case "txn_deadlock":
            reset()
            throw SQLError(
                .deadlockDetected, "deadlock detected",
                detail: "Transactions have waited for each other's rows in Martlet.",
                hint: "Repeat the transaction. Lock rows in the same order everywhere.")
        case "txn_ended":
            throw SQLError(
                .serializationFailure, "an operator has rolled the transaction back in Martlet",
                hint: "Repeat the transaction.")
        case "txn_expired", "txn_conflict": reset()
        // A new token cannot continue the transaction of the old one.
        case _ where reply.isDenied: abandon()
        default: return false
        }
        losses += 1
        return true
    }

    /// The results of a step, with nil for each key that another transaction has.
    static func results(in reply: Reply, count: Int) throws(SQLError) -> [JSONMembers?] {
        let results = try Cluster.body(of: reply)["results"]?.array?.compactMap(\.object) ?? []
        guard results.count == count else { throw .unexpectedResponse("an incomplete step") }
        return try results.map { result throws(SQLError) in
            guard let error = result["error"] else { return result }
            guard error.object?["code"]?.string == Bytes("lock_timeout".utf8) else {
                throw .unexpectedResponse("a failed operation in a step")
            }
            return nil
        }
    }

    /// Returns the keys that are new.
    @discardableResult
    private func note(_ keys: [Key]) -> [Key] {
        let new = keys.filter { held.insert($0).inserted }
        lastNumber += 1
        log += new.map { ($0, lastNumber) }
        return new
    }

    private func forget(_ keys: [Key]) {
        var missing = keys.count { held.remove($0) != nil }
        for key in keys { rowVersions[key] = nil }
        // They are nearly always the last ones.
        var start = log.count
        while missing > 0 {
            start -= 1
            if !held.contains(log[start].key) { missing -= 1 }
        }
        log.replaceSubrange(start..., with: log[start...].filter { held.contains($0.key) })
    }
}

extension JSONWriter {
    mutating func operations(_ name: String, on keys: some Sequence<Key>) {
        objects("ops", keys) { key, json in
            json.member("op", name)
            json.key(key)
        }
    }

    mutating func locks(_ keys: [Key]) {
        objects("ops", keys) { key, json in
            Read.get(key).write(to: &json)
            json.member("lock", true)
        }
    }
}
