// Other stores can send only as much as all cores take.
import Base
import Peers
import Testing

@Suite struct InboundPaceTests {
    @Test func windowsStayClosedWhileACoreHangsAndOpenAfterwards() {
        let step = Limits.peerBytesUnconfirmed
        var pace = InboundPace<String>()
        var effects: [InboundPace<String>.Effect] = []
        for _ in 0..<2 { pace.taken(step, of: "a", into: &effects) }
        let extended = InboundPace.Effect.extendWindow("a", byteCount: step)
        #expect(effects == [extended, .askCores, extended])
        effects = []
        for stream in ["a", "b", "a"] { pace.taken(10, of: stream, into: &effects) }
        #expect(effects.isEmpty)
        pace.confirmed(into: &effects)
        #expect(
            effects == [
                .askCores, .extendWindow("a", byteCount: 20), .extendWindow("b", byteCount: 10),
            ])
    }
}
