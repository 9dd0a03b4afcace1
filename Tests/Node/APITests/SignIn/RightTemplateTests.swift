// The prefixes that the claims of a JWT give.
import API
import Base
import Replication
import Testing
import TokenRules

@Suite struct RightTemplateTests {
    private func expand(_ templates: String..., by members: [String: JWTClaim]) throws -> [String] {
        var claims = JWTClaims(
            issuer: [], subject: [], audiences: [], expiresAt: WallTime(milliseconds: 0),
            members: [:])
        for (name, value) in members { claims.members[Bytes(name.utf8)] = value }
        let rights = templates.map { KeyRight(.read, in: .versioned, prefix: Key(utf8: $0)) }
        return try RightTemplate.expand(rights, with: claims).map {
            String(decoding: $0.prefix.bytes, as: UTF8.self)
        }
    }

    private func list(_ texts: [String]) -> JWTClaim { .list(texts.map { JWTClaim(text: $0) }) }

    @Test(arguments: [
        "u/{sub}", "u/{sub}-x/", "{a}{b}/", "u/{sub/", "u/sub}/", "u/{}/", "{{a}}/", "{a}/}",
        "{a}/{b}/{c}/", "{/a~2}/",
    ])
    func aMistakeIsRefusedAndGivesNoRight(template: String) throws {
        #expect(throws: RightTemplate.Mistake.self) { try RightTemplate(Key(utf8: template)) }
        #expect(try expand(template, by: ["sub": list(["x"]), "a": list(["x"])]).isEmpty)
    }

    @Test func noValueGetsAKeyOfAnother() throws {
        var values = [""]
        for _ in 0..<3 {
            values = [""] + values.flatMap { start in "%/25F".map { start + "\($0)" } }
        }
        let prefixes = try expand("u/{sub}/", by: ["sub": list(values)]).sorted()
        #expect(prefixes.count == 5 + 25 + 125)
        for (first, next) in zip(prefixes, prefixes.dropFirst()) { #expect(!next.hasPrefix(first)) }
    }

    @Test func listsGiveEachCombinationOnceAndValuesAreNotExpanded() throws {
        let members = ["a": list(["{b}", "1/%", "{b}"]), "b": list(["x", "y"])]
        let expected = ["t-{b}/x/z", "t-{b}/y/z", "t-1%2F%25/x/z", "t-1%2F%25/y/z", ""]
        #expect(try expand("t-{a}/{b}/z", "", by: members) == expected)
    }

    @Test func aClaimWithoutAFittingTextGivesNoRight() throws {
        let longest = String(repeating: "x", count: Limits.rightPrefixBytes - 1)
        let claims: [JWTClaim] = [
            .text([]), .other, .object([:]), .list([]), .list([list(["x"])]), list([longest + "x"]),
        ]
        for claim in claims { #expect(try expand("{a}/", "{b}/", "p", by: ["a": claim]) == ["p"]) }
        #expect(try expand("{a}/", by: ["a": list([longest])]) == [longest + "/"])
    }

    @Test func tooManyRightsAreRefusedAsAWhole() throws {
        let most = Limits.rightsPerJWT
        let members = ["a": list((0..<most).map { "\($0)" })]
        #expect(try expand("{a}/", "{a}/{missing}/", by: members).count == most)
        #expect(throws: JWTFault.tooManyRights(most + 1)) { try expand("{a}/", "p", by: members) }
        #expect(throws: JWTFault.tooManyRights(most * most)) { try expand("{a}/{a}/", by: members) }
    }
}
