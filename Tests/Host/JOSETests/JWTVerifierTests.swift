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

    /// - Parameter keys: those of the only token; nil for a table without tokens.
    private func table(with keys: [JWTKey]?) throws -> TokenTable {
        let digest = try #require(SecretDigest(Bytes(repeating: 0, count: 32)))
        let secret = PeerSecret(text: "", digest: digest)
        var table = TokenTable(TokenTable.Head(revision: 1, peerSecret: secret, isEnforced: true))
        guard let keys else { return table }
        var terms = TokenTerms()
        terms.jwt = JWTRule(
            issuer: bytes("i"), audience: bytes("a"), claims: [],
            keys: .fetched(url: nil, authorities: nil))
        table["t"] = Token(
            id: 1, name: "t", digest: nil, terms: terms, createdAt: WallTime(milliseconds: 1),
            fetchedKeys: keys)
        return table
    }

    @Test func anExpiredJWTAsksForNoFetch() throws {
        let (text, end) = (try Samples.jwt(.rs256), WallTime(milliseconds: 2_000_000))
        let (empty, table) = (try self.table(with: nil), try self.table(with: []))
        #expect(
            JWTVerifier.verify(text, by: empty, at: end) == .failure(.unknownIssuer(bytes("i"))))
        #expect(JWTVerifier.verify(text, by: table, at: end) == .failure(unknown))
        let later = end.adding(seconds: 30)
        #expect(JWTVerifier.verify(text, by: table, at: later) == .failure(.expired(end)))
    }

    @Test(arguments: ["k", ""]) func onlyItsSignatureProvesAWithdrawnKey(id: String) throws {
        let (text, end) = (try Samples.jwt(.rs256), WallTime(milliseconds: 2_000_000))
        func verdict(afterLosing key: JWTKey) throws -> Result<VerifiedJWT, JWTFault> {
            var withdrawn = WithdrawnKeys()
            withdrawn.follow(from: try table(with: [key]), to: try table(with: []))
            return JWTVerifier.verify(text, by: try table(with: []), withdrawn: withdrawn, at: end)
        }
        var key = try Samples.key(.rsa, id: id)
        #expect(try verdict(afterLosing: key) == .failure(.formerKey(issuer: bytes("i"))))
        key.material[9] ^= 1
        #expect(try verdict(afterLosing: key) == .failure(unknown))
    }
}
