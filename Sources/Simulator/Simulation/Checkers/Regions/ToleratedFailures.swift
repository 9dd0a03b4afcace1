/// Whenever a failure is called tolerated, every region stays writable without any one store.
///
/// It judges by the logs of the replicas, and not by what their leader believes. A voter can
/// acknowledge a write if it runs and has what was committed a moment ago. After a failure,
/// one such voter has to reach a majority of them.
package import Base
package import Raft
package import Replication

package struct ToleratedFailures: Sendable {
    package struct Region: Sendable {
        let group: GroupID
        let commit: LogIndex
        /// The end of the log of each voter; nil for one that does not run.
        let voters: [LogIndex?]
        /// The links that pass nothing, between positions in `voters`.
        let cuts: Set<Link>

        package init(_ group: GroupID, commit: LogIndex, voters: [LogIndex?], cuts: Set<Link>) {
            (self.group, self.commit, self.voters, self.cuts) = (group, commit, voters, cuts)
        }

        fileprivate func hasMajority(among able: [Int]) -> Bool {
            able.contains { leader in
                able.count { cuts.isDisjoint(with: Link.between(leader, $0)) } > voters.count / 2
            }
        }
    }

    /// The time that a leader may need to notice a fault.
    private let grace: Duration
    /// The commit index that each region had a while ago.
    private var earlier: [GroupID: (commit: LogIndex, at: Instant)] = [:]

    package init(grace: Duration) { self.grace = grace }

    package mutating func check(_ region: Region, isTolerated: Bool, at now: Instant) -> Violation?
    {
        let (commit, since) = earlier[region.group] ?? (region.commit, now)
        let able = region.voters.indices.filter { region.voters[$0].map { $0 >= commit } == true }
        let survivesEach = region.voters.indices.allSatisfy { failed in
            region.hasMajority(among: able.filter { $0 != failed })
        }
        guard !survivesEach else {
            earlier[region.group] = nil
            return nil
        }
        earlier[region.group] = (commit, since)
        guard isTolerated, now >= since + grace else { return nil }
        return Violation(
            checker: .health,
            message: "a failure is called tolerated, but \(able.count) of the "
                + "\(region.voters.count) voters of region \(region.group) have entry \(commit), "
                + "and \(region.cuts.count) links between them are cut")
    }
}
