// Which versions a leader closes, and when its entries need the record.
import Node
import Replication
import Testing
import Transactions

@Suite struct VersionClosingTests {
    private func version(_ number: UInt64) -> Timestamp { Timestamp(rawValue: number) }

    @Test func aFinishClosesItsVersionOnlyWhileNoWriteAwaitsATimestamp() {
        var closing = VersionClosing()
        closing.noteCommit(at: version(12))
        #expect(closing.versionOfGrants(awaitsGrant: false) == nil, "earlier leaders may have more")
        closing.beginGrant()
        closing.endGrant(at: version(8))
        #expect(closing.versionOfGrants(awaitsGrant: true) == version(8))
        #expect(closing.versionOfGrants(awaitsGrant: false) == version(12))
        closing.beginGrant()
        #expect(closing.versionOfGrants(awaitsGrant: false) == version(8))
        closing.endGrant(at: nil)
        #expect(closing.versionOfGrants(awaitsGrant: true) == version(8))
    }

    @Test func theRecordIsWrittenWhenItChangesOrMayBeLost() {
        var closing = VersionClosing()
        closing.noteCommit(at: version(12))
        let behind = closing.take(closing: version(8), in: 3, oldestLock: nil)
        #expect(behind == ClosedVersion(version(8), term: 3, isNewest: false))
        let record = ClosedVersion(version(12), term: 3, isNewest: true)
        let records = [12, 12, 8].map { closing.take(closing: version($0), in: 3, oldestLock: nil) }
        #expect(records == [record, nil, nil])
        closing.noteRefusal()
        let repeated = closing.take(closing: version(12), in: 3, oldestLock: nil)
        let locked = closing.take(closing: version(12), in: 3, oldestLock: version(5))
        #expect(repeated == record && locked?.oldestLock == version(5))
    }

    @Test func theRecordHasFixedBytes() throws {
        let record = ClosedVersion(version(0x0102), term: 3, isNewest: true, oldestLock: version(5))
        let bytes: [UInt8] = [8, 1, 17, 2, 1, 0, 0, 0, 0, 0, 0, 24, 3, 32, 1, 40, 5, 0]
        #expect(record.encoded == bytes)
        #expect(try ClosedVersion(decoding: bytes) == record)
    }
}
