/// The number of a store, which is one data directory. A store that lost its data gets a new
/// number, because it no longer knows its votes and acknowledgements.
///
/// The id of a replica contains the store: the lower 32 bits are its number. So a replica can be
/// found without a table that could be older than the membership. The upper 32 bits are the
/// replica's generation: the number of the membership that has added it. A store that gets a region
/// for the second time therefore has another id there, and inherits no votes and acknowledgements.
package import Raft

package struct StoreID: Hashable, Comparable, Sendable, CustomStringConvertible {
    package var number: UInt32
    package init(_ number: UInt32) { self.number = number }
    package static func < (a: StoreID, b: StoreID) -> Bool { a.number < b.number }
    package var description: String { String(number) }
}

extension ReplicaID {
    package init(on store: StoreID, generation: UInt32 = 0) {
        self.init(UInt64(generation) << 32 | UInt64(store.number))
    }

    package var generation: UInt32 { UInt32(number >> 32) }

    package var store: StoreID { StoreID(UInt32(truncatingIfNeeded: number)) }
}

extension Membership {
    package func member(on store: StoreID) -> ReplicaID? { everyone.first { $0.store == store } }

    /// Whether this membership, if it is committed, shows that the replica is gone for good. An
    /// earlier one only does not know it yet, and one without a number has no order.
    package func provesRemoval(of replica: ReplicaID) -> Bool {
        number > 0 && number >= replica.generation && !contains(replica)
    }
}
