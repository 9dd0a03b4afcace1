// The Authorization field, and the secrets of tokens.
import API
import Base
import HTTP
import Testing
import TokenRules

@Suite struct CredentialTests {
    private let abc = Credential.secret(Secrets.digest(of: Bytes("abc".utf8)))

    private func read(_ fields: String..., by reader: inout CredentialReader) -> Credential {
        var headers = RequestHeaders()
        return fields.reduce(.none) { earlier, field in
            Bytes(field.utf8).withUnsafeBytes { reader.read($0, after: earlier, into: &headers) }
        }
    }

    /// The example of FIPS 180-4.
    @Test func theDigestIsSHA256() {
        let hex = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
        #expect(Secrets.digest(of: Bytes("abc".utf8)).hex == hex)
        #expect(SecretDigest(hex: Bytes(hex.uppercased().utf8)).map { .secret($0) } == abc)
        #expect(SecretDigest(hex: Bytes((hex.dropLast() + "g").utf8)) == nil)
    }

    /// One reader takes all fields, like a connection from a proxy.
    @Test func bothSchemesAreReadAndNothingElse() {
        var reader = CredentialReader()
        let wrong = [
            "", "abc", "Bearer", "Bearer a b", "Digest abc", "Basic YWJj", "Basic !", "Basic dTo=",
            "Bearer " + String(repeating: "a", count: Limits.secretBytes + 1),
        ]
        for right in ["Bearer abc", "bEARER  abc", "Basic OmFiYw==", "basic dXNlcjphYmM="] {
            #expect(read(right, by: &reader) == abc)
            #expect(read(right, by: &reader) == abc)
            #expect(read(right, right, by: &reader) == .malformed)
            #expect(read("Bearer abd", by: &reader) != abc)
            for field in wrong { #expect(read(field, by: &reader) == .malformed, "\(field)") }
        }
    }

    /// Neighbours differ in one byte, at every position in a word and behind the last word.
    @Test(arguments: [21, 1 << 10, 16 << 10])
    func eachRequestOfAProxyGetsItsOwnJWT(byteCount: Int) {
        var reader = CredentialReader()
        let usual = Bytes("a.b.".utf8) + Bytes(repeating: UInt8(ascii: "c"), count: byteCount - 4)
        for position in usual.indices.suffix(17) {
            var other = usual
            other[position] += 1
            for text in [usual, other, other] {
                var headers = RequestHeaders()
                let credential = (Bytes("Bearer ".utf8) + text).withUnsafeBytes {
                    reader.read($0, after: .none, into: &headers)
                }
                #expect(credential == .jwt(Secrets.digest(of: text)) && headers.jwt == text)
            }
        }
    }

    @Test func onlyTheTextOfAJWTReachesTheCore() throws {
        let harness = FrontHarness()
        let client = try harness.connect()
        for field in ["Bearer a.b.c", "Bearer abc", "Basic dTphLmIuYw==", "Digest a.b.c"] {
            try client.send("GET /a HTTP/1.1\r\nHost: localhost\r\nAuthorization: \(field)\r\n\r\n")
        }
        let jwt = Bytes("a.b.c".utf8)
        #expect(harness.core.requests.map(\.headers.jwt) == [jwt, nil, jwt, nil])
    }

    @Test func secretsHave256BitsAndDiffer() {
        let secrets = Set((0..<100).map { _ in Secrets.draw() })
        #expect(secrets.count == 100)
        #expect(secrets.allSatisfy { $0.wholeMatch(of: /mlt_[0-9a-f]{64}/) != nil })
    }
}
