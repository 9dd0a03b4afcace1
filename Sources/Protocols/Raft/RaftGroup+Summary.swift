/// What the owner of a group reads after every step, from one call. Each call of a getter from
/// another module copies the whole group.
package import Base

extension RaftGroup {
    package struct Summary: Sendable {
        /// Whether it leads, and the entry at the given index is of its own term.
        package let hasAppliedOwnEntry: Bool
        package let isHandingOver: Bool
        package let hasFollowers: Bool
        package let hasLearners: Bool
        package let membershipNumber: UInt32
        package let nextDeadline: Instant?
    }

    /// It is `mutating` only so that the group is read in place.
    @inline(never)
    package mutating func summary(applied: LogIndex) -> Summary {
        let isServing = role == .leader && trail.term(at: applied) == term
        return Summary(
            hasAppliedOwnEntry: isServing, isHandingOver: isHandingOver, hasFollowers: hasFollowers,
            hasLearners: !membership.learners.isEmpty, membershipNumber: membership.number,
            nextDeadline: nextDeadline)
    }
}
