/// The responses and the problems of open transactions.
package import Base
internal import Commands
internal import JSONBytes
internal import TokenRules
package import Transactions

/// - Parameter outcome: of the coordinator, or of the question that was asked in its place.
func respond(
    to call: OpenCall, with answer: VersionedAnswer, _ format: AnswerFormat, _ outcome: Outcome,
    requestID: Bytes
) -> Response {
    let report: OpenReport
    do throws(Problem) {
        report = try call.report(of: outcome)
        if let problem = Problem(report, of: call) { throw problem }
        if call.kind == .step, answer != .batch, let key = report.outcomes.first?.heldKey {
            throw .lockTimeout(of: key)
        }
    } catch {
        return Response(error.encoded(as: format), requestID: requestID)
    }
    let steps = CommandRequest(
        commands: call.work.then.prefix(report.outcomes.count).map {
            .transaction(Transaction(then: [$0]))
        },
        answer: format)
    if call.isRead || answer == .batch {
        return respond(with: answer, to: steps, report.outcomes, requestID: requestID)
    }
    let status = call.kind == .begin ? 201 : call.kind == .step ? 202 : 200
    let state =
        report.status == .open
        ? "open" : report.status == .committed ? "committed" : "not_committed"
    var response = Response.json(status: status, pretty: format.isPretty, requestID: requestID) {
        json in
        json.beginObject()
        json.member("txn_id", call.id.text)
        json.member("state", state)
        if let version = report.version { json.member("version", quoted: version.rawValue) }
        if let expiresAt = report.expiresAt { json.member("expires_at", expiresAt.rfc3339) }
        if call.kind == .begin, !report.outcomes.isEmpty { json.write(report.outcomes, of: steps) }
        json.endObject()
    }
    response.ownsTransaction = call.endsWithConnection
    return response
}

extension Limits {
    /// Replaces `idleTimeout` for a connection with which a transaction ends.
    package static let ownerIdleTimeout = Duration.seconds(openSecondsMax)
}

extension OpenCall {
    fileprivate func report(of outcome: Outcome) throws(Problem) -> OpenReport {
        switch outcome {
        case .open(let report) where report.status != .absent: return report
        case .transaction(let recorded):
            guard recorded.failure != .nameReused else { return OpenReport(.committing) }
            if let problem = Problem(recorded.failure, of: id.question) { throw problem }
            return OpenReport(recorded)
        case .refused(let refusal) where kind == .step && !outcome.isUnknown: throw Problem(refusal)
        default: break
        }
        guard !isRead else { throw Problem(Refusal.deadlineExceeded) }
        // History: (1) a put of 1 is delayed, (2) the client puts 2, (3) the first one arrives.
        var problem = Problem(
            .outcomeUnknown,
            kind == .step
                ? "The node of this transaction has not answered, and the step may still arrive "
                    + "there. Roll the transaction back, and begin again."
                : "The state of the transaction is not known yet. Send this request again, to any "
                    + "node. A commit takes effect once.")
        problem.transactionID = String(decoding: id.text, as: UTF8.self)
        (problem.mayRepeat, problem.needsNewTransaction) = (kind != .step, kind == .step)
        throw problem
    }
}

extension Problem {
    /// Returns nil if the report is what the call has asked for.
    fileprivate init?(_ report: OpenReport, of call: OpenCall) {
        switch (report.status, call.kind) {
        case (.open, _), (_, .status), (.committed, .commit): return nil
        case (.committed, _):
            self.init(
                .transactionEnded,
                "The transaction has committed, so do not repeat its work. This request has had no "
                    + "effect.")
        case (_, .rollback): return nil
        case (.committing, .commit):
            self.init(
                .transactionEnded,
                "The transaction has committed with another body, so do not repeat its work. This "
                    + "request has written nothing. GET /v1/txns/{txn_id} shows the version.")
        case (.committing, _):
            self.init(
                .transactionEnded,
                "The commit has begun without this step. GET /v1/txns/{txn_id} shows its outcome.")
        case (.rolledBack, _):
            self.init(
                .transactionEnded,
                "The transaction was rolled back: by its client, by an operator, or because a "
                    + "write failed after the commit was sent. Nothing was written. Begin again."
            )
            needsNewTransaction = true
        case (.expired, _), (.absent, _):
            self.init(.transactionExpired, ProblemCode.transactionExpired.advice)
        case (.deadlock, _):
            self.init(.transactionDeadlock, ProblemCode.transactionDeadlock.advice)
            self.chain = report.uses
        case (.conflict, _):
            self = .conflicting(report.conflicts)
            self.key = report.uses.first?.key.bytes
            detail =
                (report.uses.isEmpty
                    ? "A key that this transaction has read has changed or expired, or a "
                        + "condition is false. Reads with lock=true keep other writers away."
                    : "A failure has interrupted a lock, and another transaction may have had it.")
                + " Nothing was written. Begin again."
        case (.lockTimeout, _): self = .lockTimeout(of: report.uses.first?.key)
        case (.noRoom, _): self = call.reserved.isEmpty ? .noRoom(for: call.id) : .noRoomToReserve
        case (.forbidden, _): self = .forbiddenWrite(of: report.uses.first?.key)
        case (.tooManyLocks, _):
            self.init(
                .requestTooLarge,
                "A transaction locks \(Limits.openLocks) keys at most. This request had no effect. "
                    + "Read without lock=true; the commit still checks the key.",
                limit: Limits.openLocks)
        case (.tooLarge, _):
            self.init(
                .requestTooLarge,
                "A transaction writes up to \(Limits.openKeys) keys and \(Limits.openBytes) bytes, "
                    + "and reads as many keys and ranges. This request had no effect. Commit or "
                    + "roll back, and use several transactions.")
        case (.refused, _):
            switch report.outcomes.first {
            case .refused(let refusal)?: self.init(refusal)
            case .transaction(let step)?:
                self =
                    step.mismatch.map(Self.falseComparison) ?? Self(step.failure, of: nil)
                    ?? .unexpectedOutcome
            default: self = .unexpectedOutcome
            }
        }
    }

    private static func falseComparison(_ mismatch: TransactionOutcome.Mismatch) -> Problem {
        var problem = Problem(
            .preconditionFailed,
            "/compare/\(mismatch.index) is false, so this request has had no effect. Read its key "
                + "outside of the transaction, and decide again.")
        problem.failedComparison = mismatch.index
        problem.actualVersion = mismatch.actual.map { String($0.rawValue) }
        return problem
    }

    static func lockTimeout(of key: Key?) -> Problem {
        var problem = Problem(.lockTimeout, ProblemCode.lockTimeout.advice)
        problem.key = key?.bytes
        return problem
    }

    private static func forbiddenWrite(of key: Key?) -> Problem {
        var problem = Problem(
            .permissionDenied,
            "This JWT lacks the right write for a key that the transaction has written with an "
                + "earlier one. Nothing was committed. Roll back, or commit with a JWT that has "
                + "the right. GET /v1/token shows what this one may do.")
        problem.key = key?.bytes
        return problem
    }

    fileprivate static let noRoomToReserve = Problem(
        .overloaded,
        "A region has \(Limits.reservedRangesPerRegion) reserved ranges at most, and none has "
            + "ended in time. The transaction has not begun. Repeat the request, or leave out "
            + "reserve.", limit: Limits.reservedRangesPerRegion)

    package static func noRoom(for id: OpenID) -> Problem {
        let share =
            " Those of one subject may take \(Limits.openBytesPerSubject >> 20) MiB by default: "
            + "divide a larger transaction, or let an admin raise streams in the token."
        return Problem(
            .overloaded,
            "The open transactions of this node, or of this token, have used up their memory. This "
                + "request had no effect. Repeat it when others have ended, or roll back."
                + (id.caller.isSubject ? share : ""))
    }

    package static func tooManyOpen(_ limit: Int) -> Problem {
        Problem(
            .rateLimited,
            "This subject may have \(limit) open transactions on a node, so this one has not "
                + "begun. Repeat the request when another has ended. An admin can allow more by "
                + "setting streams in the token to a higher number.", limit: limit)
    }
}

extension JSONWriter {
    /// An empty key, and an id without a store, are those that the token may not see.
    mutating func write(_ use: KeyUse, forcesBase64: Bool) {
        beginObject()
        if use.id.store != 0 { member("txn_id", use.id.text) }
        if use.key != .least {
            twin("key", "key_base64", use.key.bytes, alwaysBase64: forcesBase64)
        }
        endObject()
    }

    mutating func write(_ holder: InspectionReport.Holder, at now: WallTime, forcesBase64: Bool) {
        let start = holder.id.startedAt.milliseconds
        beginObject()
        member("txn_id", holder.id.text)
        member("store_id", String(holder.id.store))
        if let token = holder.token { member("token", token) }
        if let client = holder.client { member("client", client) }
        member("age_seconds", (max(now.milliseconds, start) - start) / 1_000)
        member("key_count", holder.keyCount)
        if let key = holder.firstKey {
            twin("first_key", "first_key_base64", key.bytes, alwaysBase64: forcesBase64)
        }
        if holder.keyCount > 0 { member("mode", holder.mode.name) }
        member("waiter_count", holder.waiterCount)
        if let blocker = holder.blocker {
            name("waits_for")
            write(blocker, forcesBase64: forcesBase64)
        }
        endObject()
    }
}
