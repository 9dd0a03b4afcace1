/// Why a transaction was refused, what its client does next, and how an earlier one ended.
internal import Base
internal import Commands
internal import JSONBytes
internal import JSONPatches
internal import QueryEngine
internal import Transactions

/// A key that another client has changed, as a problem document names it.
package struct ConflictingKey: Hashable, Sendable {
    var key: Key
    var change: String
    var version: String
}

extension Problem {
    static func conflicting(_ conflicts: [Conflict]) -> Problem {
        var problem = Problem(
            .transactionConflict,
            "Other clients have changed what this transaction has read or writes, since its "
                + "read_version. Nothing was written. Take a new version (GET /v1/version), read "
                + "again with at, and commit what follows from that.")
        problem.conflicts = conflicts.map {
            ConflictingKey(
                key: $0.key, change: $0.change.name, version: String($0.version.rawValue))
        }
        return problem
    }

    /// The unknown outcome of a request without an `Idempotency-Key`, which has no record to query.
    static func unrecordedOutcome(_ reason: String) -> Problem {
        Problem(
            .outcomeUnknown,
            "The transaction may or may not have committed, but never in part: \(reason). There is "
                + "no txn_id, because the request had no Idempotency-Key. Read a key that it "
                + "writes. If the change is missing, it may still commit, so repeat the request "
                + "only if it has a condition that fails the second time (If-Match, compare, "
                + "read_version). Next time send an Idempotency-Key, which every write except "
                + "/v1/batch accepts.")
    }

    static func historyDeleted(before oldest: UInt64, _ advice: String) -> Problem {
        let time = String(decoding: Timestamp(rawValue: oldest).wall.rfc3339, as: UTF8.self)
        var problem = Problem(
            .versionExpired,
            "The history reaches back only to \(time), which is version \(oldest). \(advice)")
        problem.oldestVersion = String(oldest)
        return problem
    }

    static func readExpired(oldest: UInt64) -> Problem {
        var problem = Problem(
            .versionExpired,
            "The history since read_version is gone, so changes by others cannot be excluded; the "
                + "oldest version that can be read is \(oldest). Nothing was written. Read again "
                + "at a new version (GET /v1/version).")
        problem.oldestVersion = String(oldest)
        return problem
    }
}

// MARK: Indexes

extension Problem {
    func naming(_ key: Key, in index: String) -> Problem {
        var problem = self
        (problem.index, problem.key) = (index, key.bytes)
        return problem
    }

    /// It does not name the other key, which the client may have no right to know.
    fileprivate static func notUnique(_ key: Key, in index: String, isUndo: Bool) -> Problem {
        let advice =
            isUndo
            ? "The undo has stopped there, because it cannot free them. Change or delete the other "
                + "key, which a query finds, and repeat the undo."
            : "Nothing was written. Choose other values, or change the other key first. "
                + "A query finds it."
        return Problem(
            .uniqueViolation,
            "Another key has the same values in the unique index \(index). \(advice)"
        ).naming(key, in: index)
    }

    fileprivate static func notIndexable(_ key: Key, in index: String) -> Problem {
        Problem(
            .typeMismatch,
            "The value does not fit the unique index \(index). Nothing was written. Send a JSON "
                + "object whose indexed members have the types of their columns, and together at "
                + "most \(Limits.indexCellBytes) bytes. GET /v1/indexes/\(index) shows the columns."
        ).naming(key, in: index)
    }

    fileprivate static var entriesTooLarge: Problem {
        Problem(
            .requestTooLarge,
            "The index entries of these writes exceed \(Limits.indexEntryBytesPerPart) bytes. "
                + "Nothing was written. Divide the writes into several transactions.",
            limit: Limits.indexEntryBytesPerPart)
    }
}

// MARK: Requests with an Idempotency-Key

/// The response to a named request, or to a question about one.
func response(
    of identity: TransactionIdentity, _ outcome: Outcome, _ answer: AnswerFormat,
    _ requestID: Bytes, otherwise respond: (Outcome) -> Response
) -> Response {
    switch outcome {
    case .transaction(let known) where known.isReplayed:
        var response = respond(outcome)
        response.set(.replayed, "true")
        return response
    case .refused(.outcomeUnknown(let reason)):
        var problem = Problem(
            .outcomeUnknown,
            identity.fingerprint == nil
                ? "The outcome is still unknown: \(reason). Ask again."
                : "The request may or may not have taken effect: \(reason). Send it again with the "
                    + "same Idempotency-Key, and it takes effect once; or ask with "
                    + "POST /v1/txns/{txn_id}.")
        let question = identity.question(receivedAt: answer.receivedAt, cluster: answer.cluster)
        problem.transactionID = String(decoding: question.id, as: UTF8.self)
        problem.mayRepeat = true
        return Response(problem, requestID: requestID)
    case .refused(.answerTooLarge):
        let problem = Problem(
            .answerTooLarge,
            "With an Idempotency-Key the response is recorded, and has \(Limits.outcomeBytes) "
                + "bytes at most. Nothing was written. Read less, or send fewer operations in one "
                + "request, or leave out the key.",
            limit: Limits.outcomeBytes)
        return Response(problem, requestID: requestID)
    default: return respond(outcome)
    }
}

func outcomeResponse(
    _ outcome: TransactionOutcome, _ request: CommandRequest, requestID: Bytes
) -> Response {
    .json(pretty: request.answer.isPretty, requestID: requestID) { json in
        json.beginObject()
        let identity = request.transaction?.identity
        if let identity { json.member("txn_id", identity.id) }
        json.member("state", outcome.isCommitted ? "committed" : "not_committed")
        if outcome.isCommitted { json.member("version", quoted: outcome.version.rawValue) }
        if !outcome.isCommitted, identity?.subject == nil {
            json.member(
                "hint",
                "This id has no time. If the request is older than 24 hours, it may have committed."
            )
        }
        json.endObject()
    }
}

extension Problem {
    /// Returns nil without a failure, and for a question whose answer is `not_committed`.
    init?(_ failure: TransactionOutcome.Failure?, of transaction: Transaction?) {
        let isQuestion = transaction?.isQuestion == true
        switch failure {
        case nil: return nil
        case .notIncremented where isQuestion, .cancelled where isQuestion: return nil
        case .notPatched where isQuestion, .keyMissing where isQuestion: return nil
        case .notUnique where isQuestion, .notIndexable where isQuestion: return nil
        case .entriesTooLarge where isQuestion: return nil
        case .notMatchable where isQuestion, .tooManyRows where isQuestion: return nil
        case .notUnique(let index, let key):
            self = .notUnique(key, in: index, isUndo: transaction?.isUndo == true)
        case .notIndexable(let index, let key): self = .notIndexable(key, in: index)
        case .entriesTooLarge: self = .entriesTooLarge
        case .tooManyRows: self = .tooManyRows
        case .notMatchable(let key, let fact):
            self = .typeMismatch(of: key, fact)
            detail += " Nothing was written."
        case .notPatched(let cause, let key):
            self.init(cause, key: key)
            guard cause.reason == .commitTooLarge || cause.reason == .tooMuchWork,
                transaction?.changesManyRows == true, transaction?.limitedWrite == nil
            else { return }
            detail += " Or give the write by a condition a limit, and follow next."
        case .keyMissing(let key):
            self.init(
                .keyNotFound,
                "The key has no value to patch. Nothing was written. With create=true it starts as "
                    + "an empty object.")
            self.key = key.bytes
        // The request has ended before the gateway could draw another key.
        case .keyTaken: self.init(Refusal.deadlineExceeded)
        case .notIncremented(let number, let key):
            self = .notIncremented(number)
            self.key = key?.bytes
            guard let key, let pointer = transaction?.pointer(toIncrementOf: key) else { return }
            errors = [FieldError(pointer: pointer, detail: detail)]
            detail = "\(pointer): \(detail)"
        case .nameReused:
            self.init(
                .idempotencyKeyReused,
                "Another request was sent with this Idempotency-Key in the last 24 hours, and may "
                    + "have taken effect. This one wrote nothing. To repeat that request, send it "
                    + "byte for byte: spaces and the order of members and operations count. Use a "
                    + "new key only if this request should take effect in addition.")
        case .cancelled:
            self.init(
                .transactionAborted,
                "/v1/txns/{txn_id} has reported this request as not committed, so it must not "
                    + "take effect any more. Nothing was written. Send it with a new "
                    + "Idempotency-Key.")
        case .forgotten:
            self.init(
                .outcomeExpired,
                "The outcome is no longer known, because outcomes are kept for 24 hours. The "
                    + "request may have committed, and a repetition would take effect again. Read "
                    + "the keys that it writes before you send it again.")
        }
    }

    /// A request that is refused before it has looked for its record knows only its own fate.
    mutating func warnOfEarlierAttempts() {
        guard
            [.deadlineExceeded, .noLeader, .overloaded, .storeOutdated, .restoring, .internal]
                .contains(code)
        else { return }
        detail +=
            " That is true of this attempt only: an earlier one may have taken effect. Keep the "
            + "Idempotency-Key when you repeat the request."
    }

    /// The problem with its keys in the encoding that the request has asked for.
    func encoded(as answer: AnswerFormat) -> Problem {
        var problem = self
        problem.forcesBase64 = answer.forcesBase64
        return problem
    }
}

extension Transaction {
    /// The place in the body of `/v1/txn`; nil unless there are several operations, of which
    /// exactly one increments the key.
    fileprivate func pointer(toIncrementOf key: Key) -> String? {
        var pointers: [String] = []
        for (list, branch) in [(FieldName.then, then), (.otherwise, otherwise)] {
            for case (let index, .increment(key, _, _)) in branch.enumerated() {
                pointers.append("/\(list.text)/\(index)")
            }
        }
        return pointers.count == 1 && then.count + otherwise.count > 1 ? pointers[0] : nil
    }
}
