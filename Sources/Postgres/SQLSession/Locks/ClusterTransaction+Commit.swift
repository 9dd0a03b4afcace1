/// The commit through an open transaction. It passes its own locks, waits for those of others, and
/// sends ahead in steps what one request cannot take.
internal import Base

extension ClusterTransaction {
    /// - Parameter prepare: sends the steps, and returns the body; nil if the transaction is gone.
    /// - Returns: the last response, or nil if the cluster has no open transactions.
    func commit(
        near anchor: Key, mirrors: MirrorLocks?, prepare: () throws(SQLError) -> Bytes?
    ) throws(SQLError) -> Reply? {
        defer { rollBack() }
        for _ in 0..<Limits.sqlLockLosses {
            if id == nil, try begin(near: anchor) == nil { return nil }
            let isFresh = count == 0
            guard let body = try prepare(), let id else { continue }
            let reply = try finish(id, with: body, mirrors: mirrors)
            if reply.status == 200 || Cluster.member("code", of: reply) == "txn_conflict" {
                reset()
                return reply
            }
            if reply.isDenied, isFresh { return reply }
            guard try hasEnded(by: reply) else { return reply }
        }
        throw SQLError(
            .serializationFailure, "the transaction or its snapshot has expired in Martlet",
            hint: "Repeat the transaction, or raise the cluster's history_seconds.")
    }

    /// Adds keys without a lock to the read set. Returns false if the transaction is gone.
    func stage(reads keys: ArraySlice<Key>) throws(SQLError) -> Bool {
        var (rest, size) = (keys, Limits.sqlKeysPerStep)
        while !rest.isEmpty {
            let part = rest.prefix(size)
            let reply = try cluster.exchange([step { $0.operations("get", on: part) }])[0]
            if try hasEnded(by: reply) { return false }
            if size > 1, Cluster.member("code", of: reply) == "answer_too_large" {
                size /= 2
                continue
            }
            _ = try Self.results(in: reply, count: part.count)
            rest = rest.dropFirst(size)
        }
        return true
    }

    /// Each key has one final value, so a repeated or delayed step does no harm.
    /// - Returns: false if the transaction is gone.
    func stage(writes: [CommitBody.Write], mirrors: MirrorLocks?) throws(SQLError) -> Bool {
        guard !writes.isEmpty else { return true }
        var (rest, waits) = (writes[...], Waits(cluster: cluster, mirrors: mirrors))
        // Writes take every lock that is left, so some are set aside until the end.
        let spare = writes.prefix(Limits.sqlSpareLocks).map { $0.key.companion("w") }
        guard try send({ $0.locks(spare) }) else { return false }
        while !rest.isEmpty, id != nil {
            var (part, bytes) = (CommitBody(), 0)
            for write in rest.prefix(Limits.sqlKeysPerStep) where bytes < Limits.sqlBytesPerBatch {
                part.writes.append(write)
                bytes += write.key.bytes.count + (write.value?.count ?? 0)
            }
            let reply = try cluster.exchange([step { part.writeOperations("ops", to: &$0) }])[0]
            if try hasEnded(by: reply) { return false }
            let results = try Self.results(in: reply, count: part.writes.count)
            if let busy = results.firstIndex(where: { $0 == nil }) {
                try queue(for: part.writes[busy].key, waits.wait(for: part.writes[busy].key))
            } else {
                rest = rest.dropFirst(results.count)
            }
        }
        guard id != nil else { return false }
        return try send { $0.operations("unlock", on: spare) }
    }

    /// Sends a step that may exceed the limit of locks. Returns false if the transaction is gone.
    private func send(_ members: (inout JSONWriter) -> Void) throws(SQLError) -> Bool {
        let reply = try cluster.exchange([step(members)])[0]
        if try hasEnded(by: reply) { return false }
        if !reply.exceedsLimit { _ = try Cluster.body(of: reply) }
        return true
    }

    /// A step waits for each lock, because a commit that is cancelled has an unknown outcome.
    ///
    /// History: (1) a copy of the commit is delayed; (2) the next one meets a lock; (3) the wait is
    /// cancelled; (4) the first copy commits. So after a lost copy, a failure is no outcome.
    private func finish(_ id: String, with body: Bytes, mirrors: MirrorLocks?) throws(SQLError)
        -> Reply
    {
        let uncertainWrites = cluster.uncertainWrites
        var waits = Waits(cluster: cluster, mirrors: mirrors)
        let target = Bytes("/v1/txns/\(id)/commit?wait_seconds=0".utf8)
        let call = HTTPCall(target: target, body: body, isOpenCommit: true).forCoordinator
        do throws(SQLError) {
            while true {
                let reply = try cluster.exchange([call])[0]
                guard reply.status == 409, Cluster.member("code", of: reply) == "lock_timeout"
                else {
                    if reply.isDenied, cluster.uncertainWrites != uncertainWrites {
                        _ = try Cluster.body(of: reply)
                    }
                    return reply
                }
                guard let key = JSON(reply.body).object?.bytes("key", "key_base64") else {
                    throw .unexpectedResponse("a lock without a key")
                }
                guard try queue(for: Key(key), waits.wait(for: Key(key))) else {
                    throw .conflict(on: Key(key))
                }
            }
        } catch  where cluster.uncertainWrites != uncertainWrites {
            abandon()
            throw .unknownOutcome(error.detail ?? error.message)
        }
    }

    /// Lets `lock_timeout` count for each key by itself.
    private struct Waits {
        let cluster: Cluster
        let mirrors: MirrorLocks?
        var last: (key: Key, wait: LockWait)?

        mutating func wait(for key: Key) -> LockWait {
            if let last, last.key == key { return last.wait }
            let wait = LockWait(for: LockName(key: key), on: cluster, mirrors: mirrors)
            last = (key, wait)
            return wait
        }
    }
}
