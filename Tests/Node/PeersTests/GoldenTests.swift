// Everything that is sent between stores, byte for byte as it was when it was frozen; and with
// fields that only a later version knows.
import Base
import Commands
import Node
import Peers
import ProcessSupport
import Raw
import Replication
import Testing

@Suite struct GoldenTests {
    private static let answers = [
        SnapshotAnswer(origin: 7, wanted: 300, isComplete: true),
        SnapshotAnswer(origin: 0, wanted: 0, isComplete: false),
    ]

    private static let others: [PeerEnvelope] = [
        PeerEnvelope(core: 0, body: .raft(Samples.heartbeat)),
        PeerEnvelope(core: 1, body: .expire(0)),
        PeerEnvelope(core: 0, body: .clock(Instant(nanoseconds: 0))),
        PeerEnvelope(core: 0, body: .farewell("The clocks differ.")),
    ]

    private func request(_ command: Command, _ rule: ReadRule? = nil) -> PeerEnvelope {
        let deadline = Samples.now + .nanoseconds(3)
        return PeerEnvelope(
            core: 0,
            body: .request(
                RegionRequest(number: 1, deadline: deadline, commands: [command], rule: rule)))
    }

    private func reply(_ outcome: Outcome, _ stamp: ReplicaStamp? = nil) -> PeerEnvelope {
        PeerEnvelope(
            core: 0, body: .reply(RegionReply(number: 1, outcomes: [outcome], stamp: stamp)))
    }

    private func expect(_ envelopes: [PeerEnvelope], _ golden: [String]) throws {
        // Every sample needs its fixed bytes.
        try #require(envelopes.count == golden.count)
        for (envelope, golden) in zip(envelopes, golden) {
            #expect(envelope.encoded().hex == golden, "\(envelope)")
            let again = try Schema.peers.rewritten(envelope.encoded(), as: "PeerEnvelope")
            #expect(again.hex == golden, "\(envelope)")
        }
    }

    @Test func commandsAreFrozen() throws {
        try expect(Samples.commands.map { request($0) }, GoldenBytes.commands)
    }

    @Test func outcomesAreFrozen() throws {
        try expect(Samples.outcomes.map { reply($0) }, GoldenBytes.outcomes)
    }

    @Test func rulesAndStampsAreFrozen() throws {
        try expect(
            Samples.rules.map { request(.raw(.get(Key(utf8: "a"))), $0) }, GoldenBytes.rules)
        try expect(Samples.stamps.map { reply(.raw(.missing), $0) }, GoldenBytes.stamps)
    }

    @Test func allElseIsFrozen() throws {
        try expect(Self.others, GoldenBytes.others)
        #expect(Self.answers.map(\.encoded.hex) == GoldenBytes.answers)
    }

    /// In every message and in every message within it, at both ends.
    @Test func unknownFieldsAreSkipped() throws {
        for envelope in Samples.envelopes {
            let bytes = envelope.encoded()
            let later = try Self.envelope.ofLaterVersion(bytes)
            #expect(later.count > bytes.count)
            let read = try PeerEnvelope.read(later)
            #expect(read.encoded() == bytes, "\(envelope)")
        }
        for answer in Self.answers {
            let later = try Nesting().ofLaterVersion(answer.encoded)
            #expect(try SnapshotAnswer(decoding: later) == answer)
        }
        let hello = try Nesting().ofLaterVersion(Samples.hello.encoded)
        #expect(try PeerHello(decoding: hello) == Samples.hello)
        let welcome = PeerWelcome(
            incarnation: 1, wall: WallTime(milliseconds: 2), level: .current)
        let later = try Nesting().ofLaterVersion(welcome.encoded)
        #expect(try PeerWelcome(decoding: later).encoded == welcome.encoded)
    }

    /// `peers.proto`, as far as messages stand in messages. Those of Raft are of `records.proto`.
    private static let envelope = Nesting([
        5: Nesting([3: Nesting([6: Nesting(), 9: Nesting()]), 4: Nesting()]),
        6: Nesting([
            2: Nesting([2: Nesting(), 3: Nesting(), 4: Nesting(), 6: Nesting()]),
            3: Nesting(),
        ]),
    ])
}

/// Which fields of a message are messages.
private struct Nesting {
    private var fields: [UInt32: Nesting]

    init(_ fields: [UInt32: Nesting] = [:]) { self.fields = fields }

    /// The same record as a version writes it that knows more.
    func ofLaterVersion(_ bytes: Bytes) throws -> Bytes {
        var strange = Bytes()
        strange.appendField(77, bytes: [1, 2, 3])
        strange.appendField(78, varint: 5)
        var result = strange
        var reader = WireReader(bytes)
        var start = reader.offset
        while let field = try reader.next() {
            if let nesting = fields[field.number] {
                let inner = try nesting.ofLaterVersion(Bytes(bytes[try reader.bytes(field)]))
                result.appendHeader(field.number, byteCount: inner.count)
                result += inner
            } else {
                try reader.skip(field)
                result += bytes[start..<reader.offset]
            }
            start = reader.offset
        }
        return result + strange
    }
}

extension Bytes {
    fileprivate var hex: String {
        map { String(UInt16($0) + 256, radix: 16).dropFirst() }.joined()
    }
}
