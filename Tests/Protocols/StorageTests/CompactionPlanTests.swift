// What a plan of compactions rewrites, checked on random arrangements of tables that a model of the
// engine merges.
import Base
import Storage
import Testing

/// Tables as sets of keys of one byte; a key is one byte of the table's size.
private struct ModelTables {
    private struct Table {
        var level: Int
        var keys: [UInt8]
    }

    private var tables: [UInt64: Table] = [:]
    private var nextNumber: UInt64 = 1

    var files: [TableFile] {
        tables.map { number, table in
            TableFile(
                number: number, level: table.level, least: Key([table.keys[0]]),
                greatest: Key([table.keys[table.keys.count - 1]]),
                byteCount: UInt64(table.keys.count))
        }
    }

    var levels: [Int] { tables.values.map(\.level) }

    mutating func add(_ level: Int, _ keys: [UInt8]) {
        tables[nextNumber] = Table(level: level, keys: keys)
        nextNumber += 1
    }

    func overlaps(_ number: UInt64, _ range: KeyRange) -> Bool {
        tables[number]?.keys.contains { range.contains(Key([$0])) } ?? false
    }

    /// Merges as the engine does: the tables with all that they overlap down to the level.
    /// - Returns: the tables that are gone.
    mutating func take(_ step: CompactionStep) -> (gone: Set<UInt64>, byteCount: UInt64) {
        let named = step.tables.compactMap { tables[$0] }
        var gone = Set(step.tables)
        for level in max(1, named.map(\.level).min() ?? 0)...step.level {
            let inputs = gone.compactMap { tables[$0] }.filter { $0.level <= level }
            let keys = inputs.flatMap(\.keys)
            guard let least = keys.min(), let greatest = keys.max() else { continue }
            for (number, table) in tables where table.level == level {
                if table.keys[0] <= greatest, table.keys[table.keys.count - 1] >= least {
                    gone.insert(number)
                }
            }
        }
        let inputs = gone.compactMap { tables.removeValue(forKey: $0) }
        let merged = Set(inputs.flatMap(\.keys)).sorted()
        var rest = merged[...]
        for cut in step.cuts.map({ $0.bytes[0] }) + [UInt8.max] {
            let part = rest.prefix { $0 < cut || cut == .max }
            rest = rest.dropFirst(part.count)
            if !part.isEmpty { add(step.level, Array(part)) }
        }
        return (gone, inputs.reduce(0) { $0 + UInt64($1.keys.count) })
    }
}

@Suite struct CompactionPlanTests {
    private static let overlapBytesMax: UInt64 = 20

    /// Three tables of level 0 that overlap each other, and levels from 4 to 6, the more the lower.
    private func arrangement(_ generator: inout SeededGenerator) -> ModelTables {
        var tables = ModelTables()
        for (level, count) in [(4, 10), (5, 50), (6, 200)] where !generator.chance(1, in: 4) {
            let keys = (0..<UInt8(200)).filter { _ in
                UInt64.random(in: 0..<200, using: &generator) < count
            }
            for start in stride(from: 0, to: keys.count, by: 7) {
                tables.add(level, Array(keys[start..<min(start + 7, keys.count)]))
            }
        }
        for _ in 0..<Int.random(in: 0...3, using: &generator) {
            tables.add(0, (0..<UInt8(200)).filter { _ in generator.chance(1, in: 20) } + [210])
        }
        return tables
    }

    @Test(arguments: 1...200 as ClosedRange<UInt64>)
    func allOfTheRangeIsRewrittenInStepsOfKnownSize(seed: UInt64) {
        var generator = SeededGenerator(seed: seed)
        var tables = arrangement(&generator)
        let start = UInt8.random(in: 0..<200, using: &generator)
        let end = generator.chance(1, in: 3) ? nil : Key([start + 30])
        let range =
            generator.chance(1, in: 3) ? KeyRange.all : KeyRange(start: Key([start]), end: end)
        let before = tables
        let baseLevel = before.levels.filter { $0 > 0 }.min() ?? 6
        var untouched = Set(before.files.map(\.number))
        var plan = CompactionPlan(
            tables.files, in: range, overlapBytesMax: Self.overlapBytesMax)
        var steps = 0
        while let step = plan.next(tables.files, baseLevel: baseLevel) {
            steps += 1
            guard steps < 1_000 else {
                Issue.record("seed \(seed): the plan has no end")
                return
            }
            let (gone, byteCount) = tables.take(step)
            #expect(step.byteCount == byteCount, "seed \(seed), step \(steps)")
            untouched.subtract(gone)
        }
        #expect(!untouched.contains { before.overlaps($0, range) }, "seed \(seed)")
        let last = tables.levels.max() ?? 0
        let above = tables.files.filter { $0.level < last && tables.overlaps($0.number, range) }
        #expect(above.isEmpty, "seed \(seed): a deletion there hides a value below")
    }

    @Test(arguments: 1...200 as ClosedRange<UInt64>)
    func aMergeOfARangeRewritesNoOtherTablesOfItsLevel(seed: UInt64) {
        var generator = SeededGenerator(seed: seed)
        var tables = arrangement(&generator)
        let lowest = tables.files.filter { $0.level == 6 }.sorted { $0.least < $1.least }
        guard let target = lowest.randomElement(using: &generator) else { return }
        let range = KeyRange(start: target.least, end: Key([target.greatest.bytes[0] + 1]))
        var merge = RangeMerge(tables.files, in: range, level: 6, overlapBytesMax: .max)
        var gone: Set<UInt64> = []
        // Level 0, two cuts on each of two levels, and the merge.
        for _ in 0..<6 {
            guard let step = merge.next(tables.files, baseLevel: 4) else { break }
            let taken = tables.take(step)
            #expect(step.byteCount == taken.byteCount, "seed \(seed)")
            gone.formUnion(taken.gone)
        }
        #expect(merge.next(tables.files, baseLevel: 4) == nil)
        #expect(lowest.filter { gone.contains($0.number) } == [target], "seed \(seed)")
        #expect(!tables.files.contains { $0.level < 6 && tables.overlaps($0.number, range) })
    }

    /// Level 0 is wide. Without cuts its result would be one table that overlaps all of level 6.
    @Test func whatLevelZeroBecomesIsMovedDownInParts() {
        var tables = ModelTables()
        for start in stride(from: UInt8(0), to: 200, by: 10) {
            tables.add(6, Array(start..<start + 10))
        }
        tables.add(0, Array(stride(from: UInt8(5), to: 200, by: 10)))
        var plan = CompactionPlan(
            tables.files, in: .all, overlapBytesMax: Self.overlapBytesMax)
        var sizes: [UInt64] = []
        var later: [UInt64] = []
        while let step = plan.next(tables.files, baseLevel: 5) {
            sizes.append(step.byteCount)
            later.append(step.laterByteCount)
            _ = tables.take(step)
        }
        #expect(sizes.first == 20)
        #expect(later.first == Self.overlapBytesMax)
        #expect(later.dropFirst().allSatisfy { $0 == 0 })
        #expect(sizes.count > 5)
        #expect(sizes.allSatisfy { $0 <= Self.overlapBytesMax + 20 }, "\(sizes)")
    }

    /// A step that found no room is not returned again, and the others are.
    @Test func aStepThatIsNotTakenIsLeftOut() {
        var tables = ModelTables()
        tables.add(5, [1, 9])
        tables.add(5, [11, 19])
        tables.add(6, [1, 20])
        var plan = CompactionPlan(tables.files, in: .all, overlapBytesMax: 100)
        let steps = (0..<4).map { _ in plan.next(tables.files, baseLevel: 5) }
        #expect(steps.map { $0?.tables } == [[1], [2], [3], nil])
    }

    @Test func nothingHasNoSteps() {
        var plan = CompactionPlan([], in: .all, overlapBytesMax: 1)
        #expect(plan.next([], baseLevel: 6) == nil)
    }
}
