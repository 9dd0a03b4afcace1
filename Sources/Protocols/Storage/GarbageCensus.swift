/// Estimates the garbage in the tables of a family, and decides which tables are worth compacting.
///
/// RocksDB compacts a level when it is too large, so garbage stays for ever where no new data
/// follows. Here each table has a sample of its records, chosen in proportion to their size. A
/// sampled record is garbage if it has expired, if a newer table hides it, or if it is a deletion.
/// It is charged to the table that has to be rewritten to remove it: a value to its own table, and
/// a deletion to the lowest table that may contain its key.
///
/// **The rule.** A table is rewritten if a quarter of it is garbage, and if the tables above it
/// that have to move are at most ten times as large as that garbage. The bytes written therefore
/// stay in proportion to the bytes freed, however the deletions are scattered.
package import Base

/// A sampled record of a table, compared with the newest record of its key in all tables.
package struct SampledRecord: Hashable, Sendable {
    package enum State: Hashable, Sendable {
        case live(expiresAt: WallTime?)
        /// A newer table deletes or replaces the value.
        case hidden
        case deletion(Key)
    }

    package var state: State
    /// The uncompressed bytes of the table that this record represents.
    package var weight: UInt64

    package init(_ state: State, weight: UInt64) {
        self.state = state
        self.weight = weight
    }
}

package struct GarbageCensus: Sendable {
    private struct Table {
        var file: TableFile
        /// When a new sample is due; nil while the estimate is current.
        var dueAt: Instant?
        /// The engine's sequence number at the last sample.
        var sequence: UInt64 = 0
        /// Bytes on disk, and the expiry time from which on they are garbage: 0 if they are hidden.
        var values: [(byteCount: UInt64, from: WallTime)] = []
        var deletions: [(key: Key, weight: UInt64)] = []
    }

    /// Neighbouring tables of one level with their garbage.
    private struct Run {
        var range: KeyRange
        var level: Int
        var byteCount: UInt64
        var garbageBytes: UInt64
    }

    private let fullTableBytes: UInt64
    private let overlapBytesMax: UInt64
    /// Sorted by level and key.
    private var tables: [Table] = []

    /// - Parameters:
    ///   - fullTableBytes: the size at which a compaction starts a new table.
    ///   - overlapBytesMax: as in `CompactionPlan`.
    package init(fullTableBytes: UInt64, overlapBytesMax: UInt64) {
        self.fullTableBytes = fullTableBytes
        self.overlapBytesMax = overlapBytesMax
    }

    // MARK: Estimates

    /// Adopts the current tables. A new table may hide values, so those below it are sampled again.
    package mutating func update(_ files: [TableFile], at now: Instant) {
        let known = Dictionary(uniqueKeysWithValues: tables.map { ($0.file.number, $0) })
        let added = files.filter { known[$0.number] == nil }
        tables = files.sorted(by: TableFile.precedes).map { file in
            var table = known[file.number] ?? Table(file: file)
            table.file = file
            if known[file.number] == nil {
                table.dueAt = now + Limits.tableAgeBeforeCensus
            } else if table.dueAt == nil,
                added.contains(where: { $0.level <= file.level && $0.overlaps(file.range) })
            {
                table.dueAt = now
            }
            return table
        }
    }

    /// The table that has waited longest for a sample.
    package func nextToSample(at now: Instant) -> TableFile? {
        let due = tables.lazy.filter { $0.dueAt ?? .distantFuture <= now }
        return due.min { $0.dueAt ?? now < $1.dueAt ?? now }?.file
    }

    /// Whether the samples need more time. A wide flush makes all tables due, however many.
    package func isBehind(at now: Instant) -> Bool {
        tables.contains { $0.dueAt.map { $0 + Limits.censusDelayMax < now } ?? false }
    }

    /// - Parameter sequence: the engine's sequence number after the records were compared.
    package mutating func record(_ sample: [SampledRecord], of file: TableFile, sequence: UInt64) {
        guard let index = tables.firstIndex(where: { $0.file.number == file.number }) else {
            return
        }
        var table = Table(file: tables[index].file, sequence: sequence)
        let total = max(1, sample.reduce(0) { $0 + $1.weight })
        for record in sample {
            let byteCount = total.dividingFullWidth(
                file.byteCount.multipliedFullWidth(by: record.weight)
            ).quotient
            switch record.state {
            case .live(nil): break
            case .live(let expiry?): table.values.append((byteCount, expiry))
            case .hidden: table.values.append((byteCount, WallTime(milliseconds: 0)))
            case .deletion(let key): table.deletions.append((key, record.weight))
            }
        }
        tables[index] = table
    }

    // MARK: The rule

    /// The compaction that frees the most among those that are worth their cost.
    /// - Parameters:
    ///   - expired: compactions drop values up to this expiry.
    ///   - baseLevel: the level to which the engine compacts level 0.
    package func choose(expired: WallTime, _ views: OpenViews, baseLevel: Int) -> RangeMerge? {
        let singles = zip(tables, garbage(expired: expired, views)).map { table, garbageBytes in
            Run(
                range: table.file.range, level: table.file.level, byteCount: table.file.byteCount,
                garbageBytes: garbageBytes)
        }
        let candidates = (joined(singles) + singles.filter(hasEnoughGarbage))
            .filter { $0.garbageBytes >= fullTableBytes / Limits.garbageShareOfFullTable }
            .sorted { $0.garbageBytes > $1.garbageBytes }
        guard !candidates.isEmpty else { return nil }
        let files = tables.map(\.file)
        let top = files.filter { $0.level == 0 }
        let topBytes = CompactionStep(
            merging: top, into: baseLevel, among: files, overlapBytesMax: .max
        ).byteCount
        let chosen = candidates.first { run in
            let above = files.filter { $0.level < max(1, run.level) && $0.overlaps(run.range) }
            let cost =
                above.filter { $0.level > 0 }.reduce(0) { $0 + $1.byteCount }
                + (above.contains { $0.level == 0 } ? topBytes : 0)
            return cost <= run.garbageBytes * Limits.upperBytesPerGarbageByte
        }
        return chosen.map {
            RangeMerge(
                files, in: $0.range, level: $0.level == 0 ? baseLevel : $0.level,
                overlapBytesMax: overlapBytesMax)
        }
    }

    private func hasEnoughGarbage(_ run: Run) -> Bool {
        run.garbageBytes * Limits.garbageShare >= run.byteCount
    }

    /// Joins neighbours with enough garbage, so that they share the cost of the tables above.
    private func joined(_ singles: [Run]) -> [Run] {
        var runs: [Run] = []
        var isOpen = false
        for next in singles {
            let follows = isOpen
            isOpen = next.level > 0 && hasEnoughGarbage(next)
            guard isOpen else { continue }
            if follows, let run = runs.last, run.level == next.level,
                run.byteCount + next.byteCount <= fullTableBytes * Limits.tablesRewrittenTogether
            {
                runs[runs.count - 1] = Run(
                    range: KeyRange(start: run.range.start, end: next.range.end), level: run.level,
                    byteCount: run.byteCount + next.byteCount,
                    garbageBytes: run.garbageBytes + next.garbageBytes)
            } else {
                runs.append(next)
            }
        }
        return runs
    }

    /// The garbage that is charged to each table.
    private func garbage(expired: WallTime, _ views: OpenViews) -> [UInt64] {
        var garbage = [UInt64](repeating: 0, count: tables.count)
        // A compaction keeps what an older view still shows, and would be repeated in vain.
        for (index, table) in tables.enumerated() where views.allContain(table.sequence) {
            for value in table.values where value.from <= expired {
                garbage[index] += value.byteCount
            }
            for deletion in table.deletions {
                let lowest = lowestTable(around: deletion.key, below: table.file.level)
                garbage[lowest ?? index] += deletion.weight
            }
        }
        return garbage
    }

    /// The index of the table on the lowest level whose range contains the key.
    private func lowestTable(around key: Key, below top: Int) -> Int? {
        for level in stride(from: tables.last?.file.level ?? 0, to: top, by: -1) {
            var (low, high) = (0, tables.count)
            while low < high {
                let middle = (low + high) / 2
                let file = tables[middle].file
                if (file.level, file.least) <= (level, key) {
                    low = middle + 1
                } else {
                    high = middle
                }
            }
            guard low > 0, tables[low - 1].file.level == level else { continue }
            if key <= tables[low - 1].file.greatest { return low - 1 }
        }
        return nil
    }
}
