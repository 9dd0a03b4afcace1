// Every walk pays one unit of work for 16 KiB, whatever it does with them.
import Base
import Commands
import Raw
import Replication
import Storage
import Testing
import Transactions

@Suite struct ReadMeterTests {
    private static let count = 20
    private static let valueBytes = 10 * Limits.bytesPerLook
    private static let version = Timestamp(rawValue: 20)
    private static let wall = WallTime(milliseconds: 1)

    private static func engine() throws -> MemoryEngine {
        let engine = MemoryEngine()
        var (writes, batch) = (PendingWrites(), WriteBatch())
        let value = Bytes(repeating: 1, count: valueBytes)
        for key in (0..<count).map({ Key([UInt8($0)]) }) {
            writes.write(key, .put(value, .never))
            batch.put(.raw, RawSpace.key(key), RawRecord.encode(value, expiresAt: nil))
        }
        writes.store(at: Timestamp(rawValue: 10), into: &batch)
        try engine.write(batch, sync: true)
        return engine
    }

    private static var reads: [EngineRead] {
        var reads: [EngineRead] = [
            .count(.all), .countForDelete(.all),
            .atVersion(Transaction(then: [.count(.all)]), version),
            .decide(Transaction(then: [.deleteRange(.all, dryRun: false)]), wall),
            .garbage(version, from: .start, GarbageSearch.Scope()),
        ]
        for (reverse, keysOnly) in [(false, false), (false, true), (true, false), (true, true)] {
            var raw = RawScan(range: .all, reverse: reverse, limit: 100)
            var scan = Transaction.Scan(range: .all)
            (raw.keysOnly, scan.keysOnly, scan.reverse) = (keysOnly, keysOnly, reverse)
            reads += [.scan(raw), .atVersion(Transaction(then: [.scan(scan)]), version)]
        }
        let checked = Transaction(
            then: [.delete(Key([99]), returnPrevious: false)],
            readSet: .init(version: version, ranges: [.all]))
        return reads + [.decide(checked, wall)]
    }

    private func expectPrice(of walk: (@escaping () -> Bool) throws -> Void) rethrows {
        var looks = 0
        try walk {
            looks += 1
            return true
        }
        let price = Self.count * Self.valueBytes / Limits.bytesPerLook
        #expect((price...price + 10).contains(looks))
    }

    @Test(arguments: reads) func aReadPaysOnceForTheValuesThatItPasses(read: EngineRead) throws {
        let engine = try Self.engine()
        try expectPrice {
            _ = try read.run(on: engine, at: ReadTime(Self.wall), tier: .disk, isWanted: $0)
        }
    }

    @Test func soDoesAnUndo() throws {
        let view = try Self.engine().view()
        let undo = Transaction.Undo(range: .all)
        try expectPrice {
            let reader = VersionReader(
                view, at: .newest, wall: Self.wall, tier: .disk, isWanted: $0)
            _ = try UndoRule(undo, to: Self.version).compare(with: reader)
        }
    }

    @Test func aCleanupThatIsNotWantedStillAdvances() throws {
        let view = try Self.engine().view()
        let finding = try GarbageSearch(safePoint: Self.version)
            .step(from: .start, over: view) { false }
        #expect(finding.next?.key == Key(VersionedSpace.prefix(of: Key([1]))))
    }

    @Test(arguments: [(0, 100), (1 << 10, 100), (3 << 10, 300), (40 << 10, 4_000)])
    func aLookIsDueAfterSixteenRecordsOrKibibytes(size: Int, expected: Int) {
        var (meter, looks) = (ReadMeter(), 0)
        for _ in 0..<1_600 {
            meter.pass(byteCount: size) {
                looks += 1
                return true
            }
        }
        #expect(looks == expected)
        #expect(meter.recordCount == 1_600 && meter.byteCount == 1_600 * size && !meter.isUnwanted)
    }
}
