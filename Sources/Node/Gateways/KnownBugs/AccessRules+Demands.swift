/// The known bug in the check of an operation's rights.
internal import API
internal import Commands
internal import KnownBugs
internal import TokenRules
internal import Transactions

extension AccessRules {
    /// Both branches of a transaction are checked.
    @inline(__always)
    func forEachCheckedDemand(of operation: Operation, _ body: (Demand) -> Void) {
        guard !checksBothBranches, case .commands(var request) = operation,
            case .transaction(var transaction)? = request.commands.first
        else { return operation.forEachDemand(body) }
        transaction.otherwise = []
        request.commands[0] = .transaction(transaction)
        Operation.commands(request).forEachDemand(body)
    }
}
