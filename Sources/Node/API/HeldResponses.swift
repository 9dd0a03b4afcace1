/// Counts the bytes of responses that wait to be sent. A large body that several responses share
/// counts once.
///
/// Otherwise a hundred readers of one 4 MiB value would count as 400 MiB and be refused.
///
/// The largest response is the same on every machine. Where the node's limit is below it, a core
/// holds one larger body at a time beside that limit.
package import Base

package struct HeldResponses: Sendable {
    /// Bodies up to this size are always accepted, because the problem that replaces a larger body
    /// needs memory too. The number of exchanges is limited, and each costs as much itself.
    package static let tiny = 1 << 10

    private var share: CoreShare
    /// The number of responses that share each large body, by the address of its first byte. Arrays
    /// with shared storage have the same address, and no other array can have it while one of them
    /// exists.
    private var holders: [Int: Int] = [:]
    /// The part of `bytes` in bodies above the node's limit.
    private var oversizeBytes = 0

    package init(_ share: CoreShare) { self.share = share }

    package init(limit: Int) { share = NodeBudgets().share(of: .responseBytes, total: limit) }

    package var bytes: Int { share.used }
    /// Whether the node has too little memory for the usual limit.
    package var isReduced: Bool { share.total < Limits.responseBytes }

    /// Whether this core holds 1/`divisor` of its minimum, and the node 1/`divisor` of its limit.
    package func reaches(partOfLimit divisor: Int) -> Bool { excess(over: divisor) >= 0 }

    package func exceeds(partOfLimit divisor: Int) -> Bool { excess(over: divisor) > 0 }

    private func excess(over divisor: Int) -> Int {
        let ofOthers = share.total - share.limit
        return bytes - max(share.minimum / divisor, share.total / divisor - ofOthers)
    }

    package mutating func hold(_ body: Bytes) {
        guard let address = Self.address(body) else {
            share.used += body.count
            return
        }
        let count = holders[address, default: 0]
        holders[address] = count + 1
        if count == 0 { add(body.count) }
    }

    package mutating func release(_ body: Bytes) {
        guard let address = Self.address(body) else {
            share.used -= body.count
            return
        }
        guard let count = holders[address] else { invariant(false, "a body was held"); return }
        holders[address] = count > 1 ? count - 1 : nil
        if count == 1 { add(-body.count) }
    }

    private mutating func add(_ count: Int) {
        share.used += count
        if abs(count) > share.total { oversizeBytes += count }
    }

    /// Whether this body may be held: it is tiny, another response already holds it, or it is
    /// within the limit. Smaller bodies, such as metrics, have a reserve.
    /// - Parameter isPreferred: whether a large body may use half of the reserve.
    package func admits(_ body: Bytes, isPreferred: Bool = false) -> Bool {
        if hasRoom(for: body.count, isPreferred: isPreferred) { return true }
        return Self.address(body).map { holders[$0] != nil } ?? false
    }

    package func hasRoom(for count: Int, isPreferred: Bool) -> Bool {
        let total = bytes - oversizeBytes + count
        guard count > Self.tiny, total > share.minimum else { return true }
        guard count <= share.total else {
            return count <= Limits.responseBytes && oversizeBytes == 0
        }
        let limit = share.limit
        let reserve = count <= Limits.smallAnswerBytes ? limit / 4 : isPreferred ? limit / 8 : 0
        return total <= limit + reserve
    }

    private static func address(_ body: Bytes) -> Int? {
        guard body.count >= Limits.sharedAnswerBytes else { return nil }
        return body.withUnsafeBytes { Int(bitPattern: $0.baseAddress) }
    }
}
