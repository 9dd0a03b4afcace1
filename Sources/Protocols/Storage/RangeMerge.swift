/// Plans that compact a key range and as little beside it as possible.
///
/// A compaction takes whole tables, and all tables that they overlap below. One wide table on a
/// high level would therefore rewrite much of the database. So it is first cut at the borders of
/// the range on its own level, which only costs its own size.
package import Base

/// Cuts the tables that cross a border of the range. Level 0 cannot be cut.
package struct BorderCuts: CompactionSteps {
    private let range: KeyRange
    private let lastLevel: Int
    private let tableBytesMax: UInt64
    /// The level and the least key of the last returned step.
    private var position: (level: Int, least: Key) = (0, .least)

    /// - Parameter tableBytesMax: larger tables are not cut.
    package init(of range: KeyRange, downTo lastLevel: Int = .max, tableBytesMax: UInt64 = .max) {
        self.range = range
        self.lastLevel = lastLevel
        self.tableBytesMax = tableBytesMax
    }

    package mutating func next(_ files: [TableFile], baseLevel: Int) -> CompactionStep? {
        let crossing = files.filter {
            $0.level > 0 && $0.level <= lastLevel && ($0.level, $0.least) > position
                && $0.byteCount <= tableBytesMax && $0.crossesBorder(of: range)
        }
        guard let table = crossing.min(by: TableFile.precedes) else { return nil }
        position = (table.level, table.least)
        return CompactionStep(
            tables: [table.number], level: table.level, byteCount: table.byteCount,
            cuts: range.borders)
    }
}

/// Merges all tables of a range down to one level, which is rewritten only once.
package struct RangeMerge: CompactionSteps {
    private enum Stage {
        case level0, cuts, done
    }

    package let range: KeyRange
    package let level: Int
    private let overlapBytesMax: UInt64
    /// The newest table at the start. Newer ones on `level` have been rewritten since.
    private let newest: UInt64
    private var cuts: BorderCuts
    private var stage = Stage.level0

    /// - Parameters:
    ///   - files: the tables of the family at the start.
    ///   - overlapBytesMax: as in `CompactionPlan`.
    package init(_ files: [TableFile], in range: KeyRange, level: Int, overlapBytesMax: UInt64) {
        self.range = range
        self.level = level
        self.overlapBytesMax = overlapBytesMax
        newest = files.map(\.number).max() ?? 0
        cuts = BorderCuts(of: range, downTo: level - 1)
    }

    package mutating func next(_ files: [TableFile], baseLevel: Int) -> CompactionStep? {
        if stage == .level0 {
            stage = .cuts
            let top = files.filter { $0.level == 0 }
            if top.contains(where: { $0.overlaps(range) }) {
                return CompactionStep(
                    merging: top, into: baseLevel, among: files, overlapBytesMax: overlapBytesMax,
                    cuts: baseLevel < level ? range.borders : [])
            }
        }
        guard stage == .cuts else { return nil }
        if let step = cuts.next(files, baseLevel: baseLevel) { return step }
        stage = .done
        let tables = files.filter { $0.level > 0 && $0.level <= level && $0.overlaps(range) }
        // The engine's own compactions may have undone a cut, or have done all the work.
        guard !tables.contains(where: { $0.level < level && $0.crossesBorder(of: range) }),
            tables.contains(where: { $0.level < level || $0.number <= newest })
        else { return nil }
        return CompactionStep(
            merging: tables, into: level, among: files, overlapBytesMax: overlapBytesMax)
    }
}
