// The member `jwt` of a token, from the PUT to the response. Nothing here opens a connection.
import API
import Base
import Testing
import TokenRules

@Suite struct JWTRuleTests {
    private static let names = #""issuer":"https://login.example","audience":"notes""#
    private static let any = #"\#(names),"any_subject":true"#
    private static let point = String(repeating: "E", count: 43)
    private static let keys = #""jwks":{"keys":[{"kty":"OKP","crv":"Ed25519","x":"\#(point)"}]}"#
    private static let pem = "-----BEGIN CERTIFICATE-----"

    private func put(
        _ rule: String, _ others: String = #""rights":[]"#, name: String = "users"
    ) throws -> TokenTerms? {
        var request = Request(
            method: .put, target: Bytes("/v1/tokens/\(name)".utf8),
            body: Bytes(#"{"jwt":{\#(rule)},\#(others)}"#.utf8))
        request.headers.append(.contentType, Bytes("application/json".utf8))
        let operation = try Router().route(request, generatedID: []).result.get()
        guard case .tokens(.change(let change), _) = operation,
            case .put(let terms, _, _) = change.action
        else { return nil }
        return terms
    }

    private func expectMistake(at pointer: String, _ body: () throws -> TokenTerms?) {
        let problem = #expect(throws: Problem.self) { try body() }
        #expect(problem?.code.status == 400)
        #expect(problem?.errors.first?.pointer == pointer)
    }

    private static let mistakes: [(String, String)] = [
        ("issuer", #""audience":"notes","any_subject":true"#),
        ("issuer", #""issuer":"http://login.example","audience":"a","any_subject":true"#),
        ("issuer", #""issuer":"https://login.example?a","audience":"a","any_subject":true"#),
        ("audience", #""issuer":"https://login.example","audience":"","any_subject":true"#),
        ("any_subject", names),
        ("any_subject", #"\#(names),"claims":{}"#),
        ("any_subject", #"\#(any),"claims":{"a":"b"}"#),
        ("claim", #"\#(any),"claim":{"a":"b"}"#),
        ("claims", #"\#(any),"claims":["a"]"#),
        ("claims", #"\#(names),"claims":{"/a~":"b"}"#),
        ("claims/~1a", #"\#(names),"claims":{"b":"c","/a":null}"#),
        ("claims/a", #"\#(names),"claims":{"a":""}"#),
        ("claims/a", #"\#(names),"claims":{"a":["b"]}"#),
        ("claims/a", #"\#(names),"claims":{"a":"b","\u0061":"c"}"#),
        ("jwks_url", #"\#(any),"jwks_url":"http://login.example/keys""#),
        ("jwks_url", #"\#(any),"jwks_url":"https://login.example/keys",\#(keys)"#),
        ("ca_pem", #"\#(any),"ca_pem":"\#(pem)",\#(keys)"#),
        ("ca_pem", #"\#(any),"ca_pem":"ca.pem""#),
        ("ca_pem", #"\#(any),"ca_pem":"\#(pem) -----END EC PRIVATE KEY-----""#),
    ]

    @Test func aMistakeNamesItsMember() {
        for (member, rule) in Self.mistakes {
            expectMistake(at: "/jwt/\(member)") { try put(rule) }
        }
    }

    @Test func itExcludesASecretAndARoleForAllSubjects() {
        let digest = #""secret_sha256":"\#(String(repeating: "a", count: 64))""#
        expectMistake(at: "/secret_sha256") { try put(Self.any, #""rights":[],\#(digest)"#) }
        expectMistake(at: "/rotate") { try put(Self.any, #""rights":[],"rotate":true"#) }
        expectMistake(at: "/rights") { try put(Self.any, #""rotate":true"#) }
        expectMistake(at: "/role") { try put(Self.any, #""role":"monitor""#) }
        expectMistake(at: "/jwt") { try put(Self.any, name: "anonymous") }
    }

    @Test(arguments: [false, true]) func aShownTokenIsReadBack(pretty: Bool) throws {
        let keys = [JWTKey(id: [65], kind: .ed25519, material: Bytes(repeating: 1, count: 32))]
        let rights = #""rights":[{"space":"kv","prefix":"u/{sub}/","read":true}]"#
        for rule in [
            Self.any,
            #"\#(Self.any),"jwks_url":"https://keys.example/?a=b","ca_pem":"\#(Self.pem)\n""#,
            #""issuer":"app","audience":"a","claims":{"z\"":"\\","/a":"é"},\#(Self.keys)"#,
        ] {
            let terms = try #require(try put(rule, rights))
            let token = Token(
                id: 0, name: "users", digest: nil, terms: terms,
                createdAt: WallTime(milliseconds: 0),
                expiresAt: WallTime(milliseconds: 1_800_000_000_000), fetchedKeys: keys)
            let body = Response.token(token, pretty: pretty, requestID: []).body
            let shown = try JSONValue.read(body, Token.shown)
            #expect(terms.jwt != nil && shown == token)
        }
    }

    @Test(arguments: [
        "", "a.example", "ftp://a.example", "https://", "https://:1", "https://u@a.example",
        "https://a.example:0", "https://a.example:65536", "https://a.example:+1", "https://[::1",
        "https://a.example/#b", "https://a.example/\r\n", "https://é.example", "http://a.example",
        "http://127.0.0.1.example", "http://localhost.example", "http://127.0.0.1:1@a.example",
        "http://0127.0.0.1", "http://127.0.0.256", "http://[::2]",
    ])
    func anAddressIsRefused(url: String) { #expect(KeyAddress(url) == nil) }

    @Test(arguments: [
        ("https://Login.example", "login.example 443 /"),
        ("https://a.example:8443?B=/c", "a.example 8443 /?B=/c"),
        ("http://[::1]:81/keys", "::1 81 /keys"),
        ("http://127.0.0.2/a@b", "127.0.0.2 80 /a@b"),
        ("http://localhost", "localhost 80 /"),
    ])
    func anAddressHasItsParts(url: String, parts: String) throws {
        let address = try #require(KeyAddress(url))
        #expect("\(address.host) \(address.port) \(address.target)" == parts)
    }
}
