// JWTs, key sets and PEM files with random changes. `FUZZ_ROUNDS` multiplies the rounds, and
// `MARTLET_TEST_SEED` replaces the seed; `make fuzz` sets both.
import API
import Base
import Glibc
import JOSE
import Testing
import TokenRules

private func setting(_ name: String) -> UInt64 {
    getenv(name).flatMap { UInt64(String(cString: $0)) } ?? 1
}

private struct Mutator {
    private static let values = [
        "null", "true", "[]", "{}", "[[1]]", "-1", "0.5", "1e308", "18446744073709551615",
        #""""#, #""AA""#, #""\u0000""#, #""sub""#, #""RSA""#, #""P-384""#, #""none""#,
    ].map(bytes)
    private static let signs = bytes(#"{}[],:"\.=+/~-_ 019Aeu"#) + [0, 0x0A, 0xC3, 0xFF]

    private var generator = SeededGenerator(seed: setting("MARTLET_TEST_SEED"))

    private mutating func pick<Element>(_ all: [Element]) -> Element {
        all[Int.random(in: all.indices, using: &generator)]
    }

    mutating func changed(_ original: Bytes) -> Bytes {
        var text = original
        for _ in 0..<pick([1, 1, 2, 4]) where !text.isEmpty {
            let start = Int.random(in: text.indices, using: &generator)
            let range = start..<min(text.count, start + pick([1, 1, 4, 10, 1_000]))
            switch Int.random(in: 0...5, using: &generator) {
            case 0: text[start] = pick(Self.signs)
            case 1: text[start] ^= pick([1, 2, 4, 32])
            case 2: text.removeSubrange(range)
            case 3: text.insert(contentsOf: Bytes(text[range]), at: start)
            default:
                // Replacing a whole name or value often leaves valid JSON.
                let word = pick(
                    text.split(omittingEmptySubsequences: false) { "{}[],:.".utf8.contains($0) })
                text.replaceSubrange(word.indices, with: pick(Self.values))
            }
        }
        return text
    }
}

@Suite struct JOSEFuzzTests {
    private let rounds = Int(setting("FUZZ_ROUNDS"))

    @Test(arguments: JWTAlgorithm.allCases)
    func noChangedJWTIsVerified(algorithm: JWTAlgorithm) throws {
        var mutator = Mutator()
        let (original, key) = (try Samples.jwt(algorithm), try Samples.key(algorithm.keyKind))
        var wrongSignatures = 0
        for _ in 0..<300 * rounds {
            let text = mutator.changed(original)
            let found = fault(text, [key])
            #expect((found == nil) == (text == original), "\(string(text))")
            if found == wrongSignature { wrongSignatures += 1 }
        }
        #expect(wrongSignatures > 5)
    }

    @Test func changedClaimsAreConsistentOrRefused() {
        var mutator = Mutator()
        let header = bytes(#"{"alg":"ES256","kid":"k","jwk":{"kty":"EC"}}"#)
        let payload = bytes(
            #"{"iss":"i","sub":"\u00e9","aud":["a","b"],"exp":2e9,"nbf":1,"o":{"a/b":["g",7]}}"#)
        var accepted = 0
        for round in 0..<3_000 * rounds {
            let text =
                round % 4 == 0
                ? unsigned(payload, header: mutator.changed(header))
                : unsigned(mutator.changed(payload), header: header)
            let shown = Comment(rawValue: string(text))
            switch Result(catching: { () throws(JWTFault) in try SignedJWT(text).claims }) {
            case .success(let claims):
                accepted += 1
                #expect(claims.texts(of: bytes("/sub")) == [claims.subject], shown)
                #expect(claims.texts(of: bytes("iss")) == [claims.issuer], shown)
                let values = claims.texts(of: mutator.changed(bytes("/o/a~1b/0")))
                #expect(values.joined().count < claims.byteCount, shown)
            case .failure(let fault):
                #expect(!fault.dependsOnTable && fault.problem.detail.utf8.count < 500, shown)
            }
        }
        #expect(accepted > 100)
    }

    @Test(arguments: [JWTAlgorithm.rs256, .es256, .es384, .edDSA])
    func aChangedKeyIsKeptExactlyAndVerifiesNothingElse(algorithm: JWTAlgorithm) throws {
        var mutator = Mutator()
        let (jwt, key) = (try Samples.jwt(algorithm), try Samples.key(algorithm.keyKind, id: ""))
        let pem = bytes(try #require(Samples.pems[key.kind]))
        var accepted = 0
        for round in 0..<500 * rounds {
            let isPEM = round % 10 == 0
            let text = mutator.changed(isPEM ? pem : keySet([key]))
            let read = isPEM ? JWTKey(pem: text).map { [$0] } : try? keys(in: text)
            guard let read else { continue }
            accepted += 1
            #expect(try keys(in: keySet(read)) == read, "\(string(text))")
            #expect((fault(jwt, read) == nil) == read.contains(key), "\(string(text))")
        }
        #expect(accepted > 5)
    }
}
