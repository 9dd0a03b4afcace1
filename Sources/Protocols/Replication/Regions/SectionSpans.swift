/// Where a store has the entries of indexes, and for the size of which ranges they count.
///
/// An index counts only for a range that contains its whole prefix. History otherwise: (1) a region
/// begins among the keys of one tenant, (2) its section is anchored there, and has the entries of a
/// thousand others, (3) these fill the tenant's quota.
package import Base
package import Storage
internal import Transactions

package struct SectionSpans: Sendable {
    /// The stored versions of each index, and the entries of its local sections.
    private var indexes: [Timestamp: (versions: KeyRange, entries: [KeyRange])] = [:]

    package init() {}

    /// Finds the sections of the regions that begin in these ranges of stored keys.
    package init(of spans: [KeyRange], in view: any EngineView) throws(StorageError) {
        let regions = try RegionDescriptor.all(in: view)
        for region in regions.isEmpty ? [.whole] : regions
        where spans.contains(where: { $0.contains(region.range.start) }) {
            for section in try IndexSections.stored(of: region.route.region.records, in: view).all {
                let versions = VersionedSpace.range(section.definition.keys)
                indexes[section.definition.id, default: (versions, [])].entries += [section.stored]
            }
        }
    }

    /// The entries that count for a range of stored keys, in their order.
    package func entries(of range: KeyRange) -> [KeyRange] {
        indexes.values.filter { range.intersection($0.versions) == $0.versions }
            .flatMap(\.entries).sorted { $0.start < $1.start }
    }
}
