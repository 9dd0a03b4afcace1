// Which keys of a set are used.
import API
import Base
import Testing
import TokenRules

@Suite struct KeySetTests {
    @Test func aSetIsSortedAndDistinct() throws {
        let all = try JWTKey.Kind.allCases.map { try Samples.key($0) }
        let set = keySet(all.reversed() + all)
        #expect(try keys(in: set) == all)
    }

    @Test(arguments: [
        (#""oct""#, "is not RSA"), (#""RSA","use":"enc""#, "use"),
        (#""RSA","key_ops":["encrypt"]"#, "key_ops"), (#""RSA","alg":"ES256""#, "an alg"),
        (#""RSA","alg":"PS512""#, "an alg"), (#""RSA","d":"AQ""#, "private"),
        (#""EC","crv":"P-256""#, "coordinates"),
    ])
    func anUnusableKeyIsSkipped(type: String, reason: String) throws {
        let (rsa, other) = (try Samples.key(.rsa), try Samples.key(.p256))
        let set = bytes(string(keySet([rsa, other])).replacing(#""RSA""#, with: type))
        #expect(try keys(in: set) == [other])
        let given = try? keys(in: set, isGiven: true)
        #expect((given == nil) == type.contains(#""d""#))
        let alone = bytes(string(keySet([rsa])).replacing(#""RSA""#, with: type))
        let problem = #expect(throws: Problem.self) { try keys(in: alone) }
        #expect(problem?.detail.contains(reason) == true)
    }

    @Test func theNumbersOfRSAHaveBounds() {
        func isUsed(first: UInt8 = 0x80, count: Int = 256, exponent: Bytes = [3]) -> Bool {
            let modulus = [first] + Bytes(repeating: 1, count: count - 1)
            let key = JWTKey(id: [], kind: .rsa, material: modulus, exponent: exponent)
            return (try? keys(in: keySet([key]))) != nil
        }
        #expect(isUsed() && isUsed(count: 1_024, exponent: [255, 255, 255, 255]))
        #expect(!isUsed(first: 0x7F) && !isUsed(first: 0) && !isUsed(first: 1, count: 1_025))
        for exponent: Bytes in [[], [1], [0, 1], [4], [1, 0, 0, 0, 1]] {
            #expect(!isUsed(exponent: exponent))
        }
    }

    @Test func leadingZerosAndPaddingDoNotMatter() throws {
        let rsa = try Samples.key(.rsa, id: "")
        let set = """
            {"keys":[{"kty":"RSA","n":"\(string(Base64.encode([0] + rsa.material)))","e":"AAEAAQ"},
            {"kty":"EC","crv":"P-256","x":"AQ","y":"AAE="}]}
            """
        let one = Bytes(repeating: 0, count: 31) + [1]
        let short = JWTKey(id: [], kind: .p256, material: one + one)
        #expect(try keys(in: bytes(set)) == [rsa, short])
    }

    @Test func aNullIsAMissingMember() throws {
        let rsa = try Samples.key(.rsa)
        let nulls = #""RSA","d":null,"k":null,"use":null,"alg":null,"key_ops":null"#
        let set = bytes(string(keySet([rsa])).replacing(#""RSA""#, with: nulls))
        #expect(try keys(in: set, isGiven: true) == [rsa])
    }

    @Test func ed25519IsKeptUnderTheNameThatEarlierProgramsRead() throws {
        let plain = string(keySet([try Samples.key(.ed25519)]))
        let set = bytes(plain.replacing(#""OKP""#, with: #""OKP","alg":"Ed25519""#))
        #expect(try keys(in: set).map(\.algorithm?.rawValue) == ["EdDSA"])
    }

    @Test(arguments: [
        ("https://login.example/{tenantid}/v2.0", true), ("https://login.example/A/v2.0", true),
        ("https://sts.example/a/", true), ("CN=login", true),
        ("https://login.example/b/v2.0", false), ("https://other.example", false),
    ])
    func aKeyOfAnotherTenantIsSkipped(named: String, isUsed: Bool) throws {
        let key = try Samples.key(.rsa)
        let set = string(keySet([key])).replacing(#""RSA""#, with: #""RSA","issuer":"\#(named)""#)
        let discovery = try KeyDiscovery(KeySource(issuer: bytes("https://login.example/a/v2.0")))
        let lack = "the key set has no usable key: one names another tenant in its member issuer"
        #expect(try discovery.keys(in: bytes(set)) == (isUsed ? .keys([key]) : .empty(lack)))
    }

    @Test func onlyAWellFormedSetEndsKeys() throws {
        let discovery = try KeyDiscovery(KeySource(issuer: bytes("https://login.example")))
        let empty = try discovery.keys(in: bytes(#"{"keys":[],"serial":18446744073709551616}"#))
        #expect(empty == .empty("the key set has no usable key: it is empty"))
        for page in ["", "<p>", "{}", "[]", #"{"keys":null}"#, #"{"keys":[],"keys":[]}"#] {
            #expect(throws: KeyDiscovery.Failure.self) { try discovery.keys(in: bytes(page)) }
        }
    }
}
