/// Chooses the keys that a store measures for a survey of sizes.
///
/// A replica that has not caught up leaves the survey partial. History otherwise: (1) a node
/// crashes before its data is flushed, (2) region 1 serves while another region still replays its
/// log, (3) that region seems empty, (4) an exceeded quota clears.
package import Base
internal import Replication

/// Ranges of stored keys, in their order.
package struct MeasuredSpans: Sendable {
    package fileprivate(set) var all: [KeyRange] = []
    /// The ranges whose replica has caught up. Only they count towards a complete survey.
    package fileprivate(set) var current: [KeyRange] = []
}

extension Shard {
    /// Returns the ranges that this store measures. Only the shard of core 0 knows them.
    /// - Parameter isAlone: whether no other store is asked, because each has every region. All
    ///   replicas are then measured, so that a store without a majority has an estimate.
    package func spansToMeasure(isAlone: Bool) -> MeasuredSpans {
        var spans = MeasuredSpans()
        for region in regions() {
            let group = region.route.region
            let isCurrent = isAlone ? hasCaughtUp(in: group) : leadsWithAllEntries(group)
            if isCurrent { spans.current.extend(by: region.range) }
            if isCurrent || isAlone { spans.all.extend(by: region.range) }
        }
        return spans
    }

    private func hasCaughtUp(in group: GroupID) -> Bool {
        state.store.hasCaughtUp || directory.summary(of: group)?.isCatchingUp == false
    }

    /// A new leader may not have applied the entries of earlier terms yet.
    private func leadsWithAllEntries(_ group: GroupID) -> Bool {
        guard leads(group), let summary = directory.summary(of: group) else { return false }
        return summary.membershipNumber > 0 ? summary.termAsLeader != nil : hasCaughtUp(in: group)
    }
}

extension [KeyRange] {
    fileprivate mutating func extend(by range: KeyRange) {
        if last?.end == range.start { self[count - 1].end = range.end } else { append(range) }
    }
}
