/// The reports whose regions wait for the log of region 1, and the edits that are being written.
///
/// A report is acknowledged only when the applied map has all of its regions. Its store repeats it
/// until then, so a report may be given up at any time.

internal import Base
internal import Placement
internal import Replication
internal import Storage

struct ReportQueue: Sendable {
    struct Waiting: Sendable {
        let store: StoreID
        let number: UInt64
        let arrivedAt: Instant
        var regions: [LedRegion]
    }

    private var waiting: [Waiting] = []
    private var regionCount = 0
    private var writing: [MapEdit] = []

    /// Returns false if the queue is full.
    mutating func add(_ report: Waiting) -> Bool {
        guard regionCount + report.regions.count <= Limits.regionsUnrecorded else { return false }
        waiting.append(report)
        regionCount += report.regions.count
        return true
    }

    /// Adds edits to a batch, the oldest first. Each is computed from the applied map, so one that
    /// concerns the same keys or records as an earlier one waits for the next batch.
    mutating func write(to map: ClusterMap, into batch: inout WriteBatch) {
        var replacedStarts: Set<Key> = []
        var newRanges: [KeyRange] = []
        for report in waiting {
            for region in report.regions {
                guard writing.count < Limits.changesPerStep,
                    batch.byteCount < Limits.mapWriteBytes
                else { return }
                guard let edit = map.edit(for: region, from: report.store) else { continue }
                let range = region.record.region.range
                let starts = edit.replaced.map(\.region.range.start)
                let isNew = edit.replaced.first?.region.range != range
                guard replacedStarts.isDisjoint(with: starts),
                    !isNew || !newRanges.contains(where: range.overlaps)
                else { continue }
                replacedStarts.formUnion(starts)
                if isNew { newRanges.append(range) }
                edit.write(into: &batch)
                writing.append(edit)
            }
        }
    }

    /// Returns the edits of the batch that has ended.
    mutating func finishWrite() -> [MapEdit] {
        defer { writing = [] }
        return writing
    }

    /// Removes the regions that the map has by now, and the reports that have no others. It stops
    /// after as many unrecorded regions as the next batch can take.
    mutating func takeRecorded(
        in map: ClusterMap
    ) -> (regions: [(LedRegion, StoreID)], reports: [Waiting]) {
        var recorded: [(LedRegion, StoreID)] = []
        var unrecorded = 0
        for index in waiting.indices where unrecorded < Limits.changesPerStep {
            let store = waiting[index].store
            waiting[index].regions.removeAll { region in
                guard map.edit(for: region, from: store) == nil else { return false }
                recorded.append((region, store))
                return true
            }
            unrecorded += waiting[index].regions.count
        }
        regionCount -= recorded.count
        return (recorded, take { $0.regions.isEmpty })
    }

    /// Removes reports and returns them.
    mutating func take(where isTaken: (Waiting) -> Bool) -> [Waiting] {
        let taken = waiting.filter(isTaken)
        waiting.removeAll(where: isTaken)
        for report in taken { regionCount -= report.regions.count }
        return taken
    }
}
