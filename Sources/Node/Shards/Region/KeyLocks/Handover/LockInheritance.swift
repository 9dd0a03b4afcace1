/// The locks that the last leader has left, while they are loaded over several turns.
///
/// The `Leadership` begins only afterwards, so no request sees a part of them. Nothing changes the
/// record in a term before that.
package import Base
package import Raft
internal import Replication
package import Storage
internal import Transactions

package struct LockInheritance: Sendable {
    /// The locks with short keys in a part of the record that has the weight 1.
    private static let locksPerWeight = 20

    let term: Term
    package private(set) var isComplete = false
    private(set) var lines = LockLines()
    private(set) var reader: LockHandover.Reader
    private let range: KeyRange
    /// The waiters of the last line that have no place yet.
    private var rest: (key: Key, waiters: ArraySlice<LockHandover.Waiter>) = (.least, [])

    /// Returns nil if the read has found no record.
    package init?(_ found: Lookup, of range: KeyRange, in term: Term) throws(StorageError) {
        guard let reader = try LockHandover.Reader(found) else { return nil }
        (self.reader, self.range, self.term) = (reader, range, term)
    }

    /// Loads lines of about this weight.
    package mutating func goOn(_ weight: Int, at now: Instant) throws(StorageError) {
        // A large table takes as long to prepare as its record to read, so each has its own turn.
        if weight > 0, lines.all.isEmpty { lines.expect(keys: reader.weight * Self.locksPerWeight) }
        var left = weight
        while left > 0, !isComplete {
            if let waiter = rest.waiters.popFirst() {
                add(waiter, at: rest.key, now: now)
                left -= 1
            } else if let line = try reader.next() {
                left -= line.weight - line.waiters.count
                guard range.contains(line.key) else { continue }
                for grant in line.grants { lines.add(grant, at: line.key) }
                rest = (line.key, line.waiters[...])
            } else {
                isComplete = true
            }
        }
    }

    private mutating func add(_ waiter: LockHandover.Waiter, at key: Key, now: Instant) {
        let isHolder = waiter.isTaker && lines.heldKeys[waiter.id]?.contains(key) == true
        let claim: LockLines.Claim = !waiter.isTaker ? .passage : isHolder ? .upgrade : .lock
        lines.append(
            .init(key: key, id: waiter.id, claim: claim, mode: waiter.mode, end: now + waiter.wait))
    }
}

extension Region {
    /// Returns false while the record needs further turns.
    mutating func loadHandover(at now: Now, on shard: borrowing ShardState) throws(StorageError)
        -> Bool
    {
        if inheritance?.term != term {
            dropInheritance()
            let found = try storedHandover(on: shard)
            inheritance = try LockInheritance(found, of: range.keys.versioned, in: term)
            // The read of a large record is enough for one turn.
            let spent = inheritance?.reader.weight ?? 0
            try inheritance?.goOn(settings.handedOverPerTurn - spent, at: now.instant)
        }
        return inheritance?.isComplete != false
    }

    /// A recent record is in a memtable, from which a scan copies it once and a get twice.
    private func storedHandover(on shard: borrowing ShardState) throws(StorageError) -> Lookup {
        let key = LockHandover.key(of: group)
        var found = Lookup.missing
        let outcome = try shard.engine.latest.scan(
            .raw, KeyRange(only: key), reverse: false, tier: .cached
        ) { _, value in
            found = .found(Bytes(value))
            return .more
        }
        return outcome == .complete ? found : try shard.readRecord(.raw, key)
    }

    mutating func inheritLocks(at now: Now) -> HandoverState {
        guard let found = inheritance.take() else { return .absent }
        admission.keyLocks.inherit(found, at: now.instant)
        return .obsolete(eraseAt: now.instant)
    }

    fileprivate mutating func dropInheritance() {
        if let lines = inheritance.take()?.lines { admission.keyLocks.discard(lines) }
    }
}

extension LockInheritance: RegionPart {
    static func deadline(in region: inout Region) -> Instant? {
        guard !region.hasLeadership, let isComplete = region.inheritance?.isComplete else {
            return nil
        }
        return isComplete && region.status.isServing ? nil : .origin
    }

    static func wake(in region: inout Region, at now: Now, on shard: inout ShardState) {
        guard deadline(in: &region) != nil else { return }
        guard region.status.isServing, shard.failure == nil else { return region.dropInheritance() }
        do throws(StorageError) {
            let weight = region.settings.handedOverPerTurn
            try region.inheritance?.goOn(weight, at: now.instant)
        } catch {
            region.dropInheritance()
            return shard.effects.append(.damaged(error))
        }
        region.updateLeadership(at: now, on: &shard)
    }
}
