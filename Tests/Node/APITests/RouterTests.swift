// Which route a target takes, which methods each route does, and that a key is decoded once and no
// more.
import API
import Base
import Commands
import Raw
import Testing
import Transactions

@Suite struct RouterTests {
    @Test func bytesLaneDecodesThePathOnce() throws {
        let routed = Router().route(
            Request(method: .put, target: Bytes("/v1/raw/kv/a%2Fb+?ttl_seconds=5".utf8), body: [1]),
            generatedID: Bytes("id".utf8))
        guard case .success(.commands(let raw)) = routed.result else {
            Issue.record("\(routed)")
            return
        }
        #expect(
            raw.commands == [
                .raw(.put(RawPut(key: Key(utf8: "a/b+"), value: [1], timeToLive: 5)))
            ])
        let response = respond(
            to: raw, with: [.raw(.written(previous: nil))], requestID: routed.requestID)
        #expect(response.status == 200)
        #expect(response.body == Bytes("{\"etag\":\"7ace5c908374fe16778867e4430e6785\"}\n".utf8))
    }

    /// The answer names a version at which it is valid, also if the key has no value.
    @Test(arguments: [("/v1/txn", "then"), ("/v1/batch", "ops")])
    func aReadInATransactionGetsATimestamp(path: String, list: String) {
        var headers = RequestHeaders()
        headers.append(.contentType, Bytes("application/json".utf8))
        let body = Bytes("{\"\(list)\":[{\"op\":\"get\",\"key\":\"k\"}]}".utf8)
        let request = Request(
            method: .post, target: Bytes(path.utf8), headers: headers, body: body)
        guard case .success(.commands(let raw)) = Router().route(request, generatedID: [1]).result,
            case .transaction(let transaction)? = raw.commands.first
        else {
            Issue.record("\(path) is a transaction")
            return
        }
        #expect(!transaction.isPointRead)
        #expect(transaction.then == [.get(Key(utf8: "k"))])
    }

    /// A read without a query takes the fast path. An empty query takes the general path, with the
    /// same result.
    @Test(arguments: [
        "", "a", "a%2Fb", "%", "%zz", "..", "a/", String(repeating: "k", count: 5000),
    ])
    func aPlainReadIsReadLikeAnyOther(key: String) {
        for headers in [[], [HeaderName.accept], [.accept, .acceptEncoding]] {
            var plain = Request(method: .get, target: Bytes("/v1/raw/kv/\(key)".utf8))
            for name in headers { plain.headers.append(name, Bytes("*/*".utf8)) }
            var other = plain
            other.target.append(UInt8(ascii: "?"))
            let answers = [plain, other].map { Router().route($0, generatedID: [1]) }
            #expect("\(answers[0])" == "\(answers[1])")
        }
    }

    /// Whatever the method: 405 names what exactly this route takes, and a path that leads nowhere
    /// is 404.
    @Test(arguments: Method.allCases) func methodOfARoute(method: Method) {
        for route in Route.allCases {
            // Only a prefix takes POST.
            let target = Bytes((route.template + (route == .value ? "/" : "")).utf8)
            let request = Request(
                method: method, target: route == .unknown ? [0x2F, 0x78] : target)
            let routed = Router(hasFailpoints: true).route(request, generatedID: [0x69])
            #expect(routed.route == route)
            var refused: Problem?
            if case .failure(let problem) = routed.result { refused = problem }
            let isTaken = route.methods.contains(method)
            #expect((refused?.code == .methodNotAllowed) == (!isTaken && route != .unknown))
            if route == .unknown { #expect(refused?.code == .routeNotFound) }
            if let refused, refused.code == .methodNotAllowed {
                let allow = Response(refused, requestID: routed.requestID)[.allow]
                let names = route.methods.map(\.name).joined(separator: ", ")
                #expect(allow == Bytes(names.utf8))
            }
        }
    }

    @Test(arguments: [
        ("/v1/regions/merge", Route.merge), ("/v1/regions/merge/split", .split),
        ("/v1/regions/split", .region), ("/v1/regions//split", .split), ("/v1/regions/", .region),
        ("/v1/txns/commit", .outcome), ("/v1/txns/a/commit?x=/rollback", .commitOpen),
        ("/v1/kv/a/commit", .value), ("/v1/kv/", .value), ("/v1/kv", .unknown),
        ("/v1/txn/", .unknown), ("/ui", .page), ("/ui/a.js", .page), ("/uix", .unknown),
        ("", .unknown),
    ])
    func theMostSpecificTemplateWins(target: String, route: Route) {
        #expect(Route(target: Bytes(target.utf8)) == route)
    }

    @Test(arguments: FieldName.allCases) func aNameIsFoundAndFitsIntoASet(name: FieldName) {
        #expect(Bytes(name.text.utf8).withUnsafeBytes { FieldName($0) } == name)
        #expect(name.rawValue < 192)
    }

    /// The document of a missing key is kept ready, and is the one that its problem would give.
    @Test(arguments: ["1", "01JD9Q7M3W-00000001", "a_b.c:d"]) func aMissingKeyIsAProblem(id: String)
    {
        let id = Bytes(id.utf8)
        let request = Request(method: .get, target: Bytes("/v1/raw/kv/a".utf8))
        guard case .success(.commands(let raw)) = Router().route(request, generatedID: id).result
        else {
            Issue.record("a plain read is legal")
            return
        }
        let problem = Problem(
            .keyNotFound,
            "Nothing is stored under this key, or its value has expired. /v1/kv and /v1/raw/kv "
                + "have separate keys.")
        #expect(
            respond(to: raw, with: [.raw(.missing)], requestID: id)
                == Response(problem, requestID: id))
    }
}
