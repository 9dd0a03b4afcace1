// The fields of tokens from level 12 on: when they may be stored, and who can read them.
import Base
import Node
import ProcessSupport
import Replication
import Testing
import TokenRules

@Suite struct TokenFeatureTests {
    private static let features = StoredFeature.allCases.filter {
        $0.spread == .tokens && $0.level >= .release8
    }

    /// The terms of a token for JWTs, with or without the feature.
    private func terms(with feature: StoredFeature? = nil) -> TokenTerms {
        var terms = TokenTerms()
        terms.jwt = JWTRule(
            issuer: [1], audience: [2], audienceClaim: feature == .audienceClaim ? [3] : nil,
            claims: [], keys: .given([JWTKey(id: [], kind: .ed25519, material: [4])]))
        terms.writeBytesPerDay = feature == .allowance ? 5 : nil
        return terms
    }

    private func carryOut(_ request: TokenRequest, on host: inout KeeperHost) {
        let writes = host.writes
        host.ask(UInt64(writes), request)
        #expect(host.writes == writes + 1)
        host.step(.written(isApplied: true))
    }

    private func reply(of host: inout KeeperHost, held: UInt64) -> AccessMessage {
        host.report(2, held: held)
        return .reply(sentAt: .origin, revision: host.reply.revision, host.reply.changes)
    }

    @Test(arguments: features, [nil, ProgramLevel.release7])
    func onlyTheFirstTokenNeedsEveryStore(feature: StoredFeature, level: ProgramLevel?) {
        var host = KeeperHost(.of(.named("a", terms())))
        host.members[StoreID(2)] = .some(level)
        host.ask(8, .put("a", terms(with: feature)))
        host.ask(9, .put("a", terms(with: feature), by: nil))
        #expect(
            host.answers == [
                8: .refused(.featureNeedsStore, StoreID(2)), 9: .refused(.unauthorized),
            ])
        host.members[StoreID(2)] = .current
        carryOut(.put("a", terms(with: feature)), on: &host)
        host.members[StoreID(2)] = .some(nil)
        carryOut(.put("b", terms(with: feature)), on: &host)
    }

    @Test(arguments: features) func everyChangeNeedsTheLevelWhileItIsUsed(feature: StoredFeature) {
        var host = KeeperHost(.of())
        carryOut(.put("a", terms(with: feature)), on: &host)
        #expect(reply(of: &host, held: 10).level == feature.level)
        let held = host.reply.revision
        carryOut(.put("other", TokenTerms()), on: &host)
        #expect(reply(of: &host, held: held).level == feature.level)
        #expect(host.reply.changes.map(\.head.features) == [[feature]])
        carryOut(.put("a", terms()), on: &host)
        for held in [10, held] { #expect(reply(of: &host, held: held).level == .release7) }
        #expect(host.reply.changes.map(\.head.features) == [[]])
    }

    @Test(arguments: features) func itsMessagesKeepTheField(feature: StoredFeature) throws {
        var host = KeeperHost(.of())
        let (request, token) = (
            TokenRequest.put("a", terms(with: feature)), Token.named("a", terms(with: feature))
        )
        carryOut(request, on: &host)
        let messages: [AccessMessage] = [
            reply(of: &host, held: 0), .ask(number: 1, request),
            .answer(number: 1, .done(token, isNew: true, pending: [])),
        ]
        for message in messages {
            let read = try Schema.access.rewritten("access.AccessMessage") {
                message.append(1, to: &$0)
            }
            #expect(try AccessMessage(reading: read) == message && message.level == feature.level)
        }
    }

    @Test func aHeadWithAFeatureHasAnotherVersionAndAnUnknownOneIsRefused() {
        var whole = TokenTable.Changes(base: 0, head: TokenTable.of().head)
        whole.head.features = [.audienceClaim]
        var bytes = whole.encoded
        #expect(bytes[2..<4] == [0x08, 2])
        // The name of the feature is the last field.
        bytes[bytes.count - 1] += 1
        #expect(throws: DecodeError.self) { try TokenTable.Changes(reading: WireReader(bytes)) }
    }
}
