/// What a leader does about an order of the planner.
///
/// An order names the range and the membership on which it was decided. History without that: (1)
/// one planner orders the removal of X, and the order is delayed, (2) the next planner removes Y,
/// (3) both take effect. The planner repeats its orders, so one that cannot be carried out now is
/// dropped.

package import Placement
package import Raft
internal import Replication

package enum MoveStep: Hashable, Sendable {
    case change([MembershipChange])
    /// This leader has to leave, so another voter carries out the order.
    case handOver
    case transfer(to: ReplicaID)
    case wait

    /// - Parameter responsive: the members that are alive and have nearly all entries.
    package init(
        _ step: MoveOrder.Step, of own: ReplicaID, in membership: Membership,
        responsive: [ReplicaID]
    ) {
        var changes: [MembershipChange] = []
        var leaving: ReplicaID?
        switch step {
        case .addLearner(let store):
            let id = ReplicaID(on: store, generation: membership.nextNumber)
            self = membership.member(on: store) == nil ? .change([.addLearner(id)]) : .wait
            return
        case .promote(let learner, let voter):
            guard membership.learners.contains(learner), responsive.contains(learner) else {
                self = .wait
                return
            }
            changes = [.addVoter(learner)]
            // The only voter has no store to hand over to yet.
            leaving = membership.voters.ids == [own] ? nil : voter
        case .remove(let member): leaving = member
        case .split:
            self = .wait
            return
        case .lead(let store):
            let voter = responsive.first { $0.store == store && membership.isVoter($0) }
            self = voter.map { .transfer(to: $0) } ?? .wait
            return
        }
        guard leaving != own else {
            self = .handOver
            return
        }
        if let leaving { changes.append(.remove(leaving)) }
        self =
            Self.canCommit(changes, in: membership, responsive + [own]) ? .change(changes) : .wait
    }

    /// A membership without a responsive majority could neither commit nor be undone.
    private static func canCommit(
        _ changes: [MembershipChange], in membership: Membership, _ responsive: [ReplicaID]
    ) -> Bool {
        let next = Result { () throws(MembershipError) in try membership.applying(changes) }
        guard case .success(let next) = next else { return false }
        return next.tally { responsive.contains($0) } == .won
    }
}
