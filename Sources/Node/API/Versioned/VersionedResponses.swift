/// Outcomes of transactions to responses.
internal import Base
internal import Commands
internal import JSONBytes
package import Placement
internal import Raw
internal import Transactions

/// What a request of the versioned space is answered with.
package enum VersionedAnswer: Hashable, Sendable {
    /// The value's bytes as the body.
    case value(Preconditions)
    indirect case typedValue(TypedValue)
    case entry
    /// The Location is this text, followed by the digits of the new key.
    case inserted(locationBase: [UInt8])
    case written(isCreation: Bool)
    /// The DELETE of a key that ends with `/`, whose comparison is not the client's.
    case slashDeleted
    indirect case page(ScanCursor)
    indirect case lines(ScanCursor)
    /// The head of a stream, whose body `ScanStream` writes.
    indirect case stream(ScanCursor)
    case count
    case rangeDeleted
    /// A page of a query, or its groups. The cursor has the range of the first page.
    indirect case query(ScanCursor)
    /// The head of a stream, whose body `QueryStream` writes.
    case queryStream
    case columns, ranges
    case undone
    case settings
    /// The settings with those of placement, which the request may have changed already.
    indirect case allSettings(PlacementSettings, hasChanged: Bool)
    /// Stored locks and versions.
    case inspection
    case version
    case transaction
    /// The version of an optimistic transaction.
    case committed
    /// How an earlier request ended.
    case outcome
    case batch
    indirect case stateLock(StateLockStep)
}

func respond(
    with answer: VersionedAnswer, to request: CommandRequest, _ outcomes: [Outcome],
    requestID: Bytes
) -> Response {
    if let call = request.commands.first?.call {
        return respond(to: call, with: answer, request.answer, outcomes[0], requestID: requestID)
    }
    if answer == .batch { return batchResponse(request, outcomes, requestID: requestID) }
    if let identity = request.transaction?.identity {
        return response(of: identity, outcomes[0], request.answer, requestID) { outcome in
            respond(with: answer, to: request, outcome, requestID: requestID)
        }
    }
    return respond(with: answer, to: request, outcomes[0], requestID: requestID)
}

private func respond(
    with answer: VersionedAnswer, to request: CommandRequest, _ decided: Outcome, requestID: Bytes
) -> Response {
    let outcome: TransactionOutcome
    switch decided.result(of: request.transaction) {
    case .success(let found): outcome = found
    case .failure(var problem):
        if case .allSettings(_, hasChanged: true) = answer { problem = .halfOfSettings }
        if case .refused(.replicaTooStale(let reason)) = decided, request.rule == nil {
            problem = .noLeaderNorReplica(reason)
        }
        if case .refused = decided, request.transaction?.identity?.fingerprint != nil {
            problem.warnOfEarlierAttempts()
        }
        return Response(problem.encoded(as: request.answer), requestID: requestID)
    }
    if answer == .outcome {
        return outcomeResponse(outcome, request, requestID: requestID)
    }
    if !outcome.conflicts.isEmpty {
        let problem = Problem.conflicting(outcome.conflicts)
        return Response(problem.encoded(as: request.answer), requestID: requestID)
    }
    if case .stateLock(let step) = answer {
        return step.response(to: outcome, isPretty: request.answer.isPretty, requestID: requestID)
    }
    if case .slashDeleted = answer {
        if let problem = outcome.folderProblem { return Response(problem, requestID: requestID) }
    } else if let mismatch = outcome.mismatch, answer != .transaction {
        return Response(
            .preconditionFailed(mismatch, altered: request.answer.alteredVersions),
            requestID: requestID)
    }
    if case .missing? = outcome.results.first, case .version? = request.transaction?.asOf {
        let detail =
            "The key had no value at this version. GET /v1/debug/versions?key= lists others."
        return Response(Problem(.keyNotFound, detail), requestID: requestID)
    }
    switch answer {
    case .value(let preconditions):
        return valueResponse(outcome, preconditions, requestID: requestID)
    case .typedValue(let typed):
        return typed.applied(to: valueResponse(outcome, typed.preconditions, requestID: requestID))
    case .lines(let cursor):
        return linesResponse(outcome, cursor, request.answer, requestID: requestID)
    case .stream: return headOfStream(outcome, requestID: requestID)
    case .query, .queryStream, .columns, .ranges:
        return queryResponse(outcome, answer, to: request, requestID: requestID)
    case .entry where outcome.results == [.missing], .written where outcome.results == [.missing]:
        return .valueMissing(requestID: requestID)
    default: return jsonResponse(outcome, answer, to: request, requestID: requestID)
    }
}

@inline(__always)
private func jsonResponse(
    _ outcome: TransactionOutcome, _ answer: VersionedAnswer, to request: CommandRequest,
    requestID: Bytes
) -> Response {
    let isCreation = answer == .written(isCreation: true)
    var response = Response.json(
        status: isCreation ? 201 : 200, pretty: request.answer.isPretty, requestID: requestID,
        capacity: outcome.byteCount * 9 / 8 + 256
    ) { json in
        var writer = VersionedWriter(answer: request.answer, version: outcome.version)
        json.beginObject()
        writer.write(outcome, answer, request.transaction, to: &json)
        json.endObject()
    }
    if case .written = answer, request.transaction?.then.first?.leavesValue == true {
        response.set(.entityTag, outcome.version.quotedTag)
    }
    if case .inserted(let base) = answer, case .inserted(let key)? = outcome.results.first {
        response.status = 201
        response.set(.entityTag, outcome.version.quotedTag)
        response.set(.location, base + key.bytes.suffix(Insert.digitCount))
    }
    if case .page = answer { response.set(.vary, Response.CommonValues.accept) }
    return response
}

// Hot path: the GET of the bytes lane. The value becomes the body without a copy.
func valueResponse(
    _ outcome: TransactionOutcome, _ preconditions: Preconditions, requestID: Bytes
) -> Response {
    guard case .found(let found)? = outcome.results.first else {
        return .valueMissing(requestID: requestID)
    }
    if case .tags(let tags)? = preconditions.ifMatch,
        !tags.contains(where: { !$0.isWeak && $0.version == found.version })
    {
        let mismatch = TransactionOutcome.Mismatch(index: 0, actual: found.version)
        return Response(
            .preconditionFailed(mismatch, altered: preconditions.ifMatch?.alteredVersions ?? []),
            requestID: requestID)
    }
    let isUnchanged =
        switch preconditions.ifNoneMatch {
        case nil: false
        case .any: true
        case .tags(let tags): tags.contains { $0.version == found.version }
        }
    var response =
        isUnchanged
        ? Response(status: 304, contentType: nil)
        : Response(status: 200, contentType: .bytes, body: found.value)
    response.isWholeOnly = !isUnchanged
    response.requestID = requestID
    response.isStorable = false
    if found.version != .newest { response.set(.entityTag, found.version.quotedTag) }
    if let expiresAt = found.expiresAt { response.set(.expiresAt, expiresAt.rfc3339) }
    return response
}

private func linesResponse(
    _ outcome: TransactionOutcome, _ cursor: ScanCursor, _ answer: AnswerFormat, requestID: Bytes
) -> Response {
    guard case .page(let page)? = outcome.results.first else { return .unexpected(requestID) }
    var json = JSONWriter(reservingCapacity: page.byteCount * 9 / 8 + page.count * 64 + 256)
    let writer = VersionedWriter(answer: answer, version: outcome.version)
    page.forEachEntry { entry in
        writer.writeEntry(entry, keysOnly: cursor.isKeysOnly, to: &json)
        json.endLine()
    }
    for prefix in page.commonPrefixes {
        json.writeLine(commonPrefix: prefix, forcesBase64: answer.forcesBase64)
    }
    if let rest = page.rest {
        json.beginObject()
        json.member("next_cursor", writer.next(after: cursor, at: rest))
        json.endObject()
        json.endLine()
    }
    var response = Response(status: 200, contentType: .ndjson, body: json.bytes)
    response.requestID = requestID
    response.isStorable = false
    response.set(.vary, Response.CommonValues.accept)
    return response
}

/// The head names the version, so that a client can also resume after a broken connection.
private func headOfStream(_ outcome: TransactionOutcome, requestID: Bytes) -> Response {
    guard case .page? = outcome.results.first else { return .unexpected(requestID) }
    var head = Response(status: 200, contentType: .ndjson)
    head.requestID = requestID
    head.isStorable = false
    head.set(.readVersion, String(outcome.version.rawValue))
    return head
}

private func batchResponse(
    _ request: CommandRequest, _ outcomes: [Outcome], requestID: Bytes
) -> Response {
    let bytes = outcomes.reduce(256) { $0 + $1.byteCount * 9 / 8 + 64 }
    return .json(
        pretty: request.answer.isPretty, requestID: requestID,
        capacity: min(bytes, Limits.batchAnswerBytes)
    ) { json in
        json.beginObject()
        json.write(outcomes, of: request)
        json.endObject()
    }
}

extension JSONWriter {
    /// The members of the response to a batch.
    mutating func write(_ outcomes: [Outcome], of request: CommandRequest) {
        var failed = 0
        var writer = VersionedWriter(answer: request.answer, version: .zero)
        name("results")
        beginArray()
        for (command, outcome) in zip(request.commands, outcomes) {
            beginObject()
            switch outcome.result(of: command.transaction) {
            case .success(let outcome) where outcome.mismatch == nil:
                writer.version = outcome.version
                if let operation = command.transaction?.then.first {
                    writer.writeResult(outcome.results[0], of: operation, to: &self)
                }
                member(version: outcome.version)
            case .success(let outcome):
                failed += 1
                let mismatch = outcome.mismatch ?? .init(index: 0, actual: nil)
                member("ok", false)
                name("error")
                Problem.preconditionFailed(mismatch).write(to: &self, requestID: nil)
            case .failure(let problem):
                failed += 1
                member("ok", false)
                name("error")
                problem.encoded(as: request.answer).write(to: &self, requestID: nil)
            }
            endObject()
        }
        endArray()
        member("failed", failed)
    }
}

extension Timestamp {
    /// With quotes: as the ETag field carries it.
    fileprivate var quotedTag: Bytes {
        // The longest number has 20 digits.
        var tag = Bytes(capacity: 22)
        tag.append(UInt8(ascii: "\""))
        tag.appendDecimal(rawValue)
        tag.append(UInt8(ascii: "\""))
        return tag
    }
}

extension Transaction.Operation {
    /// Whether a value is there afterwards, which has the version of the transaction.
    fileprivate var leavesValue: Bool { key != nil && traits.change == .stores }
}

extension Transaction.AsOf {
    fileprivate var isTime: Bool { if case .time = self { true } else { false } }
}

extension Transaction {
    /// The parameter or field that named a version which does not exist yet.
    var pointerToVersion: String {
        let name: FieldName = asOf.isTime ? .time : isUndo ? .version : .at
        return (isUndo ? Place.body : .query).pointer(to: name.text)
    }
}

extension CommandRequest {
    var transaction: Transaction? { commands.first?.transaction }
}

extension Command {
    var transaction: Transaction? {
        if case .transaction(let transaction) = self { transaction } else { nil }
    }
}

extension Outcome {
    fileprivate func result(of transaction: Transaction?) -> Result<TransactionOutcome, Problem> {
        switch self {
        case .transaction(let outcome) where outcome.failure == nil: .success(outcome)
        case .transaction(let outcome):
            Problem(outcome.failure, of: transaction).map { .failure($0) } ?? .success(outcome)
        case .refused(.versionUnknown(let now)) where transaction?.asOf.isTime == true:
            .failure(
                .mistake(
                    .invalidArgument, at: transaction?.pointerToVersion ?? FieldName.time.text,
                    "Lies in the future: the service's clock shows "
                        + String(decoding: Timestamp(rawValue: now).wall.rfc3339, as: UTF8.self)
                        + "."))
        case .refused(.versionUnknown(let last)):
            .failure(
                .mistake(
                    .invalidArgument,
                    at: transaction?.readSet != nil
                        ? "/read_version" : transaction?.pointerToVersion ?? FieldName.at.text,
                    "This version does not exist yet: the newest is \(last). If the number is a "
                        + "Unix time, GET /v1/version?time= converts a time into a version."))
        case .refused(.versionExpired(let oldest)) where transaction?.readSet != nil:
            .failure(.readExpired(oldest: oldest))
        case .refused(.versionExpired(let oldest))
        where transaction?.isUndo == true || transaction?.then.isEmpty == true:
            .failure(
                .historyDeleted(
                    before: oldest,
                    "Nothing was changed. Name a later state. To keep more history from now on, "
                        + "raise history_seconds with PATCH /v1/settings."))
        case .refused(.outcomeUnknown(let reason)): .failure(.unrecordedOutcome(reason))
        case .commitStep(.held(let key)): .failure(.lockTimeout(of: key))
        case .refused(let refusal): .failure(Problem(refusal))
        case .raw(.notIncremented(let number)): .failure(.notIncremented(number))
        default: .failure(Problem(.internal, "The outcome does not fit the transaction."))
        }
    }
}

extension Problem {
    /// - Parameter altered: the tags of the condition that a proxy has changed.
    fileprivate static func preconditionFailed(
        _ mismatch: TransactionOutcome.Mismatch, altered: [Timestamp] = []
    ) -> Problem {
        let actual = mismatch.actual.map { String($0.rawValue) }
        let isChanged = mismatch.actual.map { altered.contains($0) } ?? false
        var problem = Problem(
            .preconditionFailed,
            actual.map {
                isChanged
                    ? "The precondition did not hold: \(changedByProxy($0))"
                    : "The key is at version \($0). Nothing was written."
            } ?? "Nothing is stored under the key. Nothing was written.")
        problem.actualVersion = actual
        return problem
    }
}
