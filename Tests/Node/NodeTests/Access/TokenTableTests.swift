// The rules for changes of tokens, and the forms in which tables are stored and sent.
import API
import Base
import Node
import ProcessSupport
import Replication
import Storage
import Testing
import TokenRules

@Suite struct TokenTableTests {
    private let wall = accessTime(0).wall
    private let admin = TokenTerms(role: .admin)

    private func refusal(_ request: TokenRequest, on table: TokenTable) -> TokenAnswer.Refusal? {
        var draft = TokenDraft(table, at: wall)
        do throws(TokenAnswer.Refusal) {
            _ = try draft.carryOut(request)
            return nil
        } catch {
            #expect(draft.changes == nil)
            return error
        }
    }

    @Test func oneLastingAdminComesFirstAndRemains() throws {
        let empty = TokenTable(.init(revision: 1, peerSecret: .sample, isEnforced: false))
        #expect(refusal(.put("a", .keys(.both, "")), on: empty) == .lastAdmin)
        #expect(refusal(.put("a", admin, timeToLive: 60), on: empty) == .lastAdmin)
        #expect(refusal(.revoke("root"), on: .of()) == .lastAdmin)
        #expect(refusal(.put("root", TokenTerms(role: .operator)), on: .of()) == .lastAdmin)
        #expect(refusal(.put("root", admin, timeToLive: 60), on: .of()) == .lastAdmin)
        #expect(refusal(.revoke("root"), on: .of(.named("second", admin))) == nil)

        var draft = TokenDraft(empty, at: wall)
        _ = try draft.carryOut(.put(Token.anonymousName, .keys(.both, ""), by: nil))
        #expect(!draft.table.head.isEnforced)
        _ = try draft.carryOut(.put("root", admin, by: nil))
        #expect(draft.table.head.isEnforced)
        // The loser of a race for the first token.
        #expect(refusal(.put("other", admin, by: nil), on: draft.table) == .unauthorized)
    }

    @Test func onlyAnAdminOrThePeerSecretChangesTokens() {
        let table = TokenTable.of(.named("ops", TokenTerms(role: .operator)))
        #expect(refusal(.put("a", admin, by: "ops"), on: table) == .unauthorized)
        #expect(refusal(.put("a", admin, by: "revoked"), on: table) == .unauthorized)
        #expect(refusal(.put("a", admin, by: "peers"), on: table) == nil)
    }

    @Test func aRotationKeepsEverythingButTheSecret() throws {
        let old = Token.named(
            "shop", .keys(.read, "s"), id: 4, expiresAt: .init(milliseconds: 1 << 40))
        var draft = TokenDraft(.of(old), at: wall)
        let new = try #require(try draft.carryOut(.rotate("shop", to: "fresh")).token)
        #expect(new.id == 4 && new.terms == old.terms && new.expiresAt == old.expiresAt)
        #expect(draft.table[.of("shop")] == nil && draft.table[.of("fresh")] == new)
        // The request has the digest of "shop", which applies only to a new token.
        #expect(try draft.carryOut(.put("shop", .keys(.both, "s"))).token?.digest == .of("fresh"))
        #expect(refusal(.rotate("shop", to: "root"), on: draft.table) == .secretInUse)
        #expect(refusal(.rotate("shop", to: "peers"), on: draft.table) == .secretInUse)
        #expect(refusal(.rotate("none", to: "x"), on: draft.table) == .notFound)
    }

    @Test func aNameThatIsUsedAgainGetsAnotherID() throws {
        var draft = TokenDraft(.of(), at: wall)
        let first = try draft.carryOut(.put("a", admin, mustBeNew: true))
        let repeated = try draft.carryOut(.put("a", admin, mustBeNew: true))
        #expect(first.isNew && !repeated.isNew && first.token == repeated.token)
        _ = try draft.carryOut(.rotate("a", to: "b"))
        #expect(refusal(.put("a", admin, mustBeNew: true), on: draft.table) == .exists)
        _ = try draft.carryOut(.revoke("a"))
        #expect(try draft.carryOut(.put("a", admin)).token?.id != first.token?.id)
    }

    @Test func aFullTableTakesOnlyARecoveredAdmin() {
        var table = TokenTable.of()
        for number in 1..<Limits.tokens { table["t\(number)"] = .named("t\(number)", TokenTerms()) }
        #expect(refusal(.put("more", admin), on: table) == .tableFull)
        #expect(refusal(.put("t1", admin), on: table) == nil)
        #expect(refusal(.put("more", admin, by: "peers"), on: table) == nil)
    }

    /// Random changes, of which several share an entry and pass secrets from token to token.
    @Test func theEngineAndACopyFollowTheOriginal() throws {
        var generator = SeededGenerator(seed: 5)
        var (original, copy) = (TokenTable.of(), TokenTable.of())
        let engine = MemoryEngine()
        try engine.write(original.whole.batch, sync: false)
        let names = ["a", "b", "c", "d"]
        for _ in 0..<200 {
            var draft = TokenDraft(original, at: wall)
            for _ in 0..<4 {
                let (name, secret) = (
                    names[Int(generator.next() % 4)], names[Int(generator.next() % 4)]
                )
                let requests: [TokenRequest] = [
                    .put(name, .keys(.read, secret)), .rotate(name, to: secret), .revoke(name),
                ]
                _ = try? draft.carryOut(requests[Int(generator.next() % 3)])
            }
            guard let changes = draft.changes else { continue }
            original = draft.table
            try engine.write(changes.batch, sync: false)
            copy.apply(try TokenTable.Changes(reading: WireReader(changes.encoded)))
            #expect(copy.whole == original.whole && copy.byteCount == original.byteCount)
            #expect(try TokenTable.stored(in: engine.view())?.whole == original.whole)
            for secret in names {
                #expect(copy[.of(secret)] == copy.tokens.first { $0.digest == .of(secret) })
            }
        }
    }

    @Test func aCopyIgnoresOldChangesAndNeverStopsEnforcing() {
        var copy = TokenTable.of(revision: 10)
        var head = copy.head
        head.revision = 12
        copy.apply(.init(base: 11, head: head))
        copy.apply(TokenTable.of(revision: 9).whole)
        head.isEnforced = false
        copy.apply(.init(base: 0, head: head))
        #expect(copy.whole == TokenTable.of(revision: 10).whole)
    }

    @Test func theStoredFormIsFrozen() {
        var terms = TokenTerms.keys(.both, "p")
        (terms.role, terms.requestsPerSecond, terms.bytesPerSecond) = (.backup, 2, 3)
        terms.workPerSecond = 4
        (terms.streams, terms.isAudited) = (4, true)
        var whole = TokenTable.Changes(base: 0, head: TokenTable.of().head)
        whole.tokens = [.named("a", terms, id: 7, expiresAt: WallTime(milliseconds: 8))]
        let head: Bytes =
            [0x0A, 49, 0x08, 1, 0x10, 10, 0x1A, 41, 0x0A, 5] + Bytes("peers".utf8) + [0x12, 32]
        let right: Bytes = [0x12, 7, 0x08, 1, 0x12, 1, 0x70, 0x18, 3]
        let parts: [Bytes] = [
            head, SecretDigest.of("peers").bytes, [0x20, 1],
            [0x1A, 72, 0x08, 7, 0x12, 1, 0x61, 0x1A, 32], SecretDigest.of("a").bytes,
            [0x22, 27, 0x0A, 6], Bytes("backup".utf8), right, [0x18, 2, 0x20, 3, 0x28, 4, 0x30, 1],
            [0x38, 4], [0x28, 1, 0x30, 8],
        ]
        #expect(whole.encoded == Bytes(parts.joined()))
    }

    @Test func messagesArriveAsTheyWereSentAndCutOnesDoNotTrap() throws {
        let whole = TokenTable.of(.named(Token.anonymousName, .keys(.read, "", in: .raw))).whole
        let messages: [AccessMessage] = [
            .report(sentAt: Instant(nanoseconds: 5), held: 6, confirmed: 4), .nudge, .offer(whole),
            .report(sentAt: .origin, held: 0, confirmed: 0),
            .reply(sentAt: Instant(nanoseconds: 5), revision: 10, [whole, whole]),
            .ask(number: 1, .put("a", TokenTerms(), timeToLive: 5, mustBeNew: true, by: nil)),
            .ask(number: 2, .rotate("a", to: "b")), .ask(number: 3, .revoke("a")),
            .answer(number: 4, .done(whole.tokens[1], isNew: true, pending: [StoreID(2)])),
            .answer(number: 5, .done(nil, isNew: false, pending: [])),
            .answer(number: 6, .refused(.notLeader)), .confirm(number: 8, revision: 3),
            .unconfirmed(number: 9, revision: 3, .done(nil, isNew: false, pending: [StoreID(2)])),
            .answer(number: 7, .refused(.storeAbsent, StoreID(3))),
        ]
        for message in messages {
            var bytes = Bytes()
            message.append(1, to: &bytes)
            var reader = WireReader(bytes)
            let field = try #require(try reader.next())
            let content = try reader.message(field).rest
            #expect(try AccessMessage(reading: WireReader(content)) == message)
            let again = try Schema.access.rewritten(content, as: "access.AccessMessage")
            #expect(try AccessMessage(reading: WireReader(again)) == message)
            for count in content.indices {
                #expect(
                    (try? AccessMessage(reading: WireReader(content, in: 0..<count))) != message)
            }
        }
    }
}
