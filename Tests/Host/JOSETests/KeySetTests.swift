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
        #""oct""#, #""RSA","use":"enc""#, #""RSA","key_ops":["encrypt"]"#, #""RSA","alg":"ES256""#,
        #""RSA","alg":"RSA-OAEP""#, #""RSA","d":"AQ""#, #""EC","crv":"P-256""#,
    ])
    func anUnusableKeyIsSkipped(type: String) throws {
        let (rsa, other) = (try Samples.key(.rsa), try Samples.key(.p256))
        let set = bytes(string(keySet([rsa, other])).replacing(#""RSA""#, with: type))
        #expect(try keys(in: set) == [other])
        let given = try? keys(in: set, isGiven: true)
        #expect((given == nil) == type.contains(#""d""#))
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
}
