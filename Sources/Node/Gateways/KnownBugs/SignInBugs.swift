/// The wrong owner of a subject's recorded outcomes.
internal import API
internal import Base
internal import Commands
internal import KnownBugs
internal import TokenRules
internal import Transactions

extension AccessRules {
    @inline(__always)
    func injectBug(in request: inout CommandRequest, of caller: Token) {
        guard !outcomesOutlastJWTs, let end = caller.signIn?.jwt.claims.expiresAt,
            case .transaction(var transaction) = request.commands[0], !transaction.isQuestion
        else { return }
        transaction.identity?.name += Bytes(String(end.milliseconds).utf8)
        request.commands[0] = .transaction(transaction)
    }
}
