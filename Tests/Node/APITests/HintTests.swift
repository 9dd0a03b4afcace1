// The advice for a wrong path or name leads to the request that was meant, or to none.
import API
import Base
import Testing

@Suite struct HintTests {
    private func problem(_ target: String, _ method: Method = .get, _ body: String? = nil)
        -> Problem?
    {
        var request = Request(
            method: method, target: Bytes(target.utf8), body: body.map { Bytes($0.utf8) })
        request.headers.append(.contentType, Bytes("application/json".utf8))
        let result = Router().route(request, generatedID: []).result
        return if case .failure(let problem) = result { problem } else { nil }
    }

    @Test(arguments: [
        ("/kv/a//b", "/v1/kv/a//b"), ("/raw/kv/a", "/v1/raw/kv/a"), ("/v2/keys/a", "/v1/kv/a"),
        ("/v1/v1/kv/raw/a", "/v1/kv/raw/a"), ("/scan", "/v1/scan"), ("/v1/scn", "/v1/scan"),
        ("/v1/rwa/scan", "/v1/raw/scan"), ("/v1/metrics", "/metrics"), ("/metric", "/metrics"),
        ("/v1/kv/a?version=5", "at"), ("/v1/query?column=a", "columns"),
    ])
    func suggestions(target: String, meant: String) {
        #expect(problem(target)?.detail.hasSuffix("Did you mean \(meant)?") == true)
    }

    @Test(arguments: [
        "/v1/cas", "/v1/put", "/v1/raw/watch", "/v1/raw/txn", "/v1/raw/commit", "/v1/raw/a",
        "/v1/kv/a?age_seconds=5", "/v1/kv/a?time=5", "/v1/raw/kv/a?version=5", "/v1/scan?key=a",
    ])
    func somethingElseIsNotSuggested(target: String) {
        #expect(problem(target)?.detail.contains("Did you mean") == false)
    }

    @Test func aKeyDoesNotBecomeTheEndOfADeletion() {
        let refusal = problem("/v1/delete-range", .post, #"{"key_base64":"YQ"}"#)
        #expect(refusal?.code == .unknownField && refusal?.detail.contains("Did you mean") == false)
    }

    @Test func aShortenedKeyIsMarked() {
        let path = "/kv/" + String(repeating: "k", count: 200)
        #expect(problem(path)?.detail.hasSuffix("k…?") == true)
    }

    @Test(arguments: ["/v1/kv", "/v1/raw/kv"]) func bothSpacesGetTheSameAdvice(base: String) {
        #expect(problem(base)?.detail.hasPrefix("A key follows \(base)/.") == true)
        #expect(problem(base + "/a", .post)?.detail.contains("PUT writes a value") == true)
    }

    @Test func aSecondPrefixOfAWatchIsPointedToItsParameter() {
        #expect(problem("/v1/watch?prefix=a&prefix=b")?.detail.contains("or_prefix") == true)
    }
}
