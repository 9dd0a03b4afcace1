/// The gateway's part of a read that is answered in the step that brought it (`Units.serve`).
internal import API
package import Base
internal import Commands
internal import Coordination
package import Messages
package import Replication

extension Gateway {
    /// The region of a single read without a consistency option, if this core's shard may serve it.
    package func localRoute(of question: borrowing CommandQuestion) -> RegionRoute? {
        guard question.request.commands.count == 1, question.request.rule == nil,
            !question.request.commands[0].isWrite, !question.request.isStreamed,
            let route = routing.regions.route(ofAll: question.request.commands[0])
        else { return nil }
        if case .store = routing.localLeader(of: route.region) { return nil }
        return route
    }

    // Hot path: every small GET.
    package mutating func answer(
        _ question: consuming CommandQuestion, _ found: ShardRead, at now: Now,
        into effects: inout Effects
    ) {
        ledger.now = now
        charge(work: found.work, on: question.context.bill)
        if ledger.isNotable(question.context.bill, since: question.context.startedAt) {
            noteInlineRead(question.request.commands[0], of: question.context)
        }
        let served = Served(ReplicaStamp(role: found.role), store: info.store)
        let byteCount = found.outcome.byteCount
        let isRefused = if case .refused = found.outcome { true } else { false }
        guard byteCount < Limits.sharedAnswerBytes, !isRefused else {
            var exchange = CommandExchange(question)
            _ = exchange.firstRun()
            exchange.batch.received([found.outcome])
            exchange.note(served.stamp, of: served.store)
            return finish(exchange, at: now, into: &effects)
        }
        turn.spend(answerBytes: byteCount)
        let response = API.respond(
            to: question.request, with: found.outcome, served: served,
            requestID: question.context.requestID)
        answer(question.context, response, at: now, into: &effects)
    }
}
