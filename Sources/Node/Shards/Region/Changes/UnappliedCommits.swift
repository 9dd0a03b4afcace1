/// What the change feed has to know of the commits that a leader has ordered and not applied:
/// their records of the `ChangeIndex`, and the first version of each log entry.
///
/// The commits of one entry and millisecond share a record, which joins the entry last. A split
/// copies the records of entries in flight from here, because the data does not have them yet.
package import Base
package import Storage
package import Transactions

package struct UnappliedCommits: Sendable {
    /// The records of the next entry.
    private var next: [ChangeIndex.Record] = []
    /// Their size, approximately.
    package private(set) var nextByteCount = 0
    private var inFlight: [(entry: UInt64, record: ChangeIndex.Record)] = []
    /// The first one-phase commit of each entry. Both numbers ascend.
    private var firsts: [(entry: UInt64, version: Timestamp)] = []
    /// Outside region 1: whether the last grant has asked for the index.
    package var isIndexGranted = false

    package init() {}

    /// A one-phase commit joins this entry.
    package mutating func note(_ version: Timestamp, in entry: UInt64) {
        if firsts.last?.entry != entry { firsts.append((entry, version)) }
    }

    /// The last unapplied entry with a one-phase commit up to this version; 0 if there is none.
    package func lastEntry(upTo version: Timestamp) -> UInt64 {
        firsts.last { $0.version <= version }?.entry ?? 0
    }

    /// Adds a commit to the index records of the next entry.
    package mutating func index(_ keys: CommittedKeys, at version: Timestamp) {
        if next.last?.takes(version) != true { next.append(ChangeIndex.Record(at: version.wall)) }
        next[next.count - 1].add(keys, at: version)
        nextByteCount += keys.byteCount
    }

    package var hasRecords: Bool { !next.isEmpty }

    /// Completes the next entry.
    package mutating func store(
        as entry: UInt64, in records: RegionRecords, into batch: inout WriteBatch
    ) {
        for record in next {
            record.store(in: records, into: &batch)
            inFlight.append((entry, record))
        }
        next.removeAll(keepingCapacity: true)
        nextByteCount = 0
    }

    /// The next entry will not be proposed.
    package mutating func discard(_ entry: UInt64) {
        (next, nextByteCount) = ([], 0)
        settled(entry)
    }

    /// The entry is applied or refused.
    package mutating func settled(_ entry: UInt64) {
        inFlight.removeAll { $0.entry == entry }
        firsts.removeAll { $0.entry == entry }
    }

    package func add(to inheritance: inout ChangeIndex.Inheritance) throws(DecodeError) {
        for (_, record) in inFlight { try inheritance.add(record) }
    }
}
