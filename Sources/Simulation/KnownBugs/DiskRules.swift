/// The disk behaviour of those host bugs (`HostBug`) that do more than skip a step.
internal import Base
internal import Node
internal import Raft
internal import Raw
internal import Replication
internal import Storage

extension SimDisk {
    /// Applies the enabled bug to the log and the data after a crash.
    func damage() throws(StorageError) {
        guard let found = try log.recover().first else { return }
        var batch = LogBatch()
        let staged = stages[.first]?.values.map(\.snapshot).max { $0.position < $1.position }
        if bug == .stagedCountsAsRestored, let staged {
            let record = AppliedRecord(group: .first, snapshot: staged).encoded
            var facts = WriteBatch()
            facts.put(.meta, AppliedRecord.key(of: .first), record)
            facts.put(.meta, AppliedRecord.stagedKey(of: .first), record)
            try engine.write(facts, sync: true)
        }
        if bug == .writeGoesAstray, let last = found.entries.last, found.entries.count > 1 {
            let index = found.lastIndex
            let records = try log.entries(
                of: .first, in: index - 1..<index, byteLimit: .max)
            let write = LogWrite(
                token: DurabilityToken(number: 0), firstIndex: index, entries: [last])
            batch.add(write, of: .first, replica: replica) { _ in records[0] }
        }
        if bug == .snapshotLeavesOldLog,
            let applied = try RecoveredReplica.applied(of: .first, in: engine),
            try found.recovered(applied: applied).repair != nil
        {
            batch.setBase(
                GroupBase(replica: replica, snapshot: applied.snapshot), of: .first)
        }
        if !batch.operations.isEmpty { try log.write(batch) }
    }

    /// The batch that is written for an item, as changed by the enabled bug.
    func written(by item: DataItem) -> WriteBatch {
        switch bug {
        case .deleteIsLeftOut: return withoutDeletes(item)
        case .snapshotLacksTime:
            var batch = item.batch
            if case .install = item { batch.delete(.raw, TimeRecord.key) }
            return batch
        case .snapshotClearsOldRange:
            var batch = WriteBatch()
            if case .install = item { batch.deleteRange(.raw, RawSpace.range(.all)) }
            batch.append(item.batch)
            return batch
        default: return item.batch
        }
    }

    /// Implements `deleteIsLeftOut`: store 2 skips the deletes of every third entry.
    private func withoutDeletes(_ item: DataItem) -> WriteBatch {
        guard case .apply(_, let apply) = item, replica.store.number == 2, apply.through % 3 == 0
        else { return item.batch }
        var batch = WriteBatch()
        for operation in item.batch.operations where operation.kind != .delete {
            let key = Key(Bytes(item.batch.arena[operation.key]))
            let value = Bytes(item.batch.arena[operation.value])
            if operation.kind == .put {
                batch.put(operation.family, key, value)
            } else {
                let range = KeyRange(start: key, end: value.isEmpty ? nil : Key(value))
                batch.deleteRange(operation.family, range)
            }
        }
        return batch
    }

    /// Implements `expiryStartsAnew`: delays the expiry of every value.
    func postponeExpiry(byMilliseconds delay: UInt64) throws(StorageError) {
        var moved = WriteBatch()
        _ = try engine.view().scan(.raw, .all, reverse: false, tier: .disk) { key, record in
            do throws(DecodeError) {
                let (valueCount, expiresAt) = try RawRecord.decode(record)
                guard let expiresAt else { return .more }
                let later = WallTime(milliseconds: expiresAt.milliseconds + delay)
                let value = Bytes(record[..<valueCount])
                moved.put(.raw, Key(Bytes(key)), RawRecord.encode(value, expiresAt: later))
                return .more
            } catch {
                return .stop
            }
        }
        if !moved.isEmpty { try engine.write(moved, sync: true) }
    }
}
