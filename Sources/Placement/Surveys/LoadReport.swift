/// The reads and writes of the last seconds, by region and by key.
///
/// Each core counts what it serves itself, so the reports of cores and of stores are added up.
package import Base
package import Replication

package struct LoadReport: Hashable, Sendable {
    package struct Counts: Hashable, Sendable {
        package var reads: UInt64
        package var writes: UInt64

        package init(reads: UInt64 = 0, writes: UInt64 = 0) {
            self.reads = reads
            self.writes = writes
        }

        package var total: UInt64 { reads &+ writes }

        package mutating func add(_ other: Counts) {
            reads &+= other.reads
            writes &+= other.writes
        }
    }

    /// A key, or the ranges that begin at it.
    package struct Target: Hashable, Sendable {
        package var region: GroupID
        package var space: KeySpace
        package var key: Key
        package var isRange: Bool

        package init(_ key: Key, in space: KeySpace, of region: GroupID, isRange: Bool = false) {
            self.region = region
            self.space = space
            self.key = key
            self.isRange = isRange
        }

        fileprivate var order: (GroupID, String, Key, Int) {
            (region, space.rawValue, key, isRange ? 1 : 0)
        }
    }

    package var regions: [GroupID: Counts] = [:]
    /// Estimates from samples.
    package var keys: [Target: Counts] = [:]

    package init() {}

    /// Adds the counts, and keeps the busiest regions and keys.
    package mutating func add(_ other: LoadReport) {
        for (group, counts) in other.regions { regions[group, default: Counts()].add(counts) }
        for (target, counts) in other.keys { keys[target, default: Counts()].add(counts) }
        if regions.count > Limits.busyRegionsMax {
            let kept = busiestRegions.prefix(Limits.busyRegionsMax)
            regions = Dictionary(uniqueKeysWithValues: kept.map { ($0.key, $0.value) })
        }
        if keys.count > Limits.busyKeysMax {
            let kept = busiestKeys.prefix(Limits.busyKeysMax)
            keys = Dictionary(uniqueKeysWithValues: kept.map { ($0.key, $0.value) })
        }
    }

    package var busiestRegions: [(key: GroupID, value: Counts)] {
        regions.sorted { ($1.value.total, $0.key) < ($0.value.total, $1.key) }
    }

    package var busiestKeys: [(key: Target, value: Counts)] {
        keys.sorted { first, second in
            guard first.value.total == second.value.total else {
                return first.value.total > second.value.total
            }
            return first.key.order < second.key.order
        }
    }
}
