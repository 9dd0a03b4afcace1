// The record of the group's time.
import Base
import Raw
import Replication
import Storage
import Testing

@Suite struct TimeRecordTests {
    static var record: TimeRecord {
        var record = TimeRecord()
        record.term = 3
        record.expired = WallTime(milliseconds: 1_000)
        record.lastExpiry = WallTime(milliseconds: 2_000)
        record.bound = WallTime(milliseconds: 1_500)
        return record
    }

    // Frozen: the data of every store has it, and the released program carries it.
    @Test func golden() {
        let golden: Bytes = [8, 1, 16, 3, 24, 232, 7, 32, 208, 15, 40, 220, 11, 0]
        #expect(Self.record.encoded == golden)
        #expect(TimeRecord.key == Key(utf8: "stime"))
    }

    @Test func itComesBack() throws {
        #expect(try TimeRecord(decoding: Self.record.encoded) == Self.record)
        #expect(try TimeRecord(.found(Self.record.encoded)) == Self.record)
        #expect(try TimeRecord(.missing) == TimeRecord())
        #expect(try TimeRecord(.notCached) == nil)
    }

    @Test func whatIsBrokenIsAnError() {
        #expect(throws: DecodeError.self) { try TimeRecord(decoding: []) }
        #expect(throws: DecodeError.self) { try TimeRecord(decoding: [8, 2, 0]) }
        #expect(throws: StorageError.self) { try TimeRecord(.found([1, 2, 3])) }
    }

    @Test func noUserCanNameItAndNoCompactionDropsIt() {
        #expect(!RawSpace.range(.all).contains(TimeRecord.key))
        let isExpired = Self.record.encoded.withUnsafeBytes {
            RawRecord.isExpired($0, at: WallTime(milliseconds: .max))
        }
        #expect(!isExpired)
    }

    @Test func aClockBeginsAboveAllThatWasAnswered() {
        #expect(Self.record.start == WallTime(milliseconds: 1_500))
        #expect(TimeRecord().start == WallTime(milliseconds: 0))
    }
}
