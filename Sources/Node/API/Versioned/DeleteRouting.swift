/// Reads the DELETE of one key, and refuses it if the key is only the name of a folder.
///
/// History: (1) a client fills `carts/ada/` with POST, (2) it sends DELETE to the same URL and gets
/// 200, (3) all its keys remain. A key may end with `/` too, so the stored keys have to decide.
internal import Base
internal import Commands
internal import Transactions

extension Router {
    static func delete(
        _ key: Key, _ fields: Fields, _ comparisons: [Transaction.Comparison]
    ) throws(Problem) -> CommandRequest {
        let delete = Transaction.Operation.delete(
            key, returnPrevious: try fields.flag(.returnPrevious) ?? false)
        // A condition on the version already fails for a key without a value.
        guard key.bytes.last == UInt8(ascii: "/"), comparisons.isEmpty else {
            return write(delete, comparisons)
        }
        var search = Transaction.Scan(range: KeyRange(prefix: key))
        (search.limit, search.keysOnly) = (1, true)
        let transaction = Transaction(
            comparisons: [.init(key, .present)], then: [delete], otherwise: [.scan(search)])
        return CommandRequest(
            commands: [.transaction(transaction)], answer: AnswerFormat(.versioned(.slashDeleted)))
    }
}

extension TransactionOutcome {
    /// The refusal of such a DELETE; nil if the key had a value, or no key begins with it.
    var folderProblem: Problem? {
        guard case .page(let page)? = results.first, page.count > 0 else { return nil }
        return .mistake(
            .invalidArgument, at: "key",
            "Has no value, but other keys begin with it. Nothing was deleted. To delete these, "
                + "send it as the prefix of POST \(Route.deleteRange.template).")
    }
}
