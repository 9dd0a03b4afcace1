/// The next batch of a region, and the log entries that it has proposed and not settled.
///
///     add, join ─▶ next batch ─▶ propose ─▶ in flight ─▶ settle: applied, refused or unknown
///
/// What arrives in one turn of the loop, or in several while other entries are in flight, becomes
/// one entry, so that a busy core pays one sync for many writes. Entries are numbered in the order
/// of their proposals, so another part can wait for `nextEntry` before that exists.
///
/// An entry outlives the leadership that proposed it, because the next leader may commit it.
package import Base
internal import DequeModule
internal import Messages
package import Raft
package import Replication
package import Storage
internal import Transactions

package struct Proposals: Sendable {
    package struct Entry: Sendable {
        /// The writes that are answered with it.
        package let writes: [WriteTask.Handle]
        package let number: UInt64
        let proposedAt: Instant
        /// When the first of the writes was decided.
        let beganAt: Instant
        /// The time record in the entry, if it has one.
        let time: TimeRecord?
        /// The region id that is granted when the entry is applied; a nil receiver is this store.
        fileprivate(set) var grant: (allocation: RegionAllocation, receiver: ReplicaID?)?
        fileprivate let byteCount: Int
    }

    /// Bytes of the largest batch whose size is expected again. A wrong guess wastes that much
    /// until its entry is applied.
    private static let expectedBytesMax = 512 << 10

    private var batch = WriteBatch()
    /// The size of the last batch with writes. Growing to it step by step would copy the next.
    private var expected = (count: 0, byteCount: 0)
    private var writes: [WriteTask.Handle] = []
    private var beganAt = Instant.origin
    private var inFlight = Slab<Entry>()
    private var writesInFlight = 0
    /// When the next batch stops waiting for more writes; nil unless it waits.
    package private(set) var waitEnd: Instant?
    private var hasWaitedEnough = false
    private var lastProposedWrites: UInt64 = 0
    package private(set) var bytesInFlight = 0
    /// How many entries this replica has proposed since it started, whatever became of them.
    package private(set) var lastEntry: UInt64 = 0
    /// When the entries were committed that are being applied; kept only while a proposal waits.
    private var commits: Deque<(through: LogIndex, at: Instant)> = []
    var times = LogTimes()

    package init() {}

    // MARK: The next batch

    /// A write without changes may wait for a time record, which is added last.
    package var hasNext: Bool { !batch.isEmpty || !writes.isEmpty }
    package var nextByteCount: Int { batch.byteCount }
    /// The number that the next batch will have.
    package var nextEntry: UInt64 { lastEntry + 1 }

    /// Whether the batch waits another turn, because it has fewer writes than are in flight.
    ///
    /// Every entry costs each store a sync and some messages. Waiting makes entries about 50%
    /// larger under load. A lone write never waits, and no write waits longer than the entries
    /// before it take, or than `Limits.batchingWait`. A batch stops growing at the size that can be
    /// applied on the event loop.
    package var waitsForMore: Bool {
        writes.count < writesInFlight && batch.applyWeight < Limits.appliedAtOnceBytes
            && !hasWaitedEnough
    }

    /// Called at the end of each turn.
    package mutating func limitWait(isDue: Bool, at now: Instant) {
        hasWaitedEnough = isDue && waitEnd ?? .distantFuture <= now
        waitEnd = isDue && waitsForMore ? waitEnd ?? now + Limits.batchingWait : nil
    }

    var hasUnappliedWrites: Bool { writesInFlight > 0 || !writes.isEmpty }

    /// The last entry, or the next one, that has more than records of the region itself.
    package var lastEntryWithWrites: UInt64 { writes.isEmpty ? lastProposedWrites : nextEntry }

    @inline(__always)
    package mutating func add<Value>(_ change: (inout WriteBatch) -> Value) -> Value {
        // The second write reserves, so that a lone one takes little memory.
        if writes.count == 1 { batch.reserve(count: expected.count, byteCount: expected.byteCount) }
        return change(&batch)
    }

    package mutating func put(_ key: Key, _ value: Bytes) { batch.put(.raw, key, value) }

    /// Registers a write whose changes are in the next batch.
    package mutating func join(_ write: WriteTask.Handle, at now: Instant) {
        if writes.isEmpty { beganAt = now }
        writes.append(write)
    }

    /// Makes the next batch an entry in flight.
    /// - Parameter time: the time record that the batch contains.
    package mutating func propose(
        time: TimeRecord?, at now: Instant
    ) -> (id: ProposalID, entry: Entry, batch: WriteBatch) {
        lastEntry += 1
        (waitEnd, hasWaitedEnough) = (nil, false)
        if !writes.isEmpty { lastProposedWrites = lastEntry }
        let entry = Entry(
            writes: writes, number: lastEntry, proposedAt: now, beganAt: beganAt, time: time,
            byteCount: batch.byteCount)
        bytesInFlight += entry.byteCount
        writesInFlight += writes.count
        if !writes.isEmpty, batch.byteCount <= Self.expectedBytesMax {
            expected = (batch.count + batch.count / 8, batch.byteCount + batch.byteCount / 8)
        }
        defer { (batch, writes) = (WriteBatch(), []) }
        return (ProposalID(inFlight.insert(entry).number), entry, batch)
    }

    /// Returns the writes of the batch.
    package mutating func discardNext() -> [WriteTask.Handle] {
        defer { (batch, writes) = (WriteBatch(), []) }
        return writes
    }

    // MARK: Entries in flight

    package var countInFlight: Int { inFlight.count }
    package var idsInFlight: [ProposalID] { inFlight.handles.map { ProposalID($0.number) } }

    subscript(_ id: ProposalID) -> Entry? { inFlight[Slab.Handle(number: id.number)] }

    func contains(_ id: ProposalID) -> Bool { inFlight.contains(Slab.Handle(number: id.number)) }

    /// Every entry up to this number is applied or refused.
    package var settledThrough: UInt64 {
        inFlight.handles.reduce(lastEntry) { min($0, (inFlight[$1]?.number ?? .max) - 1) }
    }

    mutating func grant(_ allocation: RegionAllocation, to receiver: ReplicaID?, by id: ProposalID)
    {
        inFlight[Slab.Handle(number: id.number)]?.grant = (allocation, receiver)
    }

    package mutating func noteCommitted(through index: LogIndex, at now: Instant) {
        if !inFlight.isEmpty { commits.append((index, now)) }
        times.noteCommitted(through: index, at: now)
    }

    /// - Parameter index: where the entry was applied; 0 if it was not.
    /// - Returns: nil if the entry is not in flight.
    package mutating func settle(
        _ id: ProposalID, at index: LogIndex
    ) -> (entry: Entry, committedAt: Instant?)? {
        guard let entry = inFlight.remove(Slab.Handle(number: id.number)) else { return nil }
        bytesInFlight -= entry.byteCount
        writesInFlight -= entry.writes.count
        while let first = commits.first, first.through < index { commits.removeFirst() }
        let committedAt = index > 0 ? commits.first?.at : nil
        if inFlight.isEmpty { commits.removeAll(keepingCapacity: true) }
        return (entry, committedAt)
    }
}
