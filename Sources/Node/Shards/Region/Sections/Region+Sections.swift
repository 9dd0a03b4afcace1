/// Keeps the `IndexSections` of a leader, and changes them as an `IndexCoordinator` orders.
///
/// A change passes the `TransactionGate` as a wide write of the keys that it concerns, so no write
/// and no lock spans it. History otherwise: (1) a put is decided without an index, (2) the index
/// is added, and its builder passes the key, (3) the put is applied, and has no entry.
internal import Base
internal import Commands
internal import Messages
internal import Replication
internal import Storage
internal import Transactions

extension Region {
    /// The last sections that were proposed. The gate holds back every write for which the applied
    /// ones differ.
    var sections: IndexSections {
        mutating get { leader?.sections ?? IndexSections() }
    }

    /// The records that the rules of writes are given. A reader thread finds the sections in the
    /// data instead.
    // Hot path: every versioned write. It is `mutating` so that the leadership is not copied.
    @inline(__always)
    var records: RegionRecords { mutating get { leader.records } }

    func storedSections(on shard: borrowing ShardState) throws(StorageError) -> IndexSections {
        guard !range.keys.versioned.isEmpty else { return IndexSections() }
        return try IndexSections(shard.readRecord(.raw, group.records.sectionsKey))
    }

    /// Every change of the leader's sections passes here.
    mutating func adopt(_ new: IndexSections, at now: Instant) {
        if new.isSplitPrepared && !sections.isSplitPrepared || new.surplusKeys != nil {
            leader.preparation.hurry(at: now)
        }
        let records = group.records.with(new)
        admission.hasSections = !new.isEmpty
        admission.uniqueKeys = new.enforcing.map(\.keys)
        leader.sections = new
        leader.knownSections = new.isEmpty ? nil : KnownSections(new)
        leader.records = records
        leader.builder.note(new, at: now)
    }

    /// Proposes the next batch with this record. The log refuses it at once, or else applies it
    /// unless the leadership ends.
    @discardableResult
    mutating func propose(_ new: IndexSections, at now: Now, on shard: inout ShardState) -> Bool {
        let entry = proposals.nextEntry
        proposals.put(group.records.sectionsKey, new.encoded)
        guard proposeNext(at: now, on: &shard) != nil, hasLeadership else { return false }
        adopt(new, at: now.instant)
        leader.entryOfSections = entry
        return true
    }

    // MARK: Orders

    /// Takes an order as far through the gate as it can go now.
    @inline(never)
    mutating func turn(
        of order: SectionOrder, _ write: WriteTask.Handle, at now: Now, on shard: inout ShardState
    ) -> Admission.Turn {
        let keys =
            write == ownOrder(on: shard)
            ? sections.isJoining ? order.keys : sections.keys(cutOffAt: order.keys.start)
            : sections(after: order).keys(differingFrom: sections)
        return admission.enter(write, closing: keys, at: now.instant, on: &shard.work)
    }

    mutating func decide(
        _ order: SectionOrder, _ write: WriteTask.Handle, at now: Now, on shard: inout ShardState
    ) {
        let command = Command.index(.sections(order))
        if let refusal = refusalToDecide(on: shard) ?? range.refusal(ofWrite: command) {
            return abandon(write, refusal, at: now, on: &shard)
        }
        guard write != ownOrder(on: shard) else {
            return decideOwnOrder(write, for: order.keys, at: now, on: &shard)
        }
        // A running split has closed only the keys of the sections that it already knows.
        guard !changes.isSplitting else {
            return abandon(write, .rangeChanging, at: now, on: &shard)
        }
        let next = sections(after: order)
        let rest = range.keys.versioned.end.map { order.keys.intersection(KeyRange(start: $0)) }
        var report = SectionReport(
            rest: rest?.isEmpty == false ? rest : nil, revision: next.revision,
            unfinished: next.unfinished)
        report.fits = leader.builder.fits
        // The report must not tell of an entry that may still be lost.
        if next == sections, leader.entryOfSections <= proposals.settledThrough {
            return answerUnchanged(write, .index(.sections(report)), at: now, on: &shard)
        }
        // A removal has to begin on a full disk too.
        if let refusal = takeSpace(next.encoded.count, freesSpace: true, on: &shard) {
            return abandon(write, refusal, at: now, on: &shard)
        }
        joinNext(write, .index(.sections(report)), at: now, on: &shard)
        propose(next, at: now, on: &shard)
    }

    /// An old order changes nothing. History otherwise: (1) an order is delayed, (2) its index is
    /// removed and forgotten, (3) the order arrives, and the region maintains the index for ever.
    private mutating func sections(after order: SectionOrder) -> IndexSections {
        var next = sections
        guard order.revision >= next.revision else { return next }
        let keys = range.writable.versioned
        next.revision = order.revision
        next.follow(order.indexes.map { IndexSection($0.definition, keys: keys, stage: $0.stage) })
        return next
    }
}
