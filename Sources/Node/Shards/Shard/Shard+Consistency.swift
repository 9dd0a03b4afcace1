/// Lets the parts of a shard check their own state. The simulator asks after each turn, and so
/// reports a broken rule before it has led to a wrong response. A real node never asks.
internal import Base
package import Replication

extension Shard {
    /// Describes one broken rule; nil if there is none. The rules hold between two steps.
    /// - Parameter touched: the regions that the last turn may have changed.
    package func inconsistency(in touched: [GroupID]) -> String? {
        for group in touched {
            guard let slot = table.slot(of: group),
                let found = table.regions[slot].inconsistency(with: state.work.groups)
            else { continue }
            return "region \(group.number): \(found)"
        }
        return state.work.groups.inconsistency(among: state.work.writes)
    }
}

extension Region {
    fileprivate func inconsistency(with groups: WriteGroups) -> String? {
        admission.locks.inconsistency ?? admission.keyLocks.inconsistency
            ?? leadership?.oracle.inconsistency(with: groups)
    }
}
