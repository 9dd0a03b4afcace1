// The hand-written records against the schema, by the compiler of Protocol Buffers: what we write
// it reads as the same text, and what it writes from that text we read as the same record.
import Base
import ProcessSupport
import Raft
import Raw
import Replication
import Storage
import Testing
import Transactions

@Suite(.needsTools) struct ProtocTests {
    @Test(arguments: RecordForm.all.map(\.name))
    func theSchemaReadsAndWritesTheSameBytes(name: String) throws {
        let form = RecordForm.all.first { $0.name == name }!
        var generator = SeededGenerator(seed: 5)
        for _ in 0..<25 {
            let bytes = generator.record(name)
            let again = try Schema.records.rewritten(bytes, as: name)
            #expect(again == bytes)
            #expect(try form.rewritten(again) == bytes)
        }
    }

    @Test func aHandoverOfLocksMatchesTheSchema() throws {
        let ids = (1...3).map { OpenID(anchor: Key([1]), store: $0) }
        let waiters = ids.map { LockHandover.Waiter($0, isTaker: $0.store > 1, wait: .seconds(2)) }
        let handover = LockHandover(
            lines: [
                .init(Key([1]), grants: [.init(ids[2], .shared, since: .zero), .init(ids[2])]),
                .init(Key([2]), waiters: waiters),
                .init(Key([3]), grants: [.init(ids[0], .update, since: .zero)]),
                .init(Key([4]), grants: [.init(ids[0], .exists)]),
            ],
            reservations: [RangeReservation(.all, by: ids[0], cutoff: WallTime(milliseconds: 4))])
        let plain = try #require(
            try RawRecord.value(of: handover.encoded, at: WallTime(milliseconds: 0)))
        #expect(try Schema.records.rewritten(plain.value, as: "LockHandover") == plain.value)
        #expect(try LockHandover(.found(handover.encoded)) == handover)
    }

    @Test func theTextSaysWhatWasMeant() throws {
        let entry = Entry(term: 7, .command(byteCount: 2))
        let record = EntryRecord.encode(entry, command: Bytes("hi".utf8))
        let append = Append(
            previous: LogPosition(index: 4, term: 6), entries: [entry], commit: 3,
            beat: Beat(round: 9, sentAt: .init(nanoseconds: 10)))
        let message = PeerMessage(
            group: GroupID(1),
            message: RaftMessage(
                from: ReplicaID(2), to: ReplicaID(3), term: 7, body: .append(append)),
            entries: [record])
        let text = try Schema.records.text(of: message.encoded, as: "PeerMessage")
        #expect(
            text == """
                version: 1
                group: 1
                from: 2
                to: 3
                term: 7
                append {
                  previous_index: 4
                  previous_term: 6
                  commit: 3
                  beat {
                    round: 9
                    sent_at: 10
                  }
                  entries {
                    version: 1
                    term: 7
                    kind: COMMAND
                    command: "hi"
                  }
                }

                """)
    }
}
