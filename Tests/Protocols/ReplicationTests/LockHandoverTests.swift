// Leaders of level 9, which know no lock modes, and later ones read each other's handovers.
import Base
import Raw
import Replication
import Storage
import Testing
import Transactions

@Suite struct LockHandoverTests {
    private let ids = (1...2).map { OpenID(anchor: Key([1]), store: $0) }
    private let since = Timestamp(rawValue: 7)

    @Test func anExclusiveLockHasTheRecordOfLevelNine() throws {
        var released = Bytes()
        released.appendField(1, varint: 1)
        released.appendField(2, use: KeyUse(ids[0], .least))
        released.appendField(3, bytes: [0x0A, 1, 0x6B, 0x10, 1, 0x18, 7])
        let record = RawRecord.encode(released, expiresAt: nil)
        let expected = handover([.init(ids[0], since: since)])
        #expect(try LockHandover(.found(record)) == expected)
        #expect(expected.encoded == record)
    }

    @Test func levelNineFindsOnlyTheHolderThatMayWrite() throws {
        let writer = LockHandover.Grant(ids[0], .update, since: since)
        #expect(try holderAndSince([writer]) == [1, 7])
        #expect(try holderAndSince([writer, .init(ids[0], .exclusive)]) == [1, 7])
        #expect(try holderAndSince([.init(ids[1], .exists, since: .zero), writer]) == [2, 7])
        #expect(try holderAndSince(ids.map { .init($0, .shared, since: since) }) == [])
    }

    @Test func theRecordsOfAMergeAreJoinedWithTheirIDs() throws {
        let first = handover([.init(ids[1], since: since)])
        let waiters = ids.map { LockHandover.Waiter($0, isTaker: true, wait: .seconds(1)) }
        let second = LockHandover(
            lines: [
                .init(Key([1]), grants: [.init(ids[0], .update)], waiters: waiters),
                .init(Key([2]), grants: ids.map { .init($0, .shared, since: since) }),
                .init(Key([3]), waiters: waiters),
            ],
            reservations: [
                RangeReservation(
                    .all, by: ids[0], cutoff: WallTime(milliseconds: 1), stopsWrites: true)
            ])
        let records: [Lookup] = [.found(first.encoded), .missing, .found(second.encoded)]
        let joined = try #require(try LockHandover.joined(records))
        let all = LockHandover(lines: first.lines + second.lines, reservations: second.reservations)
        #expect(try LockHandover(.found(joined)) == all)
        #expect(try LockHandover.joined([.missing, .found(LockHandover().encoded)]) == nil)
    }

    private func handover(_ grants: [LockHandover.Grant]) -> LockHandover {
        LockHandover(lines: [.init(Key([0x6B]), grants: grants)])
    }

    /// The fields 2 and 3 of the line.
    private func holderAndSince(_ grants: [LockHandover.Grant]) throws -> [UInt64] {
        let record = handover(grants).encoded
        #expect(try LockHandover(.found(record)) == handover(grants))
        let plain = try #require(try RawRecord.value(of: record, at: WallTime(milliseconds: 0)))
        var (reader, found) = (WireReader(plain.value), [UInt64]())
        while let field = try reader.next() {
            guard field.number == 3 else {
                try reader.skip(field)
                continue
            }
            var line = try reader.message(field)
            while let inner = try line.next() {
                switch inner.number {
                case 2, 3: found.append(try line.varint(inner))
                default: try line.skip(inner)
                }
            }
        }
        return found
    }
}
