// Large envelopes wait for a later slice, and keep their order with small ones.
import Base
import Commands
import Node
import Peers
import Raw
import Testing

@Suite struct UnwrittenEnvelopesTests {
    private var unwritten = UnwrittenEnvelopes()

    private static func replies(_ sizes: [Int], from first: UInt64 = 0) -> [Envelope] {
        zip(first..., sizes).map { number, size in
            let found = Outcome.raw(.found(RawValue(value: Bytes(repeating: 1, count: size))))
            let unit = UnitAddress(core: 0, unit: .gateway)
            let reply = RegionReply(number: number, outcomes: [found])
            return Envelope(from: unit, to: unit, body: .reply(reply))
        }
    }

    private static func numbers(_ envelopes: [Envelope]) -> [UInt64] {
        envelopes.compactMap { if case .reply(let reply) = $0.body { reply.number } else { nil } }
    }

    @Test mutating func eachLargeEnvelopeIsWrittenAloneAndNoneIsOvertaken() {
        let large = UnwrittenEnvelopes.smallBytesMax + 1
        var writes = [unwritten.admit(Self.replies([1, large, large, 1]))]
        writes.append(unwritten.admit(Self.replies([1], from: 4)))
        for _ in 0..<3 { writes.append(unwritten.next()) }
        #expect(writes.map(Self.numbers) == [[0], [], [1], [2], [3, 4]] && unwritten.isEmpty)
    }

    @Test mutating func theBytesAreBounded() {
        _ = unwritten.admit(Self.replies([UnwrittenEnvelopes.bytesMax, 1]))
        #expect(unwritten.isOverfull)
        _ = unwritten.next()
        #expect(!unwritten.isOverfull)
    }
}
