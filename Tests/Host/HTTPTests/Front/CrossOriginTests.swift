// Web pages of other origins: refused by default, and served if their origin is allowed.
import API
import Base
import HTTP
import Testing

@Suite struct CrossOriginTests {
    private static let origin = "https://app.example"

    private func ask(
        _ request: String, allowed: [String] = [origin], _ fields: String...
    ) throws -> String {
        let harness = FrontHarness(FrontSettings(allowedOrigins: allowed, connections: 1))
        let client = try harness.connect()
        let lines = ["\(request) HTTP/1.1", "Host: 127.0.0.1:7171"] + fields
        try client.send(lines.joined(separator: "\r\n") + "\r\n\r\n")
        return try client.takeText()
    }

    @Test func nothingChangesByDefault() throws {
        let preflight = try ask(
            "OPTIONS /v1/raw/kv/a", allowed: [], "Origin: \(Self.origin)",
            "Access-Control-Request-Method: PUT")
        #expect(preflight.statuses == [403])
        let plain = try ask("GET /v1/raw/kv/a", allowed: [])
        for text in [preflight, plain, try ask("GET /v1/raw/kv/a")] {
            #expect(!text.contains("access-control") && !text.contains("vary"))
        }
    }

    @Test(arguments: ["same-site", "cross-site"]) func anAllowedPageIsServed(site: String) throws {
        let text = try ask(
            "GET /v1/raw/kv/a", "Origin: \(Self.origin)", "Sec-Fetch-Site: \(site)")
        #expect(text.statuses == [200])
        #expect(text.contains("\r\naccess-control-allow-origin: \(Self.origin)\r\n"))
        #expect(text.contains("\r\naccess-control-expose-headers: etag, martlet-expires-at, "))
        #expect(text.contains("\r\nvary: origin\r\n"))
    }

    @Test(arguments: [
        "https://other.example", "http://app.example", "https://app.example:8443", "null",
        "https://app.example.evil.example",
    ]) func otherPagesAreRefused(origin: String) throws {
        let text = try ask("GET /v1/raw/kv/a", "Origin: \(origin)")
        #expect(text.statuses == [403])
        #expect(!text.contains("access-control") && text.contains("--allow-origin"))
    }

    /// A request without Origin proves nothing, whatever page it comes from.
    @Test func aPageThatNamesNoOriginIsRefused() throws {
        #expect(try ask("GET /v1/raw/kv/a", "Sec-Fetch-Site: cross-site").statuses == [403])
    }

    /// The browser of an allowed page may read refusals too, so that the page can report them.
    @Test func refusalsAreReadable() throws {
        let text = try ask("GET /v1/raw/kv/a", "Origin: \(Self.origin)", "Expect: a miracle")
        #expect(text.statuses == [417])
        #expect(text.contains("\r\naccess-control-allow-origin: \(Self.origin)\r\n"))
    }

    @Test(arguments: [
        ("/v1/raw/kv/a", "PUT", 204), ("/v1/raw/entry?key=a", "DELETE", 204),
        ("/v1/raw/batch", "POST", 204), ("/v1/status", "GET", 204), ("/v1/stores", "POST", 403),
        ("/v1/settings", "PATCH", 403), ("/v1/kv/a", "PATCH", 204),
        ("/v1/stores/3", "DELETE", 403), ("/v1/debug/failpoints/log.sync", "PUT", 403),
    ]) func preflights(path: String, method: String, status: Int) throws {
        let text = try ask(
            "OPTIONS \(path)", "Origin: \(Self.origin)", "Access-Control-Request-Method: \(method)",
            "Access-Control-Request-Headers: content-type,if-match,x-requested-with")
        #expect(text.statuses == [status])
        #expect(text.contains("\r\naccess-control-allow-origin: \(Self.origin)\r\n"))
        guard status == 204 else { return }
        let methods = "GET, HEAD, PUT, POST, DELETE, PATCH"
        #expect(text.contains("\r\naccess-control-allow-methods: \(methods)\r\n"))
        #expect(
            text.contains(
                "\r\naccess-control-allow-headers: content-type,if-match,x-requested-with\r\n"))
        #expect(text.contains("\r\naccess-control-max-age: 7200\r\n"))
    }

    /// What a preflight refuses is refused without one too.
    @Test func aPageDoesNotChangeTheCluster() throws {
        #expect(try ask("DELETE /v1/stores/3", "Origin: \(Self.origin)").statuses == [403])
        #expect(try ask("GET /v1/stores", "Origin: \(Self.origin)").statuses == [200])
    }

    @Test func pagesAreServedOverHTTP2() throws {
        let settings = FrontSettings(allowedOrigins: [Self.origin], connections: 1)
        let client = try EmbeddedHTTP2Client(FrontHarness(settings))
        try client.send(
            Frames.headers(
                1,
                Frames.fields("OPTIONS", "/v1/raw/kv/a") + [
                    ("origin", Self.origin), ("access-control-request-method", "PUT"),
                ])
                + Frames.headers(
                    3, Frames.fields("GET", "/v1/raw/kv/a") + [("origin", Self.origin)]))
        let answers = try client.take().filter { $0.kind == .headers }
        #expect(answers.map(\.status) == ["204", "200"])
        for answer in answers {
            #expect(
                answer.fields.contains {
                    $0.name == "access-control-allow-origin" && $0.value == Self.origin
                })
        }
    }
}
