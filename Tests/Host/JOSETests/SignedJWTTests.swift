// The form of a JWT, and the values of its claims.
import API
import Base
import JOSE
import Testing
import TokenRules

@Suite struct SignedJWTTests {
    private func claims(_ members: String) throws -> JWTClaims {
        try SignedJWT(unsigned(bytes(#"{"iss":"i","sub":"u",\#(members)}"#))).claims
    }

    @Test(arguments: [
        (#""i""#, "1", "needs iss"), (#""u""#, "7", "needs sub"), (#""u""#, #""""#, "needs sub"),
        (#""a""#, #"["a",1]"#, "needs aud"), ("2000", #""2000""#, "needs exp"),
        ("exp", "Exp", "needs exp"), ("}", #","nbf":"1"}"#, "needs nbf"),
        ("}", #","s\u0075b":"v"}"#, "twice"), ("}", #","x":[{"y":1,"y":1}]}"#, "twice"),
        (#""u""#, #""\ud800""#, "not JSON"), ("}", "}{}", "not JSON"),
        (Samples.payload, "[]", "no object"),
    ])
    func aWrongPayloadIsNamed(old: String, new: String, reason: String) throws {
        let text = unsigned(bytes(Samples.payload.replacing(old, with: new)))
        let found = try #require(fault(text))
        #expect(found.reason.contains(reason) && !found.dependsOnTable)
    }

    @Test func onlyTheCompactFormIsRead() throws {
        let text = try Samples.jwt(.rs256)
        for end in ["==", ".", "..", " ", String(repeating: "A", count: Limits.jwtBytes)] {
            let found = try #require(fault(text + bytes(end)))
            #expect(found.reason.contains("malformed"))
        }
    }

    @Test func timesHaveFractionsAndBounds() throws {
        let last: UInt64 = 253_402_300_799_000
        let times = ["1.5": 1_500, "-1": 0, "-1e308": 0, "1e308": last, "\(UInt64.max)": last]
        for (text, milliseconds) in times {
            let read = try claims(#""exp":\#(text),"nbf":\#(text)"#)
            #expect(read.expiresAt.milliseconds == milliseconds && read.notBefore == read.expiresAt)
        }
    }

    @Test func aNameIsLiteralOrAPointer() throws {
        let read = try claims(
            #"""
            "exp":1,"a.b/c":{"~1":"x"},"l":["s",-7,true,null,1.5,["n"],{}],"h://x":"y",
            "\u00e9":"one","e\u0301":"two"
            """#)
        let expected: [(String, [String])] = [
            ("a.b/c", []), ("/a.b~1c/~01", ["x"]), ("l", ["s", "-7", "true"]), ("/l/5", ["n"]),
            ("/l/7", []), ("/l/-", []), ("/l~", []), ("/", []), ("h://x", ["y"]),
            ("\u{e9}", ["one"]), ("e\u{301}", ["two"]),
        ]
        for (name, texts) in expected { #expect(read.texts(of: bytes(name)) == texts.map(bytes)) }
    }

    @Test(arguments: ["true", #""true""#, "false", "1", "[true]", "null"])
    func anEmailCountsIfItIsVerified(value: String) throws {
        let read = try claims(#""exp":1,"email":["e"],"email_verified":\#(value)"#)
        let expected = ["true", #""true""#].contains(value) ? [bytes("e")] : []
        for name in ["email", "/email", "/email/0"] {
            #expect(read.texts(of: bytes(name)) == expected)
        }
    }

    @Test func aTimeInMillisecondsEndsWhenItIsMeantTo() throws {
        let read = try claims(#""exp":1800000000123,"nbf":99999999999"#)
        #expect(read.expiresAt.milliseconds == 1_800_000_000_123)
        #expect(read.notBefore?.milliseconds == 99_999_999_999_000)
    }

    @Test func anIntegerBeyond64BitsMatchesNothing() throws {
        let long = "18446744073709551616"
        let list = #"[\#(long),-\#(long),0.\#(long),\#(UInt64.max),"\"\#(long)",\#(Int64.min)]"#
        let read = try claims(#""exp":1,"l":\#(list)"#)
        let expected = ["\(UInt64.max)", "\"\(long)", "\(Int64.min)"]
        #expect(read.texts(of: bytes("l")) == expected.map(bytes))
        let numbered = unsigned(bytes(Samples.payload.replacing(#""u""#, with: long)))
        #expect(fault(numbered)?.reason.contains("needs sub") == true)
    }

    @Test func anEventSignsNoUserIn() throws {
        func isEvent(_ type: String, _ claim: String = #""cnf":{"jkt":"x"}"#) -> Bool {
            let payload = bytes(Samples.payload.replacing("}", with: ",\(claim)}"))
            let text = unsigned(payload, header: bytes(#"{"alg":"Ed25519","typ":"\#(type)"}"#))
            let found = fault(text)
            #expect(found == .purpose || found == .unknownKey(issuer: bytes("i"), id: []))
            return found == .purpose
        }
        #expect(
            isEvent("logout+jwt") && isEvent("application/Logout+JWT") && isEvent("secevent+jwt"))
        #expect(
            isEvent("JWT", #""events":{"http://schemas.openid.net/event/backchannel-logout":{}}"#))
        #expect(!isEvent("JWT") && !isEvent("at+jwt") && !isEvent("JWT", #""events":{"fair":1}"#))
    }
}
