// Signatures, and the choice of the key.
import API
import Base
import JOSE
import Testing
import TokenRules

@Suite struct JWTVerifierTests {
    private let unknown = JWTFault.unknownKey(issuer: bytes("i"), id: bytes("k"))

    @Test(arguments: JWTAlgorithm.allCases)
    func onlyItsOwnKeyVerifiesAJWT(algorithm: JWTAlgorithm) throws {
        let text = try Samples.jwt(algorithm)
        for kind in JWTKey.Kind.allCases {
            var key = try Samples.key(kind)
            #expect(fault(text, [key]) == (kind == algorithm.keyKind ? nil : wrongSignature))
            key.material[9] ^= 1
            #expect(fault(text, [key]) == wrongSignature)
            key.material = []
            #expect(fault(text, [key]) == wrongSignature)
        }
    }

    @Test func aKeyWithAnAlgorithmVerifiesNoOther() throws {
        var key = try Samples.key(.rsa)
        key.algorithm = .rs256
        #expect(fault(try Samples.jwt(.rs256), [key]) == nil)
        #expect(fault(try Samples.jwt(.ps256), [key]) == wrongSignature)
    }

    @Test func fewKeysAreTriedAndThoseWithTheKidFirst() throws {
        let text = try Samples.jwt(.edDSA)
        let (named, unnamed) = (try Samples.key(.ed25519), try Samples.key(.ed25519, id: ""))
        let wrong = (1...JWTVerifier.attemptsMax).map {
            JWTKey(id: [], kind: .ed25519, material: Bytes(repeating: UInt8($0), count: 32))
        }
        #expect(fault(text, [try Samples.key(.ed25519, id: "other")]) == unknown)
        #expect(fault(text, wrong + [named]) == nil)
        #expect(fault(text, wrong + [unnamed]) == unknown)
        // The tokens of one issuer repeat its keys.
        let repeated = Array(repeatElement(wrong.dropFirst(), count: 3).joined())
        #expect(fault(text, repeated + [unnamed]) == nil)
    }

    @Test func theOwnerIsFrozen() throws {
        let jwt = try JWTVerifier.verify(SignedJWT(Samples.jwt(.rs256)), by: [Samples.key(.rsa)])
        #expect(jwt.owner.hex == "81e77903b4eb92701d401257e54f84eefb97f95fa5ade28f7635da325968b5de")
    }

    @Test func anExpiredJWTAsksForNoFetch() throws {
        let digest = try #require(SecretDigest(Bytes(repeating: 0, count: 32)))
        let secret = PeerSecret(text: "", digest: digest)
        var table = TokenTable(TokenTable.Head(revision: 1, peerSecret: secret, isEnforced: true))
        let text = try Samples.jwt(.rs256)
        let end = WallTime(milliseconds: 2_000_000)
        #expect(
            JWTVerifier.verify(text, by: table, at: end) == .failure(.unknownIssuer(bytes("i"))))
        var terms = TokenTerms()
        terms.jwt = JWTRule(
            issuer: bytes("i"), audience: bytes("a"), claims: [],
            keys: .fetched(url: nil, authorities: nil))
        table["t"] = Token(id: 1, name: "t", digest: nil, terms: terms, createdAt: end)
        #expect(JWTVerifier.verify(text, by: table, at: end) == .failure(unknown))
        let later = end.adding(seconds: 30)
        #expect(JWTVerifier.verify(text, by: table, at: later) == .failure(.expired(end)))
    }
}
