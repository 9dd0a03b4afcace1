/// Converts the outcomes of commands to a response, in the format that the request asks for.
package import Base
package import Commands
internal import Replication
internal import Transactions

/// Creates the response to `request` from the outcomes of its commands, in the same order.
/// - Parameter known: the fingerprint of the read value, if it is already known.
package func respond(
    to request: CommandRequest, with outcomes: [Outcome], served: Served? = nil,
    known: Fingerprint? = nil, requestID: Bytes
) -> Response {
    let response =
        if let known, case .value(let preconditions) = request.answer.lane {
            valueResponse(outcomes[0], preconditions, known: known, requestID: requestID)
        } else {
            respond(to: request, with: outcomes, served?.stamp, requestID: requestID)
        }
    return served.map { name($0, in: response, to: request, outcomes[0]) } ?? response
}

/// The same for a request with one command.
// Hot path: a GET of a value creates no array for its outcome.
package func respond(
    to request: CommandRequest, with outcome: Outcome, served: Served, requestID: Bytes
) -> Response {
    let response =
        if case .value(let preconditions) = request.answer.lane {
            valueResponse(outcome, preconditions, requestID: requestID)
        } else if case .versioned(.value(let preconditions)) = request.answer.lane,
            case .transaction(let read) = outcome, case .found? = read.results.first
        {
            valueResponse(read, preconditions, requestID: requestID)
        } else {
            respond(to: request, with: [outcome], served.stamp, requestID: requestID)
        }
    return name(served, in: response, to: request, outcome)
}

/// Adds the store and the state of the data to a response.
private func name(
    _ served: Served, in response: consuming Response, to request: CommandRequest,
    _ first: Outcome
) -> Response {
    var response = response
    response.servedBy = ServedBy(store: served.store, role: served.stamp.role)
    guard request.rule != nil else { return response }
    guard request.transaction == nil else {
        response.nameState(of: request, first, served.stamp)
        return response
    }
    response.set(.readVersion, String(served.stamp.version))
    if let age = served.stamp.ageMilliseconds { response.set(.staleness, String(age)) }
    return response
}

private func respond(
    to request: CommandRequest, with outcomes: [Outcome], _ stamp: ReplicaStamp?, requestID: Bytes
) -> Response {
    invariant(outcomes.count == request.commands.count, "one outcome for each command")
    let answer = request.answer
    switch answer.lane {
    case .value(let preconditions):
        return valueResponse(outcomes[0], preconditions, requestID: requestID)
    case .typedValue(let typed):
        return typed.applied(
            to: valueResponse(outcomes[0], typed.preconditions, requestID: requestID))
    case .json(let item):
        return rawResponse(to: outcomes[0], altered: answer.alteredTags, requestID: requestID) {
            itemResponse($0, item, answer, stamp, requestID: requestID)
        }
    case .ndjson(let item):
        return rawResponse(to: outcomes[0], requestID: requestID) {
            linesResponse($0, item, answer, requestID: requestID)
        }
    case .versioned(let answer):
        return respond(with: answer, to: request, outcomes, requestID: requestID)
    case .indexes(let change):
        return Response(to: change, outcomes[0], pretty: answer.isPretty, requestID: requestID)
    case .batch(let items):
        return batchResponse(outcomes, items, answer, stamp, requestID: requestID)
    }
}
