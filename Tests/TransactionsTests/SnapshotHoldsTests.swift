// The record that passes held versions to the next leader.
import Base
import Storage
import Testing
import Transactions

@Suite struct SnapshotHoldsTests {
    private static func version(_ number: Int) -> Timestamp { Timestamp(rawValue: UInt64(number)) }

    @Test func theRecordHasFrozenBytes() throws {
        var holds = SnapshotHolds()
        // The first hold has ended, the second covers the third, and the floor covers the last.
        for (version, end) in [(1, 10), (2, 15), (3, 14), (9, 30)] {
            holds.use(Self.version(version), until: .origin + .nanoseconds(end))
        }
        let record = holds.record(from: Self.version(9), at: .origin + .nanoseconds(10))
        let zeros = Bytes(repeating: 0, count: 7)
        #expect(record.encoded == ([9, 2, 5] as Bytes).flatMap { zeros + [$0] } + [0])
        #expect(HoldRecord.key == Key(utf8: "sholds"))
        #expect(try HoldRecord(.found(record.encoded)) == record)
        #expect(try HoldRecord(.missing) == HoldRecord(floor: .zero))
        #expect(throws: StorageError.self) { try HoldRecord(.found(record.encoded + [0])) }
    }

    @Test(arguments: [1, 64, 65, 5_000])
    func aSuccessorKeepsEveryHoldAndEndsAllOfThem(count: Int) {
        var holds = SnapshotHolds()
        for number in 1...count {
            holds.use(Self.version(number), until: .origin + .seconds(number))
        }
        let record = holds.record(from: .newest, at: .origin)
        #expect(record.older.count == min(count, HoldRecord.countMax))
        var inherited = SnapshotHolds(inheriting: record, for: .zero, at: .origin)
        for second in 0..<count {
            let oldest = inherited.oldest(at: .origin + .seconds(second))
            #expect(oldest == Self.version(min(second + 1, HoldRecord.countMax)))
        }
        #expect(inherited.oldest(at: .origin + .seconds(count)) == nil)
    }
}
