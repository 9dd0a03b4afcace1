/// The stored state of single keys, with the changes of the earlier members of a group.
internal import Base
internal import Raw
internal import Storage
internal import Transactions

final class GroupView: EngineView {
    /// They are read back from the next batch, so a member that was refused has left none.
    struct Changes {
        /// By the stored key, or for versions by what their stored keys share.
        fileprivate var records: [Key: Lookup] = [:]

        mutating func add(_ batch: borrowing WriteBatch, from start: Int) {
            for operation in batch.operations[start...] {
                let (key, value) = (batch.arena[operation.key], batch.arena[operation.value])
                if key.first == VersionedSpace.prefix {
                    let order = key.suffix(VersionGroup.orderCount)
                    var record = Bytes(capacity: value.count + order.count)
                    record.append(contentsOf: value)
                    record.append(contentsOf: order)
                    records[Key(Bytes(key.dropLast(order.count)))] = .found(record)
                } else if key.first != OutcomeSpace.prefix, key.first != IndexSection.space {
                    records[Key(Bytes(key))] =
                        operation.kind == .put ? .found(Bytes(value)) : .missing
                }
            }
        }
    }

    private let base: any EngineView
    private let changes: Changes

    init(_ changes: Changes, over base: any EngineView) {
        (self.changes, self.base) = (changes, base)
    }

    func get(_ family: ColumnFamily, _ key: Key, tier: ReadTier) throws(StorageError) -> Lookup {
        if let changed = changes.records[key] { return changed }
        return try base.get(family, key, tier: tier)
    }

    func newest(of group: Key, tier: ReadTier) throws(StorageError) -> Lookup {
        if let changed = changes.records[group] { return changed }
        return try base.newest(of: group, tier: tier)
    }

    /// Only for recorded outcomes, which no two members share.
    func scanGroup(
        from start: Key, tier: ReadTier,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome {
        guard start.bytes.first == OutcomeSpace.prefix else { return .notCached }
        return try base.scanGroup(from: start, tier: tier, visit)
    }

    /// A member that scans is decided alone.
    func scan(
        _ family: ColumnFamily, _ range: KeyRange, reverse: Bool, tier: ReadTier,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome { .notCached }
}
