/// Chooses the transactions whose locks a handover keeps, if its record has no room for all.
///
/// The callers take turns: the next transaction is the one that leaves its caller with the fewest
/// bytes. So a caller loses nothing while it needs less than an even share. All subjects together
/// get half if the tokens need the rest, because an issuer can make any number of them.
///
/// A transaction is kept whole or not at all, because one lost lock can already end it.
internal import Base
internal import Transactions

struct HandoverShares: Sendable {
    /// In the order of their first appearance, which decides between equal sizes.
    private var claims: [(caller: Headroom.Caller, byteCount: Int)] = []
    private var positions: [OpenID: Int] = [:]
    private var isKept: [Bool] = []

    /// Adds bytes that the record needs for a transaction, or for the ticket of a waiting write.
    /// - Parameter first: further bytes that it needs only once.
    mutating func add(_ byteCount: Int, for id: OpenID, first: Int = 0) {
        if let position = positions[id] { return claims[position].byteCount += byteCount }
        positions[id] = claims.count
        claims.append((id.caller, byteCount + first))
    }

    mutating func divide(_ room: Int) {
        var sums: [Headroom.Caller: Int] = [:]
        var turns = claims.map(\.byteCount)
        let bySize = claims.indices.sorted { (turns[$0], $0) < (turns[$1], $1) }
        for position in bySize {
            let (caller, byteCount) = claims[position]
            turns[position] = sums[caller, default: 0] + byteCount
            sums[caller] = turns[position]
        }
        let ofTokens = sums.reduce(0) { $0 + ($1.key.isSubject ? 0 : $1.value) }
        var (left, leftToSubjects) = (room, max(room / 2, room - ofTokens))
        isKept = Array(repeating: false, count: claims.count)
        for position in bySize.sorted(by: { (turns[$0], $0) < (turns[$1], $1) }) {
            let (caller, byteCount) = claims[position]
            guard byteCount <= (caller.isSubject ? min(left, leftToSubjects) : left) else {
                continue
            }
            isKept[position] = true
            left -= byteCount
            if caller.isSubject { leftToSubjects -= byteCount }
        }
    }

    /// It may be asked after `divide`.
    func keeps(_ id: OpenID) -> Bool { positions[id].map { isKept[$0] } ?? false }
}
