/// The memory of the open transactions of a node, and the shares of tokens and of subjects.
internal import API
internal import Base
internal import TokenRules
internal import Transactions

package struct OpenBudget: Sendable {
    /// Lets the gateways of all cores change one budget.
    package typealias Sharing = @Sendable ((inout OpenBudget) -> Bool) -> Bool

    /// The shares that a transaction uses, as owner numbers.
    struct Account: Sendable {
        /// All subjects of a token share its memory, so together they leave room for other tokens.
        let token: UInt64
        /// nil also for an ordinary write that waits for locks.
        let subject: UInt64?
        /// The subject's limit of transactions. Its memory grows in proportion.
        let countMax: Int

        init(of caller: Token?, isAdopted: Bool) {
            token = caller?.stored.ownerNumber ?? 0
            subject = caller?.signIn == nil || isAdopted ? nil : caller?.ownerNumber
            countMax = max(Limits.openPerSubject, Int(caller?.stored.terms.streams ?? 0))
        }

        var bytesMax: Int { Limits.openBytesPerSubject / Limits.openPerSubject * countMax }
    }

    /// Only the owners of open transactions have entries.
    private var bytesByOwner: [UInt64: Int] = [:]
    private var countBySubject: [UInt64: Int] = [:]
    private var byteCount = 0
    private let limit: Int

    package init(bytesMax: Int = Limits.openBytesPerNode) { limit = bytesMax }

    mutating func add(bytes more: Int, to account: Account, isOptional: Bool) -> Bool {
        let own = bytesByOwner[account.token, default: 0] + more
        let share = max(limit / 2, MemoryScale.openBytesOfLargest)
        if isOptional, byteCount + more > limit || account.token != 0 && own > share {
            return false
        }
        if let subject = account.subject {
            let part = bytesByOwner[subject, default: 0] + more
            if isOptional, part > account.bytesMax { return false }
            bytesByOwner[subject] = part == 0 ? nil : part
        }
        (bytesByOwner[account.token], byteCount) = (own == 0 ? nil : own, byteCount + more)
        return true
    }

    mutating func add(transactions more: Int, of subject: UInt64, limit: Int) -> Bool {
        let count = countBySubject[subject, default: 0] + more
        guard more < 0 || count <= limit else { return false }
        countBySubject[subject] = count == 0 ? nil : count
        return true
    }
}
