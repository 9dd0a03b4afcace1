// The tables of limits and of costs, with more subjects than they have room for.
import API
import Base
import Node
import Placement
import Testing
import TokenRules

@Suite struct ManySubjectsTests {
    private let stored: Token
    private let key = JWTKey(id: [], kind: .ed25519, material: [1])

    init() {
        var terms = TokenTerms()
        (terms.requestsPerSecond, terms.bytesPerSecond, terms.workPerSecond) = (1, 1, 1)
        stored = .named("users", terms)
    }

    private func time(_ seconds: UInt64) -> Instant { accessTime(1_000 * seconds).instant }

    private func subject(_ number: Int) throws -> Token {
        var owner = Bytes()
        for _ in 0..<4 { owner.appendUInt64(UInt64(number) << 3) }
        let claims = JWTClaims(
            issuer: [], subject: Bytes("u\(number)".utf8), audiences: [],
            expiresAt: accessTime(60_000).wall, members: [:])
        return try stored.caller(
            for: VerifiedJWT(claims: claims, key: key, owner: SecretDigest(owner)!))
    }

    @Test func aFullMeterRefusesNewSubjectsAndKeepsAllDebts() throws {
        var meter = TokenMeter(cores: 1)
        func refusal(_ token: Token, bytes: Int = 5, at seconds: UInt64) -> ProblemCode? {
            do throws(Problem) {
                try meter.admit(token, weight: 1, byteCount: bytes, at: time(seconds))
                return nil
            } catch {
                return error.code
            }
        }
        let (debtor, new) = try (subject(0), subject(Limits.subjectsPerCore))
        #expect(refusal(debtor, bytes: 3_600, at: 0) == nil)
        let refused = try (1..<Limits.subjectsPerCore).compactMap {
            try refusal(subject($0), at: 0)
        }
        #expect(refused.isEmpty)
        #expect(
            [new, debtor, stored].map { refusal($0, at: 0) } == [.overloaded, .rateLimited, nil])
        #expect([new, debtor].map { refusal($0, at: 10) } == [nil, .rateLimited])
    }

    @Test func onlyTheLanesOfIdleSubjectsAreDropped() throws {
        var throttle = Throttle()
        let admitted = try (0...Limits.subjectsPerCore).count { try throttle.admit(subject($0)) }
        let (running, returning) = try (subject(1), subject(2))
        let known = [stored, returning].map { throttle.admit($0) }
        #expect(admitted == Limits.subjectsPerCore && known == [true, true])

        throttle.sweep(keeping: [Payer(running)], at: time(0))
        #expect(throttle.laneCount == admitted + 1, "costs may still arrive")
        #expect([1, 2].map { throttle.needsSweep(at: time($0)) } == [false, true])
        _ = throttle.admit(returning)
        throttle.sweep(keeping: [Payer(running)], at: time(2))
        throttle.sweep(keeping: [], at: time(4))
        #expect(throttle.laneCount == 2, "the token, and the subject that has just ended")
        #expect(throttle.needsSweep(at: time(60)) == false)
    }

    @Test func aBusySubjectStandsOutOfACrowd() throws {
        var ledger = SubjectLedger()
        func count(_ number: Int, work: UInt64) throws {
            let caller = SubjectLedger.Caller(try subject(number))!
            ledger.count(requests: 1, work: work, of: caller, at: time(0))
        }
        for number in 1...10_000 {
            try count(number, work: 2)
            if number > 5_000, number % 500 == 0 { try count(0, work: 30) }
        }
        let recent = ledger.recent(at: time(0))
        #expect(recent.count == CallerTable.namesMax)
        #expect(recent["users u0"] == .init(requests: 10, work: 300))
    }
}
