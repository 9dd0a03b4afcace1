/// Responds to a request for changes, of a client or of an archive.
///
/// A response never splits a commit, so a large one is sent as a stream. History with an ordinary
/// body: (1) a legal commit exceeds the core's memory for responses, (2) every request for it gets
/// 413, (3) a client cannot pass it, and an archive has a gap.
internal import API
internal import Base
internal import DequeModule
internal import Messages
internal import Transactions

extension Gateway {
    /// - Parameter body: nil if nothing has changed up to the version.
    mutating func answerWatch(
        _ exchange: ExchangeID, with body: Bytes?, through version: Timestamp, at now: Now,
        into effects: inout Effects
    ) {
        guard let watch = watches[exchange] else { return }
        var response = watch.request.format.answer(
            [], through: version, byteLimit: 0, requestID: watch.context.requestID)
        if let body, body.count > watches.limits.wholeAnswerBytes, watch.context.method == .get {
            watches.beginResponse(body, to: exchange)
            leaveFeed(exchange, at: now)
            response.body = []
            streams.open(watch.context)
            return beginStream(exchange, with: response, at: now.instant, into: &effects)
        }
        _ = removeWatch(exchange)
        if let body { response.body = body }
        turn.spend(answerBytes: response.body.count)
        let since = watch.request.since == nil ? watch.version?.rawValue : nil
        answer(watch.context, response, since: since ?? 0, at: now, into: &effects)
    }

    /// The client of a streamed response has taken what it was given.
    mutating func continueResponse(
        to exchange: ExchangeID, at now: Now, into effects: inout Effects
    ) {
        guard let part = watches.takeNextOfResponse(to: exchange) else {
            _ = removeWatch(exchange)
            return endStream(exchange, with: .end, into: &effects)
        }
        queue(part, for: exchange, at: now)
    }
}
