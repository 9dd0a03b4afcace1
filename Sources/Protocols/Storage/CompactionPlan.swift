/// Plans the compaction of a key range in small steps.
///
/// RocksDB compacts a whole range at once: all tables of a level in the range, with all tables that
/// they overlap below. That can be the whole database, for which a full disk has no space, and the
/// database would then refuse all writes. A step of this plan merges one table of a level with the
/// tables that it overlaps on the next, so its size is known before it starts. Level 0 is one step,
/// because its tables overlap each other.
///
/// The tables change between the steps, also because of the engine's own compactions. The plan is
/// therefore a cursor that moves down the levels, and by key through each level. It selects each
/// step from the current tables.
package import Base

/// A table of a storage engine with levels (an LSM tree). From level 1 on, the tables of a level do
/// not overlap.
package struct TableFile: Hashable, Sendable {
    /// The number of the table. Newer tables have higher numbers.
    package var number: UInt64
    package var level: Int
    package var least: Key
    package var greatest: Key
    package var byteCount: UInt64

    package init(number: UInt64, level: Int, least: Key, greatest: Key, byteCount: UInt64) {
        self.number = number
        self.level = level
        self.least = least
        self.greatest = greatest
        self.byteCount = byteCount
    }

    var range: KeyRange { KeyRange(start: least, end: greatest.successor) }

    package func overlaps(_ range: KeyRange) -> Bool {
        range.start <= greatest && range.end.map { least < $0 } ?? true
    }

    func crossesBorder(of range: KeyRange) -> Bool {
        overlaps(range) && !(range.contains(least) && range.contains(greatest))
    }

    /// Orders tables by level and key.
    static func precedes(_ a: TableFile, _ b: TableFile) -> Bool {
        (a.level, a.least) < (b.level, b.least)
    }
}

extension KeyRange {
    package var borders: [Key] { end.map { [start, $0] } ?? [start] }
}

package struct CompactionStep: Hashable, Sendable {
    /// The numbers of the tables that are merged with all tables that they overlap.
    package var tables: [UInt64]
    /// The level of the result.
    package var level: Int
    /// Maximum number of bytes that the step writes before its input is deleted.
    package var byteCount: UInt64
    /// Maximum number of bytes that the engine may then write to move a table of the result one
    /// level down. History: (1) on a disk with little space a small step moved deletions to the
    /// level above the last, (2) the engine at once started to merge them with all data that they
    /// delete.
    package var laterByteCount: UInt64
    /// Keys at which a new table starts, so that each table of the result overlaps only a small
    /// part of the next level. Otherwise a later step would be too large.
    package var cuts: [Key]

    package init(
        tables: [UInt64], level: Int, byteCount: UInt64, laterByteCount: UInt64 = 0,
        cuts: [Key] = []
    ) {
        self.tables = tables
        self.level = level
        self.byteCount = byteCount
        self.laterByteCount = laterByteCount
        self.cuts = cuts
    }

    /// The step that merges `tables` with all that they overlap down to `level`.
    /// - Parameters:
    ///   - files: all tables of the family.
    ///   - cuts: in addition to those that limit the overlap with the next level.
    init(
        merging tables: [TableFile], into level: Int, among files: [TableFile],
        overlapBytesMax: UInt64, cuts: [Key] = []
    ) {
        self.init(tables: tables.map(\.number), level: level, byteCount: 0, cuts: cuts)
        guard let first = tables.min(by: TableFile.precedes) else { return }
        let named = Set(self.tables)
        var (least, greatest) = (first.least, first.greatest)
        var span: KeyRange { KeyRange(start: least, end: greatest.successor) }
        // The inputs of each level widen the span for the next one.
        for current in stride(from: first.level, through: level, by: 1) {
            let above = span
            for file in files where file.level == current {
                guard named.contains(file.number) || current > 0 && file.overlaps(above) else {
                    continue
                }
                byteCount += file.byteCount
                least = min(least, file.least)
                greatest = max(greatest, file.greatest)
            }
        }
        let written = span
        let below = files.lazy.map(\.level).filter { $0 > level }.min()
        let overlapped = files.filter { $0.level == below && $0.overlaps(written) }
        var overlapBytes: UInt64 = 0
        for file in overlapped.sorted(by: TableFile.precedes) {
            if overlapBytes >= overlapBytesMax {
                self.cuts.append(file.least)
                overlapBytes = 0
            }
            overlapBytes += file.byteCount
            laterByteCount = max(laterByteCount, overlapBytes)
        }
        self.cuts.sort()
    }
}

/// A cursor that selects each step of a compaction from the current tables.
package protocol CompactionSteps: Sendable {
    /// Returns the next step, or nil at the end. Every step is returned once, whether the caller
    /// carries it out or not.
    /// - Parameters:
    ///   - files: the current tables of the family.
    ///   - baseLevel: the level to which the engine itself compacts level 0.
    mutating func next(_ files: [TableFile], baseLevel: Int) -> CompactionStep?
}

package struct CompactionPlan: CompactionSteps {
    private let range: KeyRange
    /// Keys at which every step starts a new table.
    private let cuts: [Key]
    /// Maximum size of the overlap of a written table with the next level, except for one more
    /// table.
    private let overlapBytesMax: UInt64
    /// The newest table at the start. On the last level only tables up to this one are rewritten,
    /// because newer ones are the result of a step.
    private let newest: UInt64
    /// The level and the least key of the last returned step.
    private var position: (level: Int, least: Key)?

    /// - Parameter files: the tables of the family at the start.
    package init(
        _ files: [TableFile], in range: KeyRange, overlapBytesMax: UInt64, cuts: [Key] = []
    ) {
        self.range = range
        self.cuts = cuts
        self.overlapBytesMax = overlapBytesMax
        newest = files.map(\.number).max() ?? 0
    }

    package mutating func next(_ files: [TableFile], baseLevel: Int) -> CompactionStep? {
        let files = files.sorted(by: TableFile.precedes)
        let levels = Set(files.map(\.level)).sorted()
        guard let last = levels.last else { return nil }
        let next = files.first { file in
            guard file.overlaps(range) else { return false }
            if let position, (file.level, file.least) <= position { return false }
            // Level 0 is one step.
            if file.level == 0 { return position == nil }
            return file.level < last || file.number <= newest
        }
        guard let next else { return nil }
        position = (next.level, next.least)
        let isTop = next.level == 0
        return CompactionStep(
            merging: isTop ? files.filter { $0.level == 0 } : [next],
            into: isTop ? baseLevel : levels.first { $0 > next.level } ?? next.level,
            among: files, overlapBytesMax: overlapBytesMax, cuts: cuts)
    }
}
