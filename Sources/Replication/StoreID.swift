/// The number of a store, which is one data directory. A store that lost its data gets a new
/// number, because it no longer knows its votes and acknowledgements.
///
/// The id of a replica contains the store: the lower 32 bits are its number, and the upper 32 bits
/// are 0. So a replica can be found without a table that could be older than the membership. The
/// replica on store 3 is replica 3.
package import Raft

package struct StoreID: Hashable, Comparable, Sendable, CustomStringConvertible {
    package var number: UInt32
    package init(_ number: UInt32) { self.number = number }
    package static func < (a: StoreID, b: StoreID) -> Bool { a.number < b.number }
    package var description: String { String(number) }
}

extension ReplicaID {
    package init(on store: StoreID) { self.init(UInt64(store.number)) }

    package var store: StoreID { StoreID(UInt32(truncatingIfNeeded: number)) }
}
