// The addresses of nodes behind a reverse proxy.
import HTTP
import Testing

@Suite struct BasePathTests {
    @Test(arguments: [
        ("https://a/", "https://a:7171"), ("https://a/db/", "https://a:443/db"),
        ("a/api/v1", "http://a:80/api/v1"), ("[::1]:7171/db", "http://[::1]:7171/db"),
    ]) func aPathIsKept(_ url: String, _ complete: String) throws {
        #expect(try Origin.parse(base: url).description == complete)
    }

    @Test(arguments: ["a/db?x=1", "a/v1/kv", "a/db/v1/raw/kv/users/"])
    func theAddressOfARequestIsRefused(_ url: String) {
        #expect(throws: ClientError.self) { try Origin.parse(base: url) }
    }
}
