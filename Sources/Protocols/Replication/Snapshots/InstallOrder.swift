/// The order of log writes around a snapshot. The log of a group may start after a snapshot only
/// when this is installed in the data, and later log writes of the group wait until then. Other
/// groups continue.
package import Raft

package struct InstallOrder<Item: Sendable>: Sendable {
    /// A snapshot that has to be installed before its item is written to the log.
    package struct Install: Sendable {
        package var item: Item
        package var group: GroupID
        package var snapshot: SnapshotIdentity
    }

    /// The groups that install a snapshot, with their later items.
    private var waiting: [GroupID: [Item]] = [:]
    /// The last snapshot of each group that was installed since the start. A write with the same
    /// snapshot does not wait.
    private var installed: [GroupID: SnapshotIdentity] = [:]

    package init() {}

    /// Whether no group installs a snapshot.
    package var isIdle: Bool { waiting.isEmpty }

    /// Returns the items that can be written to the log now, and the snapshots to install.
    /// - Parameter describe: returns the group of an item, and the snapshot in its write, if any.
    package mutating func sort(
        _ items: [Item], describe: (Item) -> (GroupID, SnapshotIdentity?)
    ) -> (log: [Item], installs: [Install]) {
        var log: [Item] = []
        var installs: [Install] = []
        for item in items {
            let (group, snapshot) = describe(item)
            if waiting[group] != nil {
                waiting[group]?.append(item)
            } else if let snapshot, snapshot != installed[group] {
                waiting[group] = []
                installs.append(Install(item: item, group: group, snapshot: snapshot))
            } else {
                log.append(item)
            }
        }
        return (log, installs)
    }

    /// The group's replica is destroyed, after all of its writes have ended. A later one may
    /// receive the same snapshot again.
    package mutating func forget(_ group: GroupID) { installed[group] = nil }

    /// The snapshot is installed. Returns the items that have waited; one with another snapshot has
    /// to wait again.
    package mutating func finish(_ snapshot: SnapshotIdentity, of group: GroupID) -> [Item] {
        installed[group] = snapshot
        return waiting.removeValue(forKey: group) ?? []
    }
}
