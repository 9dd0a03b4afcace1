// Which token of a table a JWT proves, and the caller that it becomes.
import API
import Base
import Testing
import TokenRules

@Suite struct TokenChoiceTests {
    private let issuer = Bytes("app".utf8)
    private let now = WallTime(milliseconds: 150_000)

    private func key(_ number: UInt8) -> JWTKey {
        JWTKey(id: [], kind: .ed25519, material: [number])
    }

    /// Each letter of `claims` names a claim that a JWT must have.
    private func token(
        _ name: String, claims: String = "", audience: UInt8 = 1, key number: UInt8 = 1,
        id: UInt64 = 1, expiresAt: WallTime? = nil
    ) -> Token {
        var terms = TokenTerms(role: claims.isEmpty ? nil : .admin)
        terms.jwt = JWTRule(
            issuer: issuer, audience: [audience],
            claims: claims.utf8.map { JWTRule.Condition(name: [$0], text: [1]) },
            keys: .given([key(number)]))
        return Token(
            id: id, name: name, digest: nil, terms: terms, createdAt: now, expiresAt: expiresAt)
    }

    private func jwt(_ subject: String = "a", claims: String = "") -> VerifiedJWT {
        var all = JWTClaims(
            issuer: issuer, subject: Bytes(subject.utf8), audiences: [[1]],
            expiresAt: WallTime(milliseconds: 200_000), notBefore: WallTime(milliseconds: 100_000),
            members: [:])
        for name in claims.utf8 { all.members[[name]] = .text([1]) }
        return VerifiedJWT(claims: all, key: key(1), owner: .of(subject))
    }

    @Test func theMostClaimsApplyAndThenTheFirstName() throws {
        var table = TokenTable.of(
            token("c", claims: "y"), token("a"), token("d"), token("b", claims: "x"))
        table["d"] = token("d", claims: "xy")
        #expect(table.lastingAdmins == 1)
        for name in ["d", "b", "c", "a"] {
            #expect(try table.caller(for: jwt(claims: "xy"), at: now).name == name)
            table[name] = nil
        }
        #expect(!table.hasJWTs)
    }

    @Test func theFaultIsThatOfTheNearestToken() {
        var table = TokenTable.of()
        let steps: [(Token, JWTFault)] = [
            (token("d", expiresAt: now), .unknownIssuer(issuer)),
            (token("c", key: 2), .withdrawnKey),
            (token("b", audience: 2), .audience([[1]])),
            (token("a", claims: "x"), .claims),
        ]
        for (token, fault) in steps {
            table[token.name] = token
            #expect(throws: fault) { try table.caller(for: jwt(), at: now) }
        }
    }

    @Test func aCallerLastsForTheToleranceButNoLongerThanItsToken() throws {
        func end(at milliseconds: UInt64, of token: Token) throws -> UInt64? {
            try TokenTable.of(token).caller(for: jwt(), at: WallTime(milliseconds: milliseconds))
                .expiresAt?.milliseconds
        }
        #expect(throws: JWTFault.self) { try end(at: 69_999, of: token("a")) }
        #expect(try end(at: 70_000, of: token("a", expiresAt: now)) == now.milliseconds)
        #expect(try end(at: 229_999, of: token("a")) == 230_000)
        #expect(throws: JWTFault.self) { try end(at: 230_000, of: token("a")) }
    }

    @Test func aSubjectOwnsAcrossTokensAndPaysForEach() throws {
        let table = TokenTable.of(token("users"), token("admins", claims: "x", id: 2))
        let callers = try [jwt("a"), jwt("a", claims: "x"), jwt("b")].map {
            try table.caller(for: $0, at: now)
        }
        let owners: [UInt64] = [0xE1 << 56, 0xE1 << 56, 0xE2 << 56]
        #expect(callers.map(\.ownerNumber) == owners)
        #expect(callers.map(\.stored.ownerNumber) == [2, 3, 2])
        #expect(Set(callers.map(\.id)).count == 3)
        for caller in callers { #expect(caller.id >> 61 == 2) }
    }
}
