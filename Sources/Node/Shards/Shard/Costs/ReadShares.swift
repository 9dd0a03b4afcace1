/// For whom the reader threads work, so that a full queue drops from the token with the most reads.
///
/// An entry outlives its request, whose gateway still has to learn the work of a stopped read.
internal import Base
package import Messages
package import Replication

package struct ReadShares: Sendable {
    package struct Read: Sendable {
        fileprivate let token: ReadToken
        fileprivate let order: UInt64
        /// False for the read of a write, which may be a step of a commit.
        fileprivate let canDrop: Bool
        let payer: Payer
        let name: RequestName
        let region: (group: GroupID, slot: RegionSlot)
        package fileprivate(set) var isDropped = false
    }

    /// By the index of the read's handle.
    private var reads: [Read?] = []
    private var droppableCounts: [Payer: Int] = [:]
    /// An upper bound of `droppableCounts`. With it, a queue that many subjects fill evenly refuses
    /// reads without a search.
    private var countMax = 0
    private var lastOrder: UInt64 = 0

    package init() {}

    package mutating func add(
        _ token: ReadToken, of payer: Payer, _ name: RequestName, in region: (GroupID, Int),
        canDrop: Bool
    ) {
        let (place, canDrop) = (Self.place(of: token), canDrop && payer.isToken)
        while reads.count <= place { reads.append(nil) }
        lastOrder += 1
        reads[place] = Read(
            token: token, order: lastOrder, canDrop: canDrop, payer: payer, name: name,
            region: region)
        func raise(_ count: inout Int) -> Int {
            count += 1
            return count
        }
        if canDrop { countMax = max(countMax, raise(&droppableCounts[payer, default: 0])) }
    }

    package mutating func remove(_ token: ReadToken) -> Read? {
        let place = Self.place(of: token)
        guard place < reads.count, let read = reads[place].take() else { return nil }
        if read.canDrop, !read.isDropped { countOneLess(of: read.payer) }
        return read
    }

    /// Marks the newest read of the token with the most, unless this payer would then have more.
    package mutating func drop(for payer: Payer) -> ReadToken? {
        let wanted = droppableCounts[payer, default: 0] + 1
        guard countMax > wanted else { return nil }
        let most = droppableCounts.max { ($0.value, $0.key.number) < ($1.value, $1.key.number) }
        countMax = most?.value ?? 0
        guard let most, most.value > wanted else { return nil }
        let own = reads.lazy.compactMap { $0 }.filter {
            $0.payer == most.key && $0.canDrop && !$0.isDropped
        }
        guard let newest = own.max(by: { $0.order < $1.order }) else { return nil }
        reads[Self.place(of: newest.token)]?.isDropped = true
        countOneLess(of: most.key)
        return newest.token
    }

    private mutating func countOneLess(of payer: Payer) {
        let count = droppableCounts[payer, default: 0] - 1
        droppableCounts[payer] = count > 0 ? count : nil
    }

    private static func place(of token: ReadToken) -> Int {
        Int(PendingRead.Handle(number: token).index)
    }
}
