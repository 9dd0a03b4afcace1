// The addresses that a fetch of keys may call. No test here opens a connection.
import API
import Base
import Testing
import TokenRules

@Suite struct KeyDiscoveryTests {
    private func discovery(_ issuer: String) throws -> KeyDiscovery {
        try KeyDiscovery(KeySource(issuer: Bytes(issuer.utf8), url: nil, authorities: nil))
    }

    private func document(_ issuer: String, _ url: String) -> Bytes {
        Bytes(#"{"issuer": "\#(issuer)", "scopes_supported": [], "jwks_uri": "\#(url)"}"#.utf8)
    }

    @Test(arguments: ["https://login.example/realm", "https://login.example/realm/"])
    func theDocumentIsBelowTheIssuerAndMayNameAnotherHost(issuer: String) throws {
        let first = try discovery(issuer).firstAddress
        #expect(first.authority == "login.example" && first.port == 443)
        #expect(first.target == "/realm/.well-known/openid-configuration")
        let next = try discovery(issuer).keyAddress(in: document(issuer, "https://b.example/k?p=1"))
        #expect(next.host == "b.example" && next.target == "/k?p=1")
    }

    @Test(arguments: [
        "http://login.example/k", "http://127.0.0.1/k", "https://localhost/k", "https://[::1]/k",
        "/k", #"https://login.example/k\r\nx:y"#,
    ])
    func aDistantIssuerCannotNamePlainHTTPOrLoopback(url: String) throws {
        let issuer = "https://login.example"
        let distant = try discovery(issuer)
        let failure = #expect(throws: KeyDiscovery.Failure.self) {
            try distant.keyAddress(in: document(issuer, url))
        }
        #expect(failure?.reason.hasPrefix("the jwks_uri") == true)
    }
}
