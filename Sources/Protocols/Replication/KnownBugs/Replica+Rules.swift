/// The rules of a replica that a known bug can break, each as a function that is named after the
/// correct rule.
///
/// Only this file of the target asks for the switches (`RaftMutation`). `RaftGroup+Rules` has the
/// rules of the consensus itself.
internal import Raft

extension Replica {
    /// Whether a record in memory belongs to the entry at its index. One of another term belongs to
    /// an entry that was overwritten (docs/dev/bugs-of-other-systems.md row 23).
    func isRecord(_ item: Item, of entry: Entry) -> Bool {
        item.term == entry.term || raft.settings.mutations.has(.keepsOldRecords)
    }

    /// Whether the splits in the log are applied before a snapshot replaces it. `commitSplits`
    /// shows how their keys would be lost otherwise.
    var appliesSplitsBeforeSnapshot: Bool { !raft.settings.mutations.has(.snapshotDiscardsSplit) }

    /// Whether the data can be read. It cannot while a snapshot is being installed
    /// (docs/dev/bugs-of-other-systems.md row 45).
    package var isReadable: Bool {
        snapshotsUnderWay.isEmpty || raft.settings.mutations.has(.readsDuringSnapshot)
    }

    /// Whether a read whose index the leader has confirmed may run: when that index is applied.
    func mayAnswerRead(at index: LogIndex) -> Bool {
        index <= applied
            || raft.settings.mutations.has(.readsDuringSnapshot) && !snapshotsUnderWay.isEmpty
    }
}
