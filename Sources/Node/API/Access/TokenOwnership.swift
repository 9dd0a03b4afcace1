/// Keeps the tokens of one cluster apart where their requests meet: in the names of recorded
/// outcomes, and in responses that mention the keys of other transactions.
internal import Base
package import Commands
internal import Replication
package import TokenRules
internal import Transactions

extension Limits {
    /// The longest owner before an `Idempotency-Key`: a mark and the digest of a subject.
    static let outcomeOwnerBytes = 17
}

extension Token {
    /// No `Idempotency-Key` contains this byte. Frozen.
    fileprivate static let ownerMark: UInt8 = 0x01

    /// The owner's number in an `OpenID`. No stored id reaches the highest bit. Frozen.
    ///
    /// A subject is identified by its issuer and `sub` alone. History otherwise: (1) a response is
    /// lost, (2) the next JWT has other groups, and so proves another token, (3) the write is
    /// applied twice.
    package var ownerNumber: UInt64 {
        if let signIn { return signIn.jwt.owner.firstWord | 1 << 63 }
        return isAnonymous ? 0 : id &+ 1
    }

    /// The owner in a message, after an article.
    package var ownerTitle: String { (signIn == nil ? "token " : "subject of the token ") + name }

    private var isAnonymous: Bool { digest == nil && terms.jwt == nil }

    /// Empty for `anonymous`, so that the clients from before the first token find their outcomes.
    fileprivate var ownerPrefix: Bytes {
        guard !isAnonymous else { return [] }
        var prefix = [Self.ownerMark]
        if let signIn {
            prefix.appendUInt64(ownerNumber)
            prefix += signIn.jwt.owner.bytes[8..<16]
        } else {
            prefix.appendUInt64(id)
        }
        return prefix
    }
}

extension CommandRequest {
    /// Whether its outcome is recorded under a name, or it asks for such an outcome.
    package var isNamed: Bool { transaction?.isNamed == true }

    /// Puts the id of the token before the `Idempotency-Key`, and refuses a question about the
    /// request of another token. History: (1) a token sends a transaction with a key, (2) another
    /// one uses the same key, or asks for the outcome, (3) it reads the results of the first, or
    /// cancels it.
    package mutating func assign(to token: Token) throws(Problem) {
        guard var transaction, let name = transaction.identity?.name else { return }
        let prefix = token.ownerPrefix
        guard transaction.isQuestion else {
            transaction.identity?.name = prefix + name
            commands[0] = .transaction(transaction)
            return
        }
        let isOwn = prefix.isEmpty ? name.first != Token.ownerMark : name.starts(with: prefix)
        guard isOwn || token.has(.admin) else {
            throw Problem(
                .permissionDenied,
                "This txn_id does not belong to the \(token.ownerTitle). Ask with the token that "
                    + "sent the request, or with one of the role admin.")
        }
    }
}

extension Outcome {
    /// The outcome without the locks of other transactions, whose keys only operators may see.
    package var withoutLocks: Outcome {
        if case .refused(.locked) = self { return .refused(.deadlineExceeded) }
        if case .refused(.keyLocked) = self { return .refused(.deadlineExceeded) }
        guard case .transaction(var outcome) = self,
            case .inspected(var report)? = outcome.results.first
        else { return self }
        report.locks = []
        outcome.results[0] = .inspected(report)
        return .transaction(outcome)
    }
}

extension OpenReport {
    /// The report without the keys that a token may not read. An id contains a key too.
    package func shown(to token: Token?) -> OpenReport {
        func isReadable(_ key: Key) -> Bool {
            token.map { key == .least || $0.lack(of: .key(.read, .versioned, key)) == nil } ?? false
        }
        var report = self
        if status == .refused { report.outcomes = outcomes.map(\.withoutLocks) }
        report.conflicts = conflicts.filter { isReadable($0.key) }
        report.uses = uses.map {
            KeyUse(
                isReadable($0.id.anchor) ? $0.id : OpenID(anchor: .least),
                isReadable($0.key) ? $0.key : .least)
        }
        if status != .deadlock { report.uses.removeAll { $0.key == .least } }
        return report
    }
}
