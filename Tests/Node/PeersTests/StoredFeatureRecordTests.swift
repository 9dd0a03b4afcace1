// How stores tell each other about the features of their directories.
import Base
import Peers
import Placement
import ProcessSupport
import Replication
import Testing

@Suite struct StoredFeatureRecordTests {
    private static let shared = StoredFeature.allCases.filter { $0.spread != .local }

    private func encoded(_ message: PlacementMessage) -> Bytes {
        var bytes = Bytes()
        message.append(1, to: &bytes)
        return bytes
    }

    @Test func releasedFeaturesKeepTheirBytes() {
        let messages: [PlacementMessage] = [
            .raised(.outcomes), .raise(.indexes), .raised(.indexes),
        ]
        #expect(messages.map(encoded) == [13, 14, 15].map { [0x0A, 2, $0 << 3, 1] })
        var hello = Samples.hello
        hello.features = [.indexes]
        #expect(hello.encoded == Samples.hello.encoded + [14 << 3, 1])
    }

    @Test(arguments: shared) func aFeatureTravelsAtItsLevel(feature: StoredFeature) throws {
        var hello = Samples.hello
        hello.features = [.indexes, feature]
        let greeting = try Schema.peers.rewritten(hello.encoded, as: "PeerHello")
        #expect(try PeerHello(decoding: greeting) == hello)
        for message in [PlacementMessage.raise(feature), .raised(feature)] {
            let read = try Schema.placement.rewritten("placement.PlacementMessage") {
                message.append(1, to: &$0)
            }
            #expect(try PlacementMessage(reading: read) == message)
            #expect(PeerEnvelope(core: 0, body: .placement(message)).level == feature.level)
        }
    }

    @Test(arguments: ["later", "encrypted"])
    func aPeerCannotRaiseAnUnknownOrLocalFeature(name: String) throws {
        var (greeting, message) = (Samples.hello.encoded, Bytes())
        greeting.appendField(15, bytes: Bytes(name.utf8))
        #expect(try PeerHello(decoding: greeting) == Samples.hello)
        message.appendField(16, bytes: Bytes(name.utf8))
        #expect(throws: DecodeError.self) { try PlacementMessage(reading: WireReader(message)) }
    }
}
