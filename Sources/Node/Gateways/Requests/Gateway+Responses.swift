/// Sends the response to a request for keys, and lets a thread encode the largest ones.
///
/// History: (1) a batch reads sixteen values of 4 MiB, (2) their bytes are zeros, which take six
/// times the space in JSON, (3) the event loop encodes them for longer than an election timeout.
internal import API
internal import Base
internal import Commands
internal import Messages

struct EncodedResponse: Sendable {
    let exchange: CommandExchange.Handle
    let response: Response
    /// The size of the outcomes from which it was made.
    let byteCount: Int
}

extension Gateway {
    /// - Parameter byteCount: the size of the outcomes before any were dropped.
    // Hot path: every response that has needed a shard.
    @inline(__always)
    mutating func answer(
        _ exchange: CommandExchange, _ response: consuming Response,
        from outcomes: [Outcome], byteCount: Int, at now: Now, into effects: inout Effects
    ) {
        var response = consume response
        if max(byteCount, response.body.count) > HeldResponses.tiny, exchange.onlyReads {
            let isDropped =
                byteCount >= Limits.sharedAnswerBytes
                && outcomes.first?.refusal == .overloaded(resource: .largeAnswers)
            response.repetition = Response.Repetition(
                startedAt: exchange.context.startedAt,
                within: max(now.instant, exchange.deadline).since(now.instant),
                shortage: isDropped ? .memory : nil)
        }
        let failure = outcomes.lazy.compactMap(\.failure).first
        answer(exchange.context, response, failure: failure, at: now, into: &effects)
    }

    /// Replaces outcomes that no queue has room for with refusals, if the request only reads.
    mutating func dropReads(_ outcomes: inout [Outcome], of exchange: CommandExchange) {
        guard exchange.onlyReads else { return }
        counters.answersRefused += 1
        let refusal = Outcome.refused(.overloaded(resource: .largeAnswers))
        outcomes = exchange.request.commands.map { _ in refusal }
    }

    /// Returns false if the caller has to encode the outcomes, which may have been dropped.
    @inline(never)
    mutating func encodesElsewhere(
        _ outcomes: inout [Outcome], of exchange: CommandExchange, into effects: inout Effects
    ) -> Bool {
        let byteCount = outcomes.reduce(0) { $0 + $1.byteCount }
        let room = TurnBudget.answerBytesInline - byteCount
        guard room < 0 || room < exchange.request.answer.bytesAddedByEscapes(to: outcomes) else {
            return false
        }
        guard turn.beginEncoding(byteCount: byteCount, isRepeatable: exchange.onlyReads) else {
            dropReads(&outcomes, of: exchange)
            return false
        }
        var waiting = exchange
        waiting.answer = outcomes
        let handle = requests.add(completed: waiting)
        let task = GatewayTask { [outcomes] in
            let response = API.respond(
                to: exchange.request, with: outcomes, served: exchange.reads.served, known: nil,
                requestID: exchange.context.requestID)
            return TaskResult.responded(
                EncodedResponse(exchange: handle, response: response, byteCount: byteCount))
        }
        effects.append(.compute(task))
        return true
    }

    mutating func send(_ encoded: EncodedResponse, at now: Now, into effects: inout Effects) {
        turn.endEncoding(byteCount: encoded.byteCount)
        guard let exchange = requests.remove(encoded.exchange), let outcomes = exchange.answer
        else { return invariant(false, "an exchange waits for its response, also if cancelled") }
        requests.forget(exchange.context.exchange)
        guard !exchange.isCancelled else { return release(exchange.context, into: &effects) }
        answer(
            exchange, encoded.response, from: outcomes, byteCount: encoded.byteCount, at: now,
            into: &effects)
    }
}
