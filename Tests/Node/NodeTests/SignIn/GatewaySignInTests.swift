// Changes of the table, of the keys and of the time between the steps of a sign-in.
import API
import Base
import Node
import Testing
import TokenRules

@Suite struct GatewaySignInTests {
    private let node = SignInGateway()
    private let ann = SignInGateway.jwt("ann")
    private let unknownKey = JWTFault.unknownKey(issuer: SignInGateway.issuer, id: [2])
    private let fetched = TokenAnswer.done(nil, isNew: false, pending: [])

    private func statuses(_ exchanges: ExchangeID...) -> [Int?] {
        exchanges.map { node.statuses[$0] }
    }

    @Test func oneVerificationServesAllRequestsOfAJWT() {
        let (first, second) = (node.get(with: "ann"), node.get("/v1/kv/bob/a", with: "ann"))
        #expect(statuses(first, second) == [nil, nil])
        node.judge(.success(ann))
        #expect(statuses(first, second) == [200, 403] && node.verifications.isEmpty)
        let stranger = node.get(with: "eve")
        node.adopt(SignInGateway.table(revision: 2))
        let (known, open) = (node.get(with: "ann"), node.get("/livez", with: "eve"))
        #expect(statuses(stranger, known, open, node.get(with: "root")) == [nil, 200, 200, 200])
    }

    @Test func eachRefusalCostsItsOwnTurn() {
        let (first, other) = (node.get(with: "eve"), node.get(with: "ann"))
        let second = node.get(with: "eve")
        node.judge(.failure(.purpose))
        node.judge(.success(ann))
        #expect(statuses(first, other, second) == [401, 200, nil])
        node.judge(.failure(.purpose))
        #expect(statuses(second) == [401] && node.verifications.isEmpty)
    }

    /// A known JWT or a late verdict must not outlive its key or its token. So the gateway matches
    /// it again whenever the revision differs, and checks `exp` at each request.
    @Test func aVerdictDoesNotOutliveItsToken() {
        let request = node.get(with: "ann")
        node.adopt(.of(revision: 2))
        node.judge(.success(ann))
        node.judge(.failure(.unknownIssuer(SignInGateway.issuer)))
        #expect(statuses(request) == [401])
    }

    @Test func aFaultOfAnOlderTableDoesNotCount() {
        let request = node.get(with: "ann")
        node.adopt(SignInGateway.table(keys: [1, 2], revision: 2))
        node.judge(.failure(unknownKey))
        node.judge(.success(SignInGateway.jwt("ann", key: 2)))
        #expect(statuses(request) == [200] && node.refreshes.isEmpty)
    }

    @Test func aKnownJWTEndsWithItsKey() {
        let before = node.get(with: "ann")
        node.judge(.success(ann))
        node.adopt(SignInGateway.table(keys: [2], revision: 2))
        let after = node.get(with: "ann")
        node.judge(.failure(unknownKey))
        #expect(statuses(before, after) == [200, 401] && node.refreshes.isEmpty)
    }

    @Test func aWithdrawnKeyIsFinalAlsoWhereItsJWTIsNew() {
        let former = JWTFault.formerKey(issuer: SignInGateway.issuer)
        node.adopt(SignInGateway.table(keys: [2], revision: 2))
        let first = node.get(with: "ann")
        #expect(node.withdrawnKeys == [SignInGateway.key(1)])
        node.judge(.failure(former))
        node.answerRefresh(.refused(.busy))
        node.judge(.failure(former))
        let second = node.get(with: "bob")
        node.judge(.failure(former))
        #expect(statuses(first, second) == [401, 401] && node.refreshes.isEmpty)
        let new = node.get(with: "eve")
        node.judge(.failure(unknownKey))
        #expect(statuses(new) == [nil] && node.refreshes.count == 1)
    }

    @Test func aWithdrawnKeyMayReturn() {
        node.adopt(SignInGateway.table(keys: [], revision: 2))
        let request = node.get(with: "ann")
        node.judge(.failure(.formerKey(issuer: SignInGateway.issuer)))
        node.adopt(SignInGateway.table(revision: 3))
        node.answerRefresh(fetched)
        node.judge(.success(ann))
        #expect(statuses(request) == [200])
    }

    @Test func onlyTheLatestWithdrawnKeysAreKept() {
        var withdrawn = WithdrawnKeys()
        let (all, none) = (Array(UInt8.min...UInt8.max), SignInGateway.table(keys: [], revision: 2))
        withdrawn.follow(from: SignInGateway.table(keys: all, revision: 1), to: none)
        let latest = JWTKey(id: [], kind: .ed25519, material: [])
        var table = none
        table["users"] = none["users"]?.with(fetchedKeys: [latest])
        for _ in 0..<2 { withdrawn.follow(from: table, to: none) }
        let kept = withdrawn.keys(ofIssuer: SignInGateway.issuer)
        #expect(kept == [latest] + all.prefix(WithdrawnKeys.countMax - 1).map(SignInGateway.key))
        #expect(withdrawn.keys(ofIssuer: []).isEmpty)
    }

    @Test func aLaggingNodeRefusesOnlyWhatNoTableAccepts() {
        node.advance(to: 5_001)
        let (new, unsigned) = (node.get(with: "ann"), node.get(with: "eve"))
        node.judge(.failure(.unknownIssuer([])))
        node.judge(.failure(.algorithm([])))
        #expect(statuses(new, unsigned) == [503, 401])
    }

    @Test func onlyALaterFetchShowsThatAKeyIsWrong() {
        let invented = node.get(with: "eve")
        node.judge(.failure(unknownKey))
        let new = node.get(with: "bob")
        node.judge(.failure(unknownKey))
        let usual = node.get(with: "ann")
        node.judge(.success(ann))
        #expect(statuses(invented, new, usual) == [nil, nil, 200])
        node.answerRefresh(fetched)
        for _ in 0..<2 { node.judge(.failure(unknownKey)) }
        #expect(statuses(invented, new) == [401, 503] && node.refreshes.isEmpty)
    }

    @Test func aWrongSignatureWaitsForAFetchButIsNeverToldToRepeat() {
        let signature = JWTFault.signature(issuer: SignInGateway.issuer)
        let replaced = node.get(with: "ann")
        node.judge(.failure(signature))
        node.adopt(SignInGateway.table(keys: [2], revision: 2))
        node.answerRefresh(fetched)
        node.judge(.success(SignInGateway.jwt("ann", key: 2)))
        let damaged = node.get(with: "eve")
        node.judge(.failure(signature))
        #expect(statuses(replaced, damaged) == [200, 401] && node.refreshes.isEmpty)
        let new = node.get(with: "bob")
        node.judge(.failure(unknownKey))
        #expect(statuses(new) == [nil] && node.refreshes.count == 1)
    }

    @Test func aFailedRefreshIsRepeatedAfterAPause() {
        let first = node.get(with: "ann")
        node.judge(.failure(unknownKey))
        node.answerRefresh(.fetchFailed("it is down"))
        node.judge(.failure(unknownKey))
        node.advance(to: 1_000)
        let second = node.get(with: "ann")
        node.judge(.failure(unknownKey))
        node.adopt(SignInGateway.table(keys: [2], revision: 2))
        node.answerRefresh(.refused(.busy))
        node.judge(.success(SignInGateway.jwt("ann", key: 2)))
        #expect(statuses(first, second) == [503, 200])
    }

    @Test(arguments: 0..<4)
    func theAnswerToARefreshEndsNoRequest(earlierRequests: Int) {
        for _ in 0..<earlierRequests {
            _ = node.get(with: "eve")
            node.judge(.failure(.purpose))
        }
        let request = node.get(with: "ann")
        node.judge(.failure(unknownKey))
        node.answerRefresh(fetched)
        node.judge(.success(ann))
        #expect(statuses(request) == [200])
    }

    @Test func givenKeysNeedNoRefresh() {
        node.adopt(SignInGateway.table(areGiven: true, revision: 2))
        let request = node.get(with: "ann")
        node.judge(.failure(unknownKey))
        #expect(statuses(request) == [401] && node.refreshes.isEmpty)
    }

    @Test func aWaitEndsWithItsClientOrItsDeadline() {
        let (late, left) = (node.get(with: "ann"), node.get(with: "bob"))
        node.step(.cancelled(left))
        node.advance(to: 30_000)
        node.judge(.success(ann))
        let isIdle = node.gateway.isIdle
        #expect(statuses(late, left) == [503, nil] && node.released == [left])
        #expect(isIdle && node.verifications.isEmpty)
    }

    @Test func aWatchEndsWhenTheClockJumpsPastItsJWT() {
        let brief = node.get("/v1/changes?prefix=ann/&wait_seconds=600", with: "ann")
        node.judge(.success(ann))
        let long = node.get("/v1/changes?prefix=ann/&wait_seconds=600", with: "renewed")
        node.judge(.success(SignInGateway.jwt("ann", expiry: 99_000)))
        node.advance(to: 0)
        #expect(statuses(brief, long) == [nil, nil])
        node.advance(to: 1_000, jump: 39_000)
        #expect(statuses(brief, long) == [401, nil])
        node.adopt(SignInGateway.table(keys: [2], revision: 2))
        #expect(statuses(long) == [401])
    }

    @Test func anAdmittedRequestOutlastsItsJWTButNotItsKey() {
        let read = node.get("/v1/kv/ann/a", with: "ann")
        node.judge(.success(ann))
        node.advance(to: 0, jump: 40_000)
        node.adopt(SignInGateway.table(revision: 2))
        #expect(statuses(read) == [nil] && node.expiryCount == 0)
        node.adopt(SignInGateway.table(keys: [2], revision: 3))
        #expect(node.expiryCount == 1)
    }

    @Test func aSubjectLeavesScansToOthers() {
        let own = (0..<9).map { _ in node.get("/v1/scan?prefix=ann/&stream=true", with: "ann") }
        node.judge(.success(ann))
        let other = node.get("/v1/scan?prefix=bob/&stream=true", with: "bob")
        node.judge(.success(SignInGateway.jwt("bob")))
        #expect(statuses(own[7], own[8], other) == [nil, 429, nil])
    }
}
