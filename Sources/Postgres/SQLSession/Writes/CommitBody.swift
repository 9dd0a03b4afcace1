/// What a commit writes and checks, and the requests that carry it.
///
/// It goes through an open transaction. Without one it has to fit into `/v1/txn` or `/v1/commit`.
internal import Base
internal import JSONBytes

struct CommitBody {
    typealias Write = (key: Key, value: Bytes?)

    /// The most bytes of JSON for one byte of a key or value, as in `\u0001`.
    private static let escapedBytes = 6

    var clears: [Key] = []
    /// In the order of their keys, except for the deletions of a refilled range.
    var writes: [Write] = []
    var comparisons: [Comparison] = []
    /// Whether each write carries `must_be_absent` in place of a comparison. Empty until marked.
    var isNew: [Bool] = []
    /// Whether these puts take no locks, as in a step.
    var skipsLocks = false
    /// Whether a commit at a version overwrites changes of the keys that it has not read.
    var isBlind = false
    /// The version from which each prefix has to be unchanged.
    var watched: [Key: UInt64] = [:]
    /// Further keys and ranges that have to be unchanged since the read version.
    var reads: (keys: [Key], ranges: Set<KeyRange>) = ([], [])
    /// Whether it writes only a key that no transaction locks, in order to check its reads.
    var isProbe = false
    private(set) var hasHolds = false

    init() {}

    init(_ buffer: WriteBuffer) {
        writes = buffer.changes(in: .all, before: .max)
        comparisons = buffer.comparisons
        var (held, prefixes) = (Set<Key>(), Set<Key>())
        for entry in buffer.entries {
            switch entry {
            case .write, .expect, .purge, .parent, .removal, .owner: break
            case .clear(let prefix): prefixes.insert(prefix)
            case .watch(let prefix, let version):
                watched[prefix] = min(watched[prefix] ?? version, version)
            case .hold(let key, let value):
                guard buffer.change(of: key) == nil, held.insert(key).inserted else { continue }
                writes.append((key, value))
            }
        }
        if !held.isEmpty { writes.sort { $0.key < $1.key } }
        hasHolds = !held.isEmpty || comparisons.contains { $0.expectation == .present }
        for prefix in prefixes.sorted() {
            if let last = clears.last, prefix.bytes.starts(with: last.bytes) { continue }
            clears.append(prefix)
        }
        if !clears.isEmpty { writes.removeAll { $0.value == nil && buffer.isCleared($0.key) } }
    }

    /// A large commit at a version would send each new key twice more: to confirm and to read it.
    func separatingNewKeys() -> CommitBody {
        guard comparisons.count > Limits.sqlComparisonsAtOnce else { return self }
        return markingNewKeys()
    }

    /// Replaces the comparison of each new key with `must_be_absent` on its put, so that the key is
    /// sent once.
    func markingNewKeys() -> CommitBody {
        var (plan, next) = (self, 0)
        plan.isNew = [Bool](repeating: false, count: writes.count)
        plan.comparisons = comparisons.filter { comparison in
            guard case .absent = comparison.expectation else { return true }
            // Most loads write their keys in ascending order, and need no search.
            if next == writes.count || writes[next].key != comparison.key {
                next = writes.partitionPoint { $0.key < comparison.key }
            }
            guard next < writes.count, writes[next].key == comparison.key, writes[next].value != nil
            else { return true }
            plan.isNew[next] = true
            next += 1
            return false
        }
        return plan
    }

    var newKeys: [Key] { zip(writes, isNew).filter { $1 }.map(\.0.key) }

    var writtenBytes: Int { writes.reduce(0) { $0 + $1.key.bytes.count + ($1.value?.count ?? 0) } }

    var fitsComparisons: Bool {
        let bytes = comparisons.reduce(0) { sum, comparison in
            let value =
                if case .value(let value) = comparison.expectation { value.count } else { 0 }
            return sum + comparison.key.bytes.count + value
        }
        return watched.isEmpty
            && fits(comparisons.count, bytes) { call(writing: "then") }
    }

    /// Whether a commit at a version fits into one request.
    var fitsRequest: Bool {
        let bounds = reads.keys + reads.ranges.flatMap { [$0.start, $0.end ?? .least] }
        return fits(reads.keys.count, bounds.reduce(0) { $0 + $1.bytes.count }) { call(at: .max) }
    }

    func call(at version: UInt64) -> HTTPCall {
        let ranges = reads.ranges.sorted {
            ($0.start, $0.end ?? .least) < ($1.start, $1.end ?? .least)
        }
        return .post("/v1/commit") { json in
            json.member("read_version", "\(version)")
            if isBlind { json.member("check_writes", false) }
            writeOperations("ops", to: &json)
            json.objects("read_keys", reads.keys) { $1.key($0) }
            json.objects("read_ranges", ranges) { $1.range($0) }
        }
    }

    /// Builds the request only if its size is in doubt. Names and signs take less than half of it.
    private func fits(_ checks: Int, _ checkedBytes: Int, _ request: () -> HTTPCall) -> Bool {
        let bytes = writtenBytes + checkedBytes
        guard max(checks, clears.count + writes.count) <= Limits.operationsPerBatch,
            bytes <= Limits.bodyBytes
        else { return false }
        return bytes * Self.escapedBytes <= Limits.bodyBytes / 2
            || request().body?.count ?? 0 <= Limits.bodyBytes
    }

    /// A write after a `clear` is in `writes` with its value, so the ranges are deleted first.
    func writeOperations(_ name: StaticString, to json: inout JSONWriter) {
        json.objects(name, -clears.count..<writes.count) { position, json in
            guard position >= 0 else {
                json.member("op", "delete_range")
                return json.twin("prefix", "prefix_base64", clears[clears.count + position].bytes)
            }
            let (key, value) = writes[position]
            json.member("op", value == nil ? "delete" : "put")
            json.key(key)
            if let value { json.twin("value", "value_base64", value) }
            guard position < isNew.count, isNew[position] else { return }
            json.member("must_be_absent", true)
            if skipsLocks { json.member("lock", false) }
        }
    }

    func call(writing operations: StaticString) -> HTTPCall {
        .post("/v1/txn") { json in
            json.objects("compare", comparisons) { $0.write(to: &$1) }
            writeOperations(operations, to: &json)
        }
    }
}

extension SQLTransaction {
    /// Commits, or returns the position of a comparison that is false.
    ///
    /// Each attempt omits the comparisons that the locks of its open transaction imply. History if
    /// they were omitted once for all attempts: (1) that transaction expires; (2) another client
    /// changes a row; (3) a new transaction carries the commit, and overwrites the change.
    func send(_ original: CommitBody, if comparisons: [Comparison]) throws(SQLError) -> Int? {
        var plan = original
        plan.comparisons = comparisons
        func body(for carrier: ClusterTransaction) -> Bytes? {
            var short = plan
            if carrier.count > 0 { short.comparisons.removeAll(where: carrier.held.imply) }
            return short.markingNewKeys().call(writing: "ops").body
        }
        for _ in 0..<Limits.sqlLockLosses {
            guard let reply = try sendOpen(plan, prepare: body) else {
                let body = try Cluster.body(of: try sendOnce(plan.call(writing: "then")))
                return try CommitResponse(body, comparisons: comparisons.count, reads: 0).failure
            }
            guard Cluster.member("code", of: reply) != "unique_violation", reply.status == 409
            else {
                if try Cluster.body(of: reply).version != nil { return nil }
                throw .unexpectedResponse("a commit without a version")
            }
            // If all are true, the transaction has only lost a lock.
            if !comparisons.isEmpty, let failure = try askNewest(comparisons, [], of: nil).failure {
                return failure
            }
        }
        throw .conflict(on: nil)
    }

    /// Commits unless a read of the plan has changed since a version.
    ///
    /// History: (1) a row is read; (2) another client changes it; (3) the commit waits for its
    /// lock, and the cluster checks it only from then on. So written keys are named as read too.
    func send(_ plan: CommitBody, at version: UInt64) throws(SQLError) -> Reply {
        let reply = try sendOpen(plan) { carrier throws(SQLError) in
            var rest = plan
            rest.isBlind = hasBlindWrites
            let keys = Set(rest.reads.keys).sorted()
            rest.reads.keys = keys
            guard !rest.fitsRequest else { return rest.call(at: version).body }
            // A step does not add a locked key to the read set.
            rest.reads.keys = keys.filter(carrier.holds)
            try replaceRefilledClears(in: &rest)
            guard try carrier.stage(reads: keys.filter { !carrier.holds($0) }[...]),
                try carrier.stage(writesOf: rest, mirrors: locks?.mirrors)
            else { return nil }
            rest.writes = []
            return rest.call(at: version).body
        }
        if let reply { return reply }
        var plain = try readingNewKeys(of: plan)
        plain.reads.keys = Set(plain.reads.keys).subtracting(plan.writes.map(\.key)).sorted()
        guard plain.fitsRequest else {
            throw WriteBuffer.tooLarge(
                "writes more than \(Limits.operationsPerBatch) keys or "
                    + "\(Limits.bodyBytes >> 20) MiB without an open transaction")
        }
        return try sendOnce(plain.call(at: version))
    }

    /// The plan for `/v1/commit`, which does not take `must_be_absent`.
    private func readingNewKeys(of original: CommitBody) throws(SQLError) -> CommitBody {
        var plan = original
        let keys = plan.newKeys
        plan.isNew = []
        try confirm(keys.map { Comparison(key: $0, expectation: .absent) })
        plan.reads.keys += keys
        return plan
    }

    private func sendOpen(
        _ plan: CommitBody, prepare: (ClusterTransaction) throws(SQLError) -> Bytes?
    ) throws(SQLError) -> Reply? {
        guard let carrier, !plan.isProbe, let anchor = plan.writes.first?.key ?? plan.clears.first
        else { return nil }
        try locks?.regainStrictLocks()
        let reply = try carrier.commit(
            near: anchor, beside: surplusParents, mirrors: locks?.mirrors
        ) {
            () throws(SQLError) -> Bytes? in
            try locks?.requireStrictLocks()
            guard try carrier.stage(parents: unlockedParents, mirrors: locks?.mirrors) else {
                return nil
            }
            return try prepare(carrier)
        }
        if reply == nil { try locks?.requireStrictLocks() }
        if let reply, carrier === locks?.remote { locks?.noteAttempt(reply) }
        return reply
    }

    /// Sends a write that takes effect at most once.
    private func sendOnce(_ call: HTTPCall) throws(SQLError) -> Reply {
        var call = call
        call.idempotencyKey = cluster.transport.uniqueName()
        return try cluster.exchange([call])[0]
    }

    /// A range is deleted after the steps, so one with new keys is deleted key by key.
    private func replaceRefilledClears(in plan: inout CommitBody) throws(SQLError) {
        let stored = SQLTransaction(cluster: cluster, isolation: .readCommitted)
        for prefix in plan.clears where buffer.hasWrites(under: prefix) {
            plan.clears.removeAll { $0 == prefix }
            plan.reads.ranges.insert(KeyRange(prefix: prefix))
            try stored.forEach(under: prefix, of: nil, in: stored.view()) { page in
                for row in page where buffer.change(of: row.key)?.value == nil {
                    plan.writes.append((row.key, nil))
                }
            }
        }
    }
}
