/// How many voters the leader of region 1 wants for a region, and what keeps that below `replicas`.

package struct CopyGoal: Hashable, Sendable {
    /// The value of the setting `replicas`.
    package var replicas: Int
    /// How many of those voters the number of stores allows.
    package var possible: Int
    /// How many of the `possible` voters remain if no zone may have half of the voters.
    package var voters: Int

    package init(replicas: Int, possible: Int, voters: Int) {
        (self.replicas, self.possible, self.voters) = (replicas, possible, voters)
    }

    /// Why a region has only `count` good copies; nil if it has at least `replicas`.
    func explanation(ofCopies count: Int) -> String? {
        guard count < replicas else { return nil }
        let cause =
            if count < voters {
                "the others are on absent stores, or have not caught up"
            } else if count < possible {
                "with more, one zone would have half of the votes"
            } else {
                "the cluster has no further store"
            }
        return "a region has \(count == 1 ? "1 copy" : "\(count) copies"), although replicas is "
            + "\(replicas): \(cause)"
    }

    /// A warning if the zones reduce the number of failures that a region tolerates. Three copies
    /// tolerate as many as four. Having fewer stores than the default of `replicas` causes no
    /// warning, because the operator has built the cluster that way.
    var warning: Survival.Warning? {
        guard (voters - 1) / 2 < (possible - 1) / 2, let fact = explanation(ofCopies: voters) else {
            return nil
        }
        return Survival.Warning(
            code: "fewer_copies", fact: fact,
            advice: "add stores to the smaller zones, or accept it with martlet settings "
                + "--replicas \(voters)")
    }
}

/// Reports once that the zones cost copies. A new leader of region 1 repeats it.
package struct CopyGoalEvents: Sendable {
    private var last: Survival.Warning?

    package init() {}

    package mutating func follow(_ protection: Protection) -> [PlacementNote] {
        guard protection.goal != nil, protection.fewerCopies != last else { return [] }
        last = protection.fewerCopies
        return last.map { [PlacementNote($0.code, "\($0.fact); \($0.advice)", isWarning: true)] }
            ?? []
    }
}
