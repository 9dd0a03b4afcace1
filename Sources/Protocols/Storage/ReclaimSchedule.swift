/// Decides when a full store tries to free space, and in which range: by a flush, and by a
/// compaction of deleted ranges or of everything. The caller passes the time.
///
/// Usually only ranges that were deleted while space was scarce are compacted. Periodically
/// everything is, because overwritten and expired values are not recorded. Each attempt costs reads
/// and writes, so a pause follows. After repeated failures the pause grows.
package import Base

package struct ReclaimSchedule: Sendable {
    /// Minimum pause between two compactions of everything; longer after a long compaction.
    private static let restAfterAll = Duration.seconds(30)
    /// Minimum pause after a compaction of a part, or after a failure.
    private static let restMin = Duration.seconds(1)
    private static let restAfterFailureMax = Duration.seconds(64)
    /// Pause in relation to the duration of the compaction, which limits the share of time for
    /// compactions.
    private static let restPerTime = (all: 10, part: 2)

    private static let nothing = KeyRange(start: .least, end: .least)

    /// A write was refused since the last attempt.
    private var hasRefused = false
    /// The span of all keys that were deleted since then.
    private var deleted = nothing
    /// The time of the first deletion that no flush has written since.
    private var oldestDeletion: Instant?
    private var isUnderWay = false
    private var failures = 0
    private var mayStartAt = Instant.origin
    private var mayTakeAllAt = Instant.origin

    package init() {}

    package mutating func noteRefusal() { hasRefused = true }

    /// Records that a batch deletes something, with or without enough space.
    package mutating func noteDeletion(by batch: WriteBatch, at now: Instant) {
        guard oldestDeletion == nil, batch.operations.contains(where: { $0.kind != .put }) else {
            return
        }
        oldestDeletion = now
    }

    /// Whether to flush now, so that a compaction can free the space of what was deleted. Without
    /// further writes, deletions would stay in memory and the deleted data on the disk.
    package mutating func startFlush(at now: Instant) -> Bool {
        guard let since = oldestDeletion, since + Limits.deletionUnflushed <= now else {
            return false
        }
        oldestDeletion = nil
        return true
    }

    package mutating func noteDeletes(of batch: WriteBatch) {
        guard deleted != .all else { return }
        for operation in batch.operations where operation.family == .raw {
            switch operation.kind {
            case .put: continue
            case .delete:
                let key = Key(Bytes(batch.arena[operation.key]))
                deleted.extend(to: KeyRange(start: key, end: key.successor))
            case .deleteRange: deleted.extend(to: batch.range(of: operation))
            }
        }
    }

    /// Returns the range to compact after a flush, or nil if neither is necessary. After a refusal
    /// the range may be empty: data in memory counts with its full size and becomes smaller when it
    /// is flushed. Only one attempt runs at a time, until `succeeded` or `failed` is called.
    package mutating func start(at now: Instant, isFull: Bool) -> KeyRange? {
        guard !isUnderWay, isFull || hasRefused, mayStartAt <= now else { return nil }
        let takesAll = mayTakeAllAt <= now
        guard takesAll || !deleted.isEmpty || hasRefused else { return nil }
        defer {
            isUnderWay = true
            hasRefused = false
            deleted = Self.nothing
        }
        return takesAll ? .all : deleted
    }

    package mutating func succeeded(_ range: KeyRange, at now: Instant, after duration: Duration) {
        isUnderWay = false
        failures = 0
        mayStartAt = now + max(Self.restMin, duration * Self.restPerTime.part)
        if range == .all {
            mayTakeAllAt = now + max(Self.restAfterAll, duration * Self.restPerTime.all)
        }
    }

    /// The compaction failed or was incomplete because of a lack of space.
    package mutating func failed(_ range: KeyRange, at now: Instant, after duration: Duration) {
        isUnderWay = false
        hasRefused = true
        if range != .all || mayTakeAllAt > now { deleted.extend(to: range) }
        let rest = min(Self.restMin * (1 << min(failures, 6)), Self.restAfterFailureMax)
        let perTime = range == .all ? Self.restPerTime.all : Self.restPerTime.part
        mayStartAt = now + max(rest, duration * perTime)
        failures += 1
    }
}

extension KeyRange {
    /// Extends the range to the smallest one that contains both.
    fileprivate mutating func extend(to other: KeyRange) {
        guard !other.isEmpty else { return }
        guard !isEmpty else {
            self = other
            return
        }
        start = min(start, other.start)
        end = end.flatMap { end in other.end.map { max(end, $0) } }
    }
}
