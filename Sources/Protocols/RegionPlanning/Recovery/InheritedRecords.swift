/// The records of a region that a recovery cuts out of a larger one. It inherits what the child of
/// a split does (`RegionSplit`). But a recovery cannot wait for locks and for the intent of a range
/// delete, so it divides them.
internal import Base
internal import Replication
internal import Storage
internal import Transactions

struct InheritedRecords {
    private let region: RegionDescriptor
    private let source: RegionDescriptor

    init(of region: RegionDescriptor, from source: RegionDescriptor) {
        self.region = region
        self.source = source
    }

    func write(from view: any EngineView, into batch: inout WriteBatch) throws(StorageError) {
        let (group, parent) = (region.route.region, source.route.region)
        let stored = try TimeRecord(view.get(.raw, TimeRecord.key(of: parent), tier: .disk))
        var time = stored ?? TimeRecord()
        time.bound = WallTime(milliseconds: 0)
        batch.put(.raw, TimeRecord.key(of: group), time.encoded)

        let old = try DeletionRecord(of: parent, in: view, tier: .disk) ?? DeletionRecord()
        var deletion = DeletionRecord()
        if var intent = old.intent {
            intent.keys = intent.keys.intersection(region.rawRange)
            if !intent.keys.isEmpty { deletion.intent = intent }
        }
        // A scan reads twice across a border whose two marks differ.
        if region.range.start == source.range.start { deletion.marks.start = old.marks.start }
        if deletion != DeletionRecord() {
            batch.put(.raw, DeletionRecord.key(of: group), deletion.encoded)
        }

        let restores = try RestoreRecord(view.get(.raw, RestoreRecord.key(of: parent), tier: .disk))
        if restores != RestoreRecord() {
            batch.put(.raw, RestoreRecord.key(of: group), restores.encoded)
        }

        let keys = region.versionedRange
        guard !keys.isEmpty else { return }
        ExpiryIndex.addBacklog(keys, of: group.records, to: &batch)
        for lock in try PartLock.all(of: source.versionedRange, in: view, tier: .disk) ?? [] {
            guard var part = lock.part(in: keys), part != lock || !lock.values.isEmpty else {
                continue
            }
            // The region has no closed version that could name these keys.
            part.storeIntents(into: &batch)
            batch.put(.raw, part.id.lockKey, part.encoded)
        }
    }
}

extension PartLock {
    /// The lock of these keys alone; nil if it has none of them. It asks the same primary for its
    /// verdict. History without it: (1) a lock covers `a` and `z`, (2) the recovery takes `a` from
    /// another copy, (3) the intent of `z` has no lock, and is never resolved.
    fileprivate func part(in keys: KeyRange) -> PartLock? {
        var part = self
        part.written = written.filter(keys.contains)
        part.values = zip(written, values).filter { keys.contains($0.0) }.map(\.1)
        part.footprint = Transaction.Footprint(
            keys: footprint.keys.filter(keys.contains),
            ranges: footprint.ranges.map(keys.intersection).filter { !$0.isEmpty })
        if keys.contains(id.anchor) { return part }
        guard let anchor = part.written.first else { return nil }
        (part.id.anchor, part.name, part.secondaries) = (anchor, nil, [])
        return part
    }
}
