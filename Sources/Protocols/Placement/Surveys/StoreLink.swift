/// The connections between two stores. Raft needs both directions, so a link has none.
package import Replication

package struct StoreLink: Hashable, Comparable, Sendable {
    package let lower: StoreID
    package let higher: StoreID

    package init(_ one: StoreID, _ other: StoreID) {
        (lower, higher) = (min(one, other), max(one, other))
    }

    package static func < (a: StoreLink, b: StoreLink) -> Bool {
        (a.lower, a.higher) < (b.lower, b.higher)
    }

    /// Returns nil if the link does not end at that store.
    package func end(opposite store: StoreID) -> StoreID? {
        store == lower ? higher : store == higher ? lower : nil
    }
}

extension Set<StoreLink> {
    /// How many of the stores all reach each other if these links are broken. With several broken
    /// links a larger group may exist.
    ///
    /// One store that reaches a majority is not enough for an election. History: (1) only A reaches
    /// both B and C, (2) B has an entry that A lacks, and refuses its vote, (3) no store can win.
    func connectedCount(of stores: [StoreID]) -> Int {
        var rest = stores
        while true {
            let counts = rest.map { one in rest.count { contains(StoreLink(one, $0)) } }
            guard let most = counts.max(), most > 0, let worst = counts.firstIndex(of: most) else {
                return rest.count
            }
            rest.remove(at: worst)
        }
    }
}
