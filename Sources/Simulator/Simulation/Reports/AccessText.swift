/// The effects and messages about tokens in a few words, for the columns of a trace.
internal import API
internal import Base
internal import Node
internal import TokenRules

extension AccessEffect {
    var shown: String {
        switch self {
        case .draw: "draw secrets"
        case .audit(_, let note): "audit \(note.token ?? "-") at \(note.route.template)"
        case .screen(let copy): "screen by the tokens of \(copy.table.revision)"
        case .verify(_, _, let table, _): "verify a JWT by the tokens of \(table.revision)"
        }
    }
}

extension AccessMessage {
    var shown: String {
        switch self {
        case .report(_, let held, let confirmed): "has the tokens of \(held), confirms \(confirmed)"
        case .reply(_, let revision, let changes): "tokens of \(revision) in \(changes.count) steps"
        case .unconfirmed(_, _, let answer): "unconfirmed: \(answer.shown)"
        case .confirm: "await the stores"
        case .nudge: "report the tokens"
        case .offer(let whole): "offers the tokens of \(whole.head.revision)"
        case .ask(_, let request): "change the token \(request.change.name)"
        case .answer(_, let answer): answer.shown
        }
    }
}

extension TokenAnswer {
    var shown: String {
        switch self {
        case .done(_, _, let pending): "token changed, \(pending.count) stores pending"
        case .fetchFailed(let reason): "keys not fetched: \(reason)"
        case .refused(let refusal, _): "token not changed: \(refusal)"
        }
    }
}
