/// The rules of merges that a known bug leaves out, like those of `PlacementRules`.
internal import Base
internal import Raft
package import Replication
internal import Transactions

package struct MergeRules: Sendable {
    private let mutations: PlacementMutations

    package init(_ mutations: PlacementMutations = PlacementMutations()) {
        self.mutations = mutations
    }

    var inheritsTime: Bool { !mutations.has(.mergeForgetsTime) }
    var inheritsSafePoint: Bool { !mutations.has(.mergeForgetsSafePoint) }
    var marksChangeIndex: Bool { !mutations.has(.mergeForgetsChanges) }

    /// The regions of the running attempt are not thawed, however long its decision takes.
    package func staysFrozen(_ regions: [GroupID]) -> [GroupID] {
        mutations.has(.thawsDuringMerge) ? [] : regions
    }

    func lastIndex(among indexes: [LogIndex]) -> LogIndex {
        mutations.has(.mergeRestartsLog) ? 0 : indexes.reduce(0, max)
    }

    /// The keys of users, and the outcomes and verdicts that are anchored at them.
    func inheritedSpans(of source: RegionDescriptor) -> [KeySpan] {
        RegionDescriptor.spansOfKeys(in: source.range).filter {
            $0.range.start.bytes.first != OutcomeSpace.prefix
                || !mutations.has(.mergeForgetsOutcomes)
        }
    }
}
