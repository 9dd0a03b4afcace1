// Which versions a leader closes, and when its entries need the record.
import Node
import Replication
import Testing
import Transactions

@Suite struct VersionClosingTests {
    private func version(_ number: UInt64) -> Timestamp { Timestamp(rawValue: number) }

    @Test func aFinishClosesItsVersionOnlyWhileNoWriteAwaitsATimestamp() {
        var closing = VersionClosing(after: .zero)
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

    private func take(
        _ closing: inout VersionClosing, _ closed: UInt64?, lock: UInt64? = nil,
        isSettled: Bool = false
    ) -> ClosedVersion? {
        closing.take(
            closing: closed.map(version), in: 3, oldestLock: lock.map(version), applied: 0,
            isSettled: isSettled)
    }

    @Test func theRecordIsWrittenWhenItChangesOrMayBeLost() {
        var closing = VersionClosing(after: .zero)
        closing.noteCommit(at: version(12))
        let behind = take(&closing, 8)
        #expect(behind == ClosedVersion(version(8), term: 3, isNewest: false))
        let record = ClosedVersion(version(12), term: 3, isNewest: true)
        let records = [12, 12, 8].map { take(&closing, $0) }
        #expect(records == [record, nil, nil])
        let confirmed = [12, 12].map { take(&closing, $0, isSettled: true) }
        #expect(confirmed == [record, nil])
        closing.noteRefusal()
        let repeated = take(&closing, 12)
        #expect(repeated == record)
    }

    @Test func aLeaderWithoutAGrantNamesItsLocks() {
        var closing = VersionClosing(after: version(9))
        let (none, locked) = (take(&closing, nil), take(&closing, nil, lock: 5))
        #expect(none == nil)
        #expect(locked == ClosedVersion(version(9), term: 3, oldestLock: version(5)))
    }

    @Test func theRecordHasFixedBytes() throws {
        let record = ClosedVersion(version(0x0102), term: 3, isNewest: true, oldestLock: version(5))
        let bytes: [UInt8] = [8, 1, 17, 2, 1, 0, 0, 0, 0, 0, 0, 24, 3, 32, 1, 40, 5, 0]
        #expect(record.encoded == bytes)
        #expect(try ClosedVersion(decoding: bytes) == record)
    }
}
