/// The regions cover the key space exactly at every epoch, no store has overlapping regions, and
/// each region writes only its own keys (docs/dev/bugs-of-other-systems.md rows 49 and 54).
internal import Base
package import Replication
package import Storage

package struct RegionCoverage {
    /// The regions after all committed splits, in key order.
    private(set) var current: [RegionDescriptor]

    package init(_ regions: [RegionDescriptor] = [.whole]) { current = regions }

    /// Records the descriptors in a committed entry of `group`. Returns a violation, or nil.
    package mutating func split(_ group: GroupID, into halves: [RegionDescriptor]) -> String? {
        guard let place = current.firstIndex(where: { $0.route.region == group }) else {
            return "region \(group) splits, but no split has created it"
        }
        let old = current.remove(at: place)
        current.insert(contentsOf: halves.sorted { $0.range.start < $1.range.start }, at: place)
        let shown = current.map(\.shown).joined(separator: ", ")
        guard halves.allSatisfy({ $0.route.epoch > old.route.epoch }) else {
            return "the split of \(old.shown) does not raise the epoch: \(shown)"
        }
        guard Set(current.map(\.route.region)).count == current.count else {
            return "two regions have the same id: \(shown)"
        }
        var next: Key? = .least
        for region in current {
            guard region.range.start == next, !region.range.isEmpty else {
                return "the regions overlap or leave a gap: \(shown)"
            }
            next = region.range.end
        }
        return next == nil ? nil : "no region has the highest keys: \(shown)"
    }

    /// Records a committed merge. Its sources have to be frozen as they were when they were read.
    package mutating func merge(_ sources: [RegionDescriptor], into new: RegionDescriptor)
        -> String?
    {
        let old = current.filter { $0.range.overlaps(new.range) }
        current.removeAll(where: old.contains)
        current.insert(new, at: current.count { $0.range.start < new.range.start })
        guard old == sources, old.allSatisfy({ $0.isFrozen && $0.route.epoch < new.route.epoch })
        else { return "\(sources.map(\.shown)) merge, and the regions are \(old.map(\.shown))" }
        return nil
    }

    /// Returns a violation if a committed entry of `group` changes data outside of its region.
    package func check(_ batch: WriteBatch, of group: GroupID) -> String? {
        guard let region = current.first(where: { $0.route.region == group }) else {
            return "region \(group) writes, but no split has created it"
        }
        guard !region.isFrozen else { return "\(region.shown) writes while it is frozen" }
        let spans = region.spans
        for operation in batch.operations {
            let written = batch.range(of: operation)
            let isOwn = spans.contains {
                $0.family == operation.family && $0.range.covers(written)
            }
            if !isOwn { return "\(region.shown) writes \(written.shown)" }
        }
        return nil
    }

    /// Returns a violation if two regions of one store overlap. A store that lags may have gaps.
    package static func check(store regions: [RegionDescriptor]) -> String? {
        for (place, one) in regions.enumerated() {
            guard let other = regions[..<place].first(where: { $0.range.overlaps(one.range) })
            else { continue }
            return "has both \(other.shown) and \(one.shown)"
        }
        return nil
    }
}

extension WriteBatch {
    /// The stored keys that an operation changes.
    func range(of operation: Operation) -> KeyRange {
        let key = Key(Bytes(arena[operation.key]))
        guard operation.kind == .deleteRange else {
            return KeyRange(start: key, end: key.successor)
        }
        let end = operation.value.isEmpty ? nil : Key(Bytes(arena[operation.value]))
        return KeyRange(start: key, end: end)
    }
}
