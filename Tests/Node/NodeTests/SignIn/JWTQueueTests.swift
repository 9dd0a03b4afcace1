// The bounds of the known and of the waiting JWTs.
import API
import Base
import Node
import Testing
import TokenRules

@Suite struct JWTQueueTests {
    private let table = SignInGateway.table(revision: 1)
    private let wall = accessTime(0).wall

    @Test func aKnownJWTNeedsItsRevisionAndItsTime() throws {
        var known = KnownJWTs()
        let caller = try known.match(SignInGateway.jwt("a"), as: .of("a"), by: table, at: wall)
            .get()
        #expect(known.caller(of: .of("a"), revision: 1, at: accessTime(39_999).wall) == caller)
        #expect(known.caller(of: .of("a"), revision: 1, at: accessTime(40_000).wall) == nil)
        #expect(known.caller(of: .of("a"), revision: 2, at: wall) == nil)
    }

    @Test func manySubjectsDisplaceOnlyIdleOnes() throws {
        var known = KnownJWTs(bytesMax: 32 << 10)
        let (names, busy) = ((0..<200).map { "u\($0)" }, SecretDigest.of("u0"))
        for name in names {
            _ = try known.match(SignInGateway.jwt(name), as: .of(name), by: table, at: wall).get()
            let jwt = try #require(known[busy])
            _ = try known.match(jwt, as: busy, by: table, at: wall).get()
        }
        let kept = names.count { known[.of($0)] != nil }
        #expect((5...32).contains(kept))
    }

    @Test func addressesTakeTurnsAndTheBusiestLosesItsPlaces() {
        var waiting = WaitingJWTs(countMax: 4)
        let dropped = ["a", "a", "a", "a", "a", "b"].enumerated().compactMap { number, address in
            waiting.add(UInt64(number), .of("\(number)"), text: [], from: address)
        }
        var order: [UInt64] = []
        while let next = waiting.beginVerification() {
            order += waiting.take(next.digest)
            waiting.endVerification()
        }
        #expect(dropped == [4, 3] && order == [0, 5, 1, 2])
    }

    @Test func aSlowIssuerGetsHalfOfThePlaces() {
        var waiting = WaitingJWTs(countMax: 4)
        let areHeld = (0..<3).map { (number: UInt64) in
            _ = waiting.add(number, .of("\(number)"), text: [], from: "a")
            return waiting.hold(.of("\(number)"), for: 9)
        }
        let next = waiting.beginVerification()?.digest
        #expect(areHeld == [true, true, false] && next == .of("2"))
    }
}
