/// Where a region keeps the records about its versioned keys that a split cannot divide by key.
/// Frozen.
package import Base

package struct RegionRecords: Hashable, Sendable {
    /// The prefix of the region's own records; nil for region 1.
    private let prefix: Bytes?
    /// The sections in which writes get entries; nil if there are none.
    @Rare package internal(set) var sections: IndexSections?
    /// What may spare a query the decoding of the stored sections.
    package var known: KnownSections?

    package static let first = RegionRecords(prefix: nil)

    package init(prefix: Bytes?) { self.prefix = prefix }

    package var safePoint: Key { prefix.map { Key($0 + "safe-point".utf8) } ?? SafePoint.key }

    /// The record of the `CleanupProgress`.
    package var cleanup: Key {
        prefix.map { Key($0 + "cleanup".utf8) } ?? SystemSpace.key("cleanup")
    }

    /// The record of the `IndexSections`.
    package var sectionsKey: Key {
        prefix.map { Key($0 + "sections".utf8) } ?? SystemSpace.key("sections")
    }

    /// The prefix of the `ExpiryIndex`.
    var expiries: Bytes { (prefix ?? []) + "u".utf8 }

    /// The prefix of the `ChangeIndex`.
    var changes: Bytes { (prefix ?? []) + "x".utf8 }

    /// The record of the version up to which that index is incomplete. Region 1 never has one.
    var indexedFrom: Key? { prefix.map { Key($0 + "indexed-from".utf8) } }

    /// The record of the keys that the expiry index does not cover yet. Region 1 never has one.
    var indexBacklog: Key? { prefix.map { Key($0 + "backlog".utf8) } }
}
