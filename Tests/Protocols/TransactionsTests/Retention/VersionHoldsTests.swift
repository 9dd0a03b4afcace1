// The record that passes held versions to the next leader.
import Base
import Storage
import Testing
import Transactions

@Suite struct VersionHoldsTests {
    private static func version(_ number: Int) -> Timestamp { Timestamp(rawValue: UInt64(number)) }

    @Test func theRecordHasFrozenBytes() throws {
        var holds = VersionHolds()
        // The first hold has ended, the second covers the third, and the floor covers the last.
        for (version, end) in [(1, 10), (2, 15), (3, 14), (9, 30)] {
            holds.use(Self.version(version), for: .nanoseconds(end), at: .origin)
        }
        let record = holds.record(from: Self.version(9), at: .origin + .nanoseconds(10))
        let zeros = Bytes(repeating: 0, count: 7)
        #expect(record.encoded == ([9, 2, 5] as Bytes).flatMap { zeros + [$0] } + [0])
        #expect(HoldRecord.key == Key(utf8: "sholds"))
        #expect(try HoldRecord(.found(record.encoded)) == record)
        #expect(try HoldRecord(.missing) == HoldRecord(floor: .zero))
        #expect(throws: StorageError.self) { try HoldRecord(.found(record.encoded + [0])) }
    }

    /// Each second a client reads at a new version, which is the number of that second.
    /// - Parameter term: seconds after which the holds pass to another leader.
    @Test(arguments: [2, 8, 64], [1, 7, Int.max])
    func everyHoldLastsForItsTimeAndLittleLonger(countMax: Int, term: Int) throws {
        let (seconds, late) = (300, 2 * 300 / (countMax - 1) + 1)
        var holds = VersionHolds(countMax: countMax)
        for second in 1...1_500 {
            let now = Instant.origin + .seconds(second)
            holds.use(Self.version(second), for: .seconds(seconds), at: now)
            if second.isMultiple(of: term) {
                let record = holds.record(from: Self.version(second + 1), at: now)
                try #require(record.older.count <= countMax)
                holds = VersionHolds(countMax: countMax)
                holds.inherit(record, for: .seconds(seconds), at: now)
            }
            let age = second - Int(try #require(holds.oldest(at: now)).rawValue)
            try #require(min(second, seconds) - 1 <= age && age <= seconds + late)
        }
        #expect(holds.oldest(at: .origin + .seconds(1_500 + seconds)) == nil)
    }

    @Test func aReaderThatReturnsKeepsItsVersion() {
        var holds = VersionHolds(countMax: 4)
        for second in 1...100 {
            let now = Instant.origin + .seconds(second)
            holds.use(Self.version(second % 9 == 0 ? 1 : second), for: .seconds(10), at: now)
            #expect(holds.oldest(at: now) == Self.version(1))
        }
    }
}
