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
        /// nil if the caller has no JWT, and for an ordinary write that waits for locks.
        let subject: UInt64?
        fileprivate let caller: Headroom.Caller
        /// The subject's limit of transactions. Its memory grows in proportion.
        let countMax: Int

        init(of caller: Token?, isAdopted: Bool) {
            token = caller?.stored.ownerNumber ?? 0
            subject = caller?.signIn == nil || isAdopted ? nil : caller?.ownerNumber
            self.caller = Headroom.Caller(owner: caller?.ownerNumber ?? 0)
            countMax = max(Limits.openPerSubject, Int(caller?.stored.terms.streams ?? 0))
        }

        var bytesMax: Int { Limits.openBytesPerSubject / Limits.openPerSubject * countMax }
    }

    /// Only the owners of open transactions have entries.
    private var bytesByOwner: [UInt64: Int] = [:]
    private var countBySubject: [UInt64: Int] = [:]
    private var byteCount = 0
    private let limit: Int
    private var holdings: Holdings

    package init(bytesMax: Int = Limits.openBytesPerNode) {
        (limit, holdings) = (bytesMax, Holdings(beyond: bytesMax))
    }

    mutating func add(bytes more: Int, to account: Account, isOptional: Bool) -> Bool {
        let own = bytesByOwner[account.token, default: 0] + more
        let share = max(limit / 2, MemoryScale.openBytesOfLargest)
        let fits = byteCount + more <= limit && (account.token == 0 || own <= share)
        if isOptional, !fits, !holdings.admits(more, to: account.caller) { return false }
        if let subject = account.subject {
            let part = bytesByOwner[subject, default: 0] + more
            if isOptional, part > account.bytesMax { return false }
            bytesByOwner[subject] = part == 0 ? nil : part
        }
        if more > 0 {
            holdings.add(more, of: account.caller, fits: fits)
        } else {
            holdings.release(-more, of: account.caller)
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
