/// The keys that a leader's cleanup still has to look at, so that it need not read all the others.
///
/// A version makes garbage when the safe point reaches it: the older versions of its key, and
/// itself if it is a deletion. The keys are therefore kept in periods, each of which is due from
/// its oldest version on, and forgotten by the first pass at or above its newest one.
///
/// A pass over all keys adds those that earlier leaders have written above the safe point.
package import Base
package import Storage
package import Transactions

package struct UncleanedWrites: Sendable {
    private struct Period: Sendable {
        var writes: WrittenGroups
        /// It takes the writes before this time.
        var end = WallTime(milliseconds: 0)
        /// The safe point from which on the next pass has to look at it.
        var dueAt = Timestamp.newest
        /// The last log entry with one of the writes. History: (1) a late commit has a version
        /// below the safe point, (2) a pass reads the key before the entry is applied, and forgets
        /// it, (3) the older version stays.
        var entry: UInt64 = 0

        mutating func add(_ other: Period) {
            writes.add(other.writes)
            (end, dueAt) = (max(end, other.end), min(dueAt, other.dueAt))
            entry = max(entry, other.entry)
        }
    }

    private let settings: CleanupSettings
    /// The first one has what passes over all keys have found, and the last one the latest writes.
    private var periods: [Period] = []
    private var hasFoundKeys = false

    package init(settings: CleanupSettings) { self.settings = settings }

    package var isEmpty: Bool { periods.isEmpty }
    package var byteCount: Int { periods.reduce(0) { $0 + $1.writes.byteCount } }
    /// See `WrittenGroups.owedBytes`.
    var owedBytes: Int { periods.indices.reduce(0) { $0 + periods[$1].writes.owedBytes } }

    /// The leader proposes this batch.
    // Hot path: every log entry.
    package mutating func note(_ batch: WriteBatch, entry: UInt64) {
        WrittenGroups.forEachRange(in: batch) { first, last, versions in
            let time = versions.newest.wall
            if periods.isEmpty || periods[periods.count - 1].end <= time { beginPeriod(at: time) }
            let index = periods.count - 1
            periods[index].writes.add(first, through: last, versions)
            periods[index].dueAt = min(periods[index].dueAt, versions.oldest)
            periods[index].entry = entry
        }
    }

    /// A pass over all keys has found these versions above the safe point.
    package mutating func note(found: WrittenGroups) {
        guard !found.isEmpty else { return }
        if !hasFoundKeys { periods.insert(emptyPeriod, at: 0) }
        hasFoundKeys = true
        periods[0].add(Period(writes: found, dueAt: found.oldest))
    }

    /// The keys for a pass that begins now, and will be completed.
    /// - Parameters:
    ///   - settled: the data contains every entry up to this one, unless it was refused.
    ///   - isThrifty: a period waits until all of it is due, so that its credit is spent once.
    ///     Only a very long history has periods that cannot wait for that.
    package mutating func takeDue(
        at safePoint: Timestamp, settledThrough settled: UInt64, isThrifty: Bool
    ) -> WrittenGroups {
        // The periods bound it.
        var due = WrittenGroups(capacity: .unbounded)
        for index in periods.indices.reversed() where periods[index].dueAt <= safePoint {
            let writes = periods[index].writes
            let length = writes.newest.wall.elapsed(since: writes.oldest.wall)
            if isThrifty, writes.newest > safePoint, length < settings.postponedMax { continue }
            due.add(writes)
            if writes.newest <= safePoint, periods[index].entry <= settled {
                periods.remove(at: index)
                if index == 0 { hasFoundKeys = false }
                continue
            }
            let pause = (writes.newest.rawValue - writes.oldest.rawValue) / Limits.passesPerPeriod
            periods[index].dueAt = min(
                writes.newest, Timestamp(rawValue: safePoint.rawValue + pause))
        }
        return due
    }

    private var emptyPeriod: Period {
        let credit = settings.bytesReadPerVersion
        return Period(
            writes: WrittenGroups(capacity: settings.writtenKeys, creditPerVersion: credit))
    }

    /// A long history has more rounds than periods, so the two shortest neighbours are joined.
    @inline(never)
    private mutating func beginPeriod(at time: WallTime) {
        func length(from index: Int) -> UInt64 {
            let (one, next) = (periods[index].writes, periods[index + 1].writes)
            return max(one.newest, next.newest).rawValue - min(one.oldest, next.oldest).rawValue
        }
        if periods.count >= Limits.periodsOfWrites,
            let index = periods.indices.dropLast().min(by: { length(from: $0) < length(from: $1) })
        {
            let next = periods.remove(at: index + 1)
            periods[index].add(next)
        }
        var period = emptyPeriod
        let milliseconds = max(1, settings.roundPause.wholeNanoseconds / 1_000_000)
        period.end = WallTime(milliseconds: time.milliseconds + milliseconds)
        periods.append(period)
    }
}

extension Limits {
    /// Number of periods in which a leader keeps written keys: one for each round of the default
    /// history, and some for the delay of a round. With `writtenGroups` they take at most
    /// 1.5 MiB.
    package static let periodsOfWrites = 13
    /// Number of passes that look at a period while the safe point moves through it. This matters
    /// only for periods of many rounds, whose garbage is then late by that share of the period.
    static let passesPerPeriod: UInt64 = 16
}
