/// The storage of the Raft logs of all groups of a store, used for `RaftEffect.persist`.
///
/// The host collects the writes of all groups in one `LogBatch` and writes it with one sync. This
/// protocol is separate from `KeyValueEngine`, because a log is more than a set of keys: a base
/// record contains its start, and only this record distinguishes a compacted log from one with
/// missing entries. The Raft core itself does not know any bytes.
///
/// Two implementations pass the same tests: `RocksLog` on disk, and `MemoryLog`, which loses
/// unsynced writes in a simulated crash.
package import Base
package import Raft
package import Storage

package protocol RaftLogStore: AnyObject, Sendable {
    /// Writes the batch atomically; it is on disk when this returns. Blocks, and is called by one
    /// thread at a time.
    ///
    /// After an error the state of the disk is unknown, so every later write fails with the same
    /// error until the store is opened again.
    func write(_ batch: LogBatch) throws(StorageError)

    /// The records of the entries at these indexes, for followers that lag: as many as fit into
    /// `byteLimit`, but at least one. The result is shorter or empty if the log does not contain
    /// all of them. Blocks; callable from any thread.
    func entries(
        of group: GroupID, in range: Range<LogIndex>, byteLimit: Int
    ) throws(StorageError) -> [Bytes]

    /// All logs, by ascending group. Reads every record, so it is only called at start.
    func recover() throws(StorageError) -> [RecoveredLog]
}

extension RaftLogStore {
    /// The records for an append that was created without them; nil if the log no longer has these
    /// entries. History that this prevents: (1) the records of an append are about to be read, (2)
    /// the next leader overwrites its entries, (3) the store sends the new entries with the old
    /// term, and the follower's log is refused at its next restart.
    package func records(
        of group: GroupID, for append: Append
    ) throws(StorageError) -> [Bytes]? {
        let first = append.previous.index + 1
        let range = first..<first + LogIndex(append.entries.count)
        let records = try entries(of: group, in: range, byteLimit: .max)
        guard records.count == append.entries.count else { return nil }
        do throws(DecodeError) {
            for (record, entry) in zip(records, append.entries) {
                guard try EntryRecord.decode(record).entry == entry else { return nil }
            }
        } catch {
            throw .corrupt("the Raft log, group \(group), from entry \(first) on: \(error)")
        }
        return records
    }
}

/// Writes of any number of groups that one sync makes durable, in order and atomically.
package struct LogBatch: Sendable {
    package enum Operation: Hashable, Sendable {
        /// The start of the log and the replica that owns it. Entries up to that index can be
        /// deleted. This is the first operation of a group.
        case base(GroupID, LogIndex, Range<Int>)
        case hardState(GroupID, Range<Int>)
        /// Deletes every entry from that index on.
        case cut(GroupID, from: LogIndex)
        case entry(GroupID, LogIndex, Range<Int>)
        /// Deletes every record of the group, if it has any. A base follows.
        case erase(GroupID)
    }

    package private(set) var operations: [Operation] = []
    /// The records that the operations' ranges refer to.
    package private(set) var arena: Bytes = []

    package private(set) var entryCount = 0

    package init() {}

    /// The total size of the records.
    package var byteCount: Int { arena.count }

    /// Adds the write of a `RaftEffect.persist`. A snapshot must be installed, with its
    /// `AppliedRecord`, before this batch is written. After a crash between the two steps
    /// `RecoveredLog.recovered` repairs the log; in the opposite order the log would remain without
    /// its data.
    /// - Parameter record: returns the record of the entry at an index, as created by
    ///   `EntryRecord`.
    package mutating func add(
        _ write: LogWrite, of group: GroupID, replica: ReplicaID,
        record: (LogIndex) -> Bytes
    ) {
        if let snapshot = write.snapshot {
            setBase(GroupBase(replica: replica, snapshot: snapshot), of: group)
        }
        if write.snapshot != nil || !write.entries.isEmpty {
            operations.append(.cut(group, from: write.firstIndex))
        }
        for index in write.firstIndex..<write.firstIndex + LogIndex(write.entries.count) {
            let range = append(record(index))
            operations.append(.entry(group, index, range))
        }
        entryCount += write.entries.count
        if let state = write.hardState {
            let range = append(state.encoded)
            operations.append(.hardState(group, range))
        }
    }

    /// Creates or compacts the log of a group: entries up to the index of the base can be deleted.
    package mutating func setBase(_ base: GroupBase, of group: GroupID) {
        let range = append(base.encoded)
        operations.append(.base(group, base.index, range))
    }

    /// Replaces the log of a group by the tombstone of that replica.
    package mutating func destroy(_ replica: ReplicaID, of group: GroupID) {
        var tombstone = GroupBase(replica: replica, snapshot: .empty)
        tombstone.isDestroyed = true
        operations.append(.erase(group))
        setBase(tombstone, of: group)
    }

    package mutating func setHardState(_ state: HardState, of group: GroupID) {
        let range = append(state.encoded)
        operations.append(.hardState(group, range))
    }

    package mutating func cut(_ group: GroupID, from index: LogIndex) {
        operations.append(.cut(group, from: index))
    }

    private mutating func append(_ record: Bytes) -> Range<Int> {
        let start = arena.count
        arena.append(contentsOf: record)
        return start..<arena.count
    }
}
