/// The nodes of a cluster as one service: a request is repeated on any node until it has an answer.
///
/// A write has an `Idempotency-Key`, so it takes effect once. After a copy of it may have arrived,
/// a refusal by another node says nothing, and only its recorded outcome ends the uncertainty.
package import Base
internal import JSONBytes

/// Sockets, time and randomness, which the host supplies.
package protocol Transport: AnyObject {
    /// A monotonic time.
    var milliseconds: Int { get }
    /// How long a request is repeated.
    var timeoutMilliseconds: Int { get }
    /// How long a statement waits for a lock or a migration; 0 for no limit.
    var lockTimeoutMilliseconds: Int { get }
    /// Whether the statement has been cancelled.
    var isInterrupted: Bool { get }
    /// Sends requests on one connection, and waits for their replies until a deadline.
    func exchange(
        _ requests: Bytes, count: Int, with node: NodeAddress, on line: Line, until deadline: Int
    ) throws(TransportFailure) -> [Reply]
    /// Closes the connection of `Line.owner`, which ends its open transaction.
    func closeOwner()
    /// The beginning of a file.
    func read(file: Bytes, limit: Int) throws(TransportFailure) -> Bytes
    func pause(milliseconds: Int)
    /// A pause that the server shows as a wait for the lock of a table.
    func pauseForLease(milliseconds: Int)
    /// Tells all sessions of this server that the guards of a table may have a new version.
    func announceLease()
    /// Letters and digits that no session has used before. Later names mostly sort after earlier.
    func uniqueName() -> Bytes
}

/// The connection that a request takes.
package enum Line {
    case pooled
    /// The one with which the open transaction ends. Steps take others, because a cancellation
    /// closes their connection.
    case owner
    /// A pooled one that waits for a lock, beyond the deadline, while the function returns true.
    case waiting(() -> Bool)

    package var isOwner: Bool { if case .owner = self { true } else { false } }
}

package struct TransportFailure: Error {
    package var reason: String
    /// Whether the node may have received a call.
    package var wasSent: Bool
    /// Whether only an administrator can end it, like a certificate that is not trusted.
    package var isLasting: Bool

    package init(_ reason: String, wasSent: Bool, isLasting: Bool = false) {
        self.isLasting = isLasting
        self.reason = reason
        self.wasSent = wasSent
    }
}

package final class Cluster {
    let transport: any Transport
    private let nodes: [NodeAddress]
    private let token: SessionToken?
    private var current = 0
    /// The newest version of a write that this session has read.
    var seenVersion: UInt64 = 0
    var descriptions = KnownDescriptions()
    /// Estimated rows by the prefixes of their tables, each with the time at which it expires.
    var sizes: [Key: (rows: Int64, expiry: Int)] = [:]
    /// The migration of the session, while it has something to renew.
    weak var migration: Migration?
    /// The tables that the session's transaction writes, and the last known version of the guards
    /// of each description. Equal descriptions in two schemas only cost a further request.
    weak var writtenTables: WrittenTables?
    var guardVersions: [Fingerprint: UInt64] = [:]
    /// The tables whose guards have recently cost a request of their own, with the newest last.
    var expectedTables: [Table] = []
    /// Whether an open transaction has outlasted its first request since the last one was lost.
    var keepsTransactions = false
    /// The number of writes so far of which a copy has had no outcome.
    private(set) var uncertainWrites = 0

    package init(_ access: ClusterAccess, transport: any Transport) throws(SQLError) {
        nodes = try NodeAddress.list(access)
        self.transport = transport
        token = try access.tokenFile.map { file throws(SQLError) in
            try SessionToken(file: file, transport: transport)
        }
    }

    /// The body of a successful response.
    func send(_ call: HTTPCall) throws(SQLError) -> JSONMembers {
        try Self.body(of: try exchange([call])[0])
    }

    /// Returns one reply for each call. Only that of an optional call may ask for a repetition.
    package func exchange(_ calls: [HTTPCall], on line: Line = .pooled) throws(SQLError) -> [Reply]
    {
        // A wait for a table lock would end the open transaction for which a step was built.
        if let arrivals = writtenTables?.takeArrivals(), !calls.contains(where: \.isStep) {
            try writtenTables?.admit(arrivals)
        }
        try migration?.renewIfDue()
        let replies = try repeatUntilAnswered(calls, on: line)
        // An uncertain write never ends with a denial, so these calls may take any new secret.
        guard replies.contains(where: \.isDenied) else { return replies }
        if line.isOwner { transport.closeOwner() }
        return try token?.renew() == true ? try repeatUntilAnswered(calls, on: line) : replies
    }

    /// Sends a call once, for a caller that has another way if there is no response.
    func attempt(_ call: HTTPCall, on line: Line = .pooled) -> Reply? {
        func send() -> Reply? {
            let end = transport.milliseconds + Limits.sqlFirstAttemptMilliseconds
            // A lasting failure is reported by the next request that has to succeed.
            return try? transmit([call], to: nodes[current], on: line, until: end)[0]
        }
        let (secret, reply) = (token?.secret, send())
        guard reply?.status == 401, let token else { return reply }
        // A probe may have renewed the secret while the call was waiting.
        guard token.secret == secret else { return send() }
        // A token file error is dropped too: the next request that has to succeed reports it.
        return (try? token.renew()) == true ? send() : reply
    }

    /// Keeps one request pending. A silent node looks like a long wait, so a probe tests it.
    func wait(
        for call: HTTPCall, probing probe: HTTPCall,
        _ meanwhile: @escaping () throws(SQLError) -> Void
    ) throws(SQLError) -> Reply? {
        let node = current
        var (lastProbe, failure) = (transport.milliseconds, SQLError?.none)
        func goesOn() -> Bool {
            do throws(SQLError) {
                guard transport.milliseconds - lastProbe < Limits.sqlLockProbeMilliseconds else {
                    let state = Self.member("state", of: try exchange([probe])[0])
                    lastProbe = transport.milliseconds
                    return state == "open" && current == node
                }
                try meanwhile()
            } catch { failure = error }
            return failure == nil
        }
        let reply = attempt(call, on: .waiting(goesOn))
        if let failure { throw failure }
        if reply.map({ Self.isTemporary($0, to: call, false) }) ?? true {
            transport.pause(milliseconds: Limits.sqlLeasePollMilliseconds)
        }
        return reply
    }

    private func transmit(_ calls: [HTTPCall], to node: NodeAddress, on line: Line, until end: Int)
        throws(TransportFailure) -> [Reply]
    {
        var requests = Bytes()
        for call in calls { call.append(to: &requests, for: node, token: token?.secret) }
        let replies = try transport.exchange(
            requests, count: calls.count, with: node, on: line, until: end)
        token?.note(replies)
        return replies
    }

    private func repeatUntilAnswered(_ calls: [HTTPCall], on line: Line) throws(SQLError) -> [Reply]
    {
        let deadline = transport.milliseconds + transport.timeoutMilliseconds
        let isWrite = calls.contains { $0.idempotencyKey != nil || $0.isOpenCommit }
        let work = calls.reduce(0) { $0 + $1.workMilliseconds }
        var (isUncertain, isDiskFull, reason, attempt, lasting) = (false, false, "", 0, 0)
        defer { if isUncertain { uncertainWrites += 1 } }
        while !transport.isInterrupted, attempt == 0 || transport.milliseconds < deadline {
            let (node, round) = (nodes[current], min(attempt / nodes.count, 10))
            let limit = transport.milliseconds + work + Limits.sqlFirstAttemptMilliseconds << round
            let end = nodes.count > 1 ? min(limit, deadline) : deadline
            do throws(TransportFailure) {
                if isWrite {
                    try token?.prepareWrite(isUncertain: isUncertain, at: node, until: end)
                }
                let replies = try transmit(calls, to: node, on: line, until: end)
                let first = zip(replies, calls).first { Self.isTemporary($0, to: $1, isUncertain) }
                guard let refusal = first?.0 else { return replies }
                // The transaction may have begun, and its next copy would wait for it.
                if line.isOwner { transport.closeOwner() }
                let code = Self.member("code", of: refusal)
                let didNothing = refusal.status == 429 || Self.codesWithoutEffect(refusal, code)
                if isWrite, !didNothing { isUncertain = true }
                (isDiskFull, lasting) = (refusal.status == 507, 0)
                reason = "\(node.authority): \(Self.member("detail", of: refusal) ?? "an error")"
                if isDiskFull, !isUncertain { break }
            } catch {
                if isWrite, error.wasSent { isUncertain = true }
                reason = "\(node.authority): \(error.reason)."
                lasting = error.isLasting ? lasting + 1 : 0
                if lasting == nodes.count, !isUncertain { break }
            }
            current = (current + 1) % nodes.count
            attempt += 1
            if attempt >= nodes.count {
                transport.pause(milliseconds: min(10 << round, Limits.sqlRetryPauseMilliseconds))
            }
        }
        if isUncertain { throw .unknownOutcome(reason) }
        if transport.isInterrupted { throw SQLError(.queryCanceled, "canceling statement") }
        if isDiskFull {
            throw SQLError(
                .diskFull, "the disks of Martlet are full", detail: reason,
                hint: "Enlarge the disks, or delete data.")
        }
        if lasting == nodes.count {
            throw SQLError(
                .connectionFailure, "cannot connect to Martlet with TLS", detail: reason,
                hint: "Give martlet.attach the nodes' authority as tls_ca, and URLs with the "
                    + "names or addresses in their certificates.")
        }
        throw SQLError(
            .connectionFailure, "Martlet is not available", detail: reason,
            hint: "Start its nodes, or correct their URLs with martlet.attach. "
                + "martlet.timeout sets how long a request is repeated.")
    }

    /// A node that refuses the credentials or the host name has not looked for a recorded outcome.
    private static func isTemporary(_ reply: Reply, to call: HTTPCall, _ isUncertain: Bool) -> Bool
    {
        if isUncertain { return ![200, 409, 410, 413, 422].contains(reply.status) }
        if isAboveQuota(reply) { return false }
        if call.isOptional { return reply.status == 429 || reply.status == 503 }
        return reply.status >= 500 || reply.status == 429 || reply.status == 408
    }

    private static func isAboveQuota(_ reply: Reply) -> Bool {
        reply.status == 507 && member("code", of: reply) == "quota_exceeded"
    }

    /// A proxy's 503 or 504 has no code, and promises nothing.
    private static func codesWithoutEffect(_ reply: Reply, _ code: String?) -> Bool {
        code == "deadline_exceeded" || (code != nil && (reply.status == 503 || reply.status == 507))
    }

    static func member(_ name: StaticString, of reply: Reply) -> String? {
        JSON(reply.body).object?[name]?.string.map {
            String(decoding: $0.filter { $0 != 0 }, as: UTF8.self)
        }
    }

    static func body(of reply: Reply) throws(SQLError) -> JSONMembers {
        if reply.status == 200 || reply.status == 201, let object = JSON(reply.body).object {
            return object
        }
        let detail = member("detail", of: reply)
        var error: SQLError
        switch reply.status {
        case 410:
            error = SQLError(
                .serializationFailure, "the snapshot of the transaction has expired",
                hint: "Repeat the transaction, or raise the cluster's history_seconds.")
        case 401, 403:
            error = SQLError(
                .insufficientPrivilege, "Martlet has refused the request",
                hint: "Give martlet.attach a token_file whose token may read and write the keys "
                    + "that begin with the schema's name and a slash.")
        case 409 where member("code", of: reply) == "unique_violation":
            throw .duplicate(
                inDeclaredIndex: Bytes((member("index", of: reply) ?? "").utf8),
                key: JSON(reply.body).object?.bytes("key", "key_base64").map { Key($0) })
        case 422 where member("index", of: reply) != nil:
            error = SQLError(
                .dataException, "a row does not fit a unique index of Martlet",
                hint: "Compare its values with the columns that martlet index list shows.",
                showing: JSON(reply.body).object?.bytes("key", "key_base64").map { Key($0) })
        case _ where isAboveQuota(reply):
            error = SQLError(
                .diskFull, "a storage quota of Martlet is exceeded",
                hint: "Delete rows, or raise the quota with martlet quota set.")
        case _ where reply.exceedsLimit:
            error = WriteBuffer.tooLarge("exceeds a limit of Martlet")
        default: error = .unexpectedResponse("status \(reply.status)")
        }
        error.detail = detail
        throw error
    }
}
