// The rule that decides which tables are worth compacting, and the time from which on compactions
// may drop expired values.
import Base
import Storage
import Testing

/// A census of tables whose keys are single bytes. A full table has 6,400 bytes.
private struct Tables {
    var census = GarbageCensus(fullTableBytes: 6_400, overlapBytesMax: .max)
    var files: [TableFile] = []
    var now = Instant.origin

    /// Adds a table without a sample.
    @discardableResult
    mutating func add(_ level: Int, _ keys: ClosedRange<UInt8>, bytes: UInt64) -> TableFile {
        let file = TableFile(
            number: UInt64(files.count + 1), level: level, least: Key([keys.lowerBound]),
            greatest: Key([keys.upperBound]), byteCount: bytes)
        files.append(file)
        census.update(files, at: now)
        return file
    }

    /// Adds a table of which so many percent have that state.
    mutating func add(
        _ level: Int, _ keys: ClosedRange<UInt8>, bytes: UInt64 = 6_400, percent: UInt64,
        _ state: SampledRecord.State = .hidden
    ) {
        let sample = [
            SampledRecord(state, weight: percent * bytes / 100),
            SampledRecord(.live(expiresAt: nil), weight: (100 - percent) * bytes / 100),
        ]
        census.record(sample, of: add(level, keys, bytes: bytes), sequence: 7)
    }

    /// The first and the last key of the chosen range, and the level of the result.
    func choice(expired: UInt64 = 0, oldestView: UInt64? = nil) -> [Int]? {
        let views = OpenViews(newestSequence: 9, oldestSequence: oldestView)
        let merge = census.choose(expired: WallTime(milliseconds: expired), views, baseLevel: 5)
        return merge.map { $0.range.borders.map { Int($0.bytes[0]) } + [$0.level] }
    }
}

@Suite struct GarbageCensusTests {
    @Test func samplesThatWaitLongAreBehind() {
        var tables = Tables()
        tables.add(6, 1...9, bytes: 6_400)
        let end = tables.now + Limits.tableAgeBeforeCensus + Limits.censusDelayMax
        #expect(!tables.census.isBehind(at: end) && tables.census.isBehind(at: end + .seconds(1)))
    }

    @Test(arguments: [(0, false), (24, false), (25, true), (100, true)] as [(UInt64, Bool)])
    func aQuarterOfGarbageIsWorthIt(percent: UInt64, isChosen: Bool) {
        var tables = Tables()
        tables.add(6, 0...9, percent: 10)
        tables.add(6, 10...19, percent: percent)
        #expect(tables.choice() == (isChosen ? [10, 19, 6] : nil))
    }

    @Test func valuesBecomeGarbageWhenTheyExpire() {
        var tables = Tables()
        tables.add(6, 0...9, percent: 50, .live(expiresAt: WallTime(milliseconds: 100)))
        #expect(tables.choice(expired: 99) == nil)
        #expect(tables.choice(expired: 100) == [0, 9, 6])
    }

    /// History: a table of 500 scattered deletions was merged with the whole last level.
    @Test func deletionsAreComparedWithTheTableThatHasToBeRewritten() {
        var tables = Tables()
        tables.add(6, 0...99, percent: 0)
        tables.add(6, 100...199, percent: 0)
        tables.add(0, 0...199, bytes: 1_000, percent: 100, .deletion(Key([150])))
        #expect(tables.choice() == nil)
        tables.add(5, 0...199, bytes: 1_000, percent: 100, .deletion(Key([199])))
        #expect(tables.choice() == [100, 199, 6])
    }

    @Test func deletionsAboveNothingAreRemovedWhereTheyAre() {
        for (level, result) in [(0, 5), (4, 4)] {
            var tables = Tables()
            tables.add(6, 0...9, percent: 0)
            tables.add(6, 30...39, percent: 0)
            tables.add(level, 5...35, percent: 100, .deletion(Key([20])))
            #expect(tables.choice() == [5, 35, result])
        }
    }

    @Test(arguments: [0, 5]) func theTablesAboveLimitTheCost(level: Int) {
        for (bytes, isChosen) in [(10_000, true), (10_001, false)] as [(UInt64, Bool)] {
            var tables = Tables()
            tables.add(6, 10...19, bytes: 1_000, percent: 100)
            tables.add(level, 0...99, bytes: bytes)
            #expect((tables.choice() != nil) == isChosen)
        }
    }

    @Test func neighboursShareThatCostUpToFourTables() {
        var tables = Tables()
        for start in stride(from: UInt8(0), to: 60, by: 10) {
            tables.add(6, start...start + 9, percent: 50)
        }
        tables.add(5, 0...99, bytes: 100_000)
        #expect(tables.choice() == [0, 39, 6])
    }

    @Test func aFewBytesAreNotWorthACompaction() {
        var tables = Tables()
        tables.add(6, 0...9, bytes: 99, percent: 100)
        #expect(tables.choice() == nil)
    }

    @Test func garbageThatAViewMayShowWaits() {
        var tables = Tables()
        tables.add(6, 0...9, percent: 100)
        #expect(tables.choice(oldestView: 6) == nil)
        #expect(tables.choice(oldestView: 7) != nil)
    }

    @Test func aTableIsSampledWhenItHasLastedAndAgainBelowANewOne() {
        var tables = Tables()
        let files = [tables.add(6, 0...9, bytes: 1), tables.add(6, 10...19, bytes: 1)]
        #expect(tables.census.nextToSample(at: tables.now) == nil)
        tables.now = tables.now + Limits.tableAgeBeforeCensus
        for file in files {
            #expect(tables.census.nextToSample(at: tables.now) == file)
            tables.census.record([], of: file, sequence: 1)
        }
        #expect(tables.census.nextToSample(at: tables.now) == nil)
        tables.add(0, 15...30, bytes: 1)
        #expect(tables.census.nextToSample(at: tables.now) == files[1])
        tables.census.record([], of: files[1], sequence: 2)
        #expect(tables.census.nextToSample(at: tables.now) == nil)
    }

    @Test func theHorizonWaitsForOlderViewsAndThenReachesTheRecordedTime() {
        var horizon = ExpiryHorizon()
        let kept = Int64(Limits.expiredSecondsKept)
        func advance(to time: UInt64, oldestView: UInt64?, at seconds: Int64) -> UInt64 {
            horizon.advance(
                to: WallTime(milliseconds: time),
                OpenViews(newestSequence: time, oldestSequence: oldestView),
                at: .origin + .seconds(seconds))
            return horizon.time.milliseconds
        }
        #expect(advance(to: 100, oldestView: nil, at: 0) == 0)
        #expect(advance(to: 200, oldestView: nil, at: kept - 1) == 0)
        #expect(advance(to: 300, oldestView: 99, at: 10 * kept) == 0)
        #expect(advance(to: 300, oldestView: 100, at: 10 * kept) == 100)
        // The recorded time has stopped.
        #expect(advance(to: 300, oldestView: nil, at: 11 * kept) == 300)
    }
}
