/// A committed entry is synced on a majority of the voters, in both halves of a joint membership,
/// so that it survives the loss of any minority (Raft §5.3; docs/dev/bugs-of-other-systems.md
/// rows 2, 5, 14 to 16, 18 and 19).
package import Raft

package struct Commitment {
    package init() {}

    /// Returns a violation if the entry must not count as committed.
    /// - Parameter isDurable: whether the entry would survive a crash of the replica now.
    package func commits(
        _ index: LogIndex, as membership: Membership, _ isDurable: (ReplicaID) -> Bool
    ) -> String? {
        let holders = membership.everyone.filter(isDurable)
        for voters in [membership.voters, membership.outgoing] where !voters.ids.isEmpty {
            let count = voters.ids.filter(holders.contains).count
            if count * 2 <= voters.ids.count {
                return "entry \(index) counts as committed but is on \(count) of the "
                    + "\(voters.ids.count) disks of its voters"
            }
        }
        return nil
    }
}
