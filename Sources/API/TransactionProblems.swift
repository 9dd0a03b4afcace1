/// Why a transaction was refused, what its client does next, and how an earlier one ended.
internal import Base
internal import Regions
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

    static func readExpired(oldest: UInt64) -> Problem {
        var problem = Problem(
            .snapshotExpired,
            "The history since read_version is gone, so changes by others cannot be excluded; the "
                + "oldest version that can be read is \(oldest). Nothing was written. Read again "
                + "at a new version (GET /v1/version).")
        problem.oldestVersion = String(oldest)
        return problem
    }
}

// MARK: Requests with an Idempotency-Key

/// The response to a named request, or to a question about one.
func response(
    of identity: TransactionIdentity, _ outcome: RawOutcome, _ requestID: Bytes,
    otherwise respond: (RawOutcome) -> Response
) -> Response {
    switch outcome {
    case .transacted(let known) where known.isReplayed:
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
                    + "GET /v1/txns/{txn_id}.")
        problem.transactionID = String(decoding: identity.id, as: UTF8.self)
        problem.mayRepeat = true
        return Response(problem, requestID: requestID)
    case .refused(.answerTooLarge):
        let problem = Problem(
            .answerTooLarge,
            "With an Idempotency-Key the response is recorded, and has \(Limits.outcomeBytes) "
                + "bytes at most. Nothing was written. Read less in this request, or leave "
                + "out the key.",
            limit: Limits.outcomeBytes)
        return Response(problem, requestID: requestID)
    default: return respond(outcome)
    }
}

func outcomeResponse(
    _ outcome: TransactionOutcome, _ request: RawRequest, requestID: Bytes
) -> Response {
    .json(pretty: request.answer.isPretty, requestID: requestID) { json in
        json.beginObject()
        if case .transaction(let question)? = request.commands.first,
            let identity = question.identity
        {
            json.member("txn_id", identity.id)
        }
        json.member("state", outcome.isCommitted ? "committed" : "not_committed")
        if outcome.isCommitted { json.member("version", String(outcome.version.rawValue)) }
        json.endObject()
    }
}

extension Problem {
    static func failed(_ failure: TransactionOutcome.Failure?) -> Problem {
        switch failure {
        case .notIncremented(let number): .notIncremented(number)
        case .nameReused:
            Problem(
                .idempotencyKeyReused,
                "Another request was sent with this Idempotency-Key in the last 24 hours. Nothing "
                    + "was written. Send the same request again, or use a new key for this one.")
        case .cancelled, nil:
            Problem(
                .transactionAborted,
                "GET /v1/txns/{txn_id} has reported this request as not committed, so it must not "
                    + "take effect any more. Nothing was written. Send it with a new "
                    + "Idempotency-Key.")
        }
    }
}
