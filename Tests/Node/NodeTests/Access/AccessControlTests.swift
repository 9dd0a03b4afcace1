// The check of a request: by its token, its keys, and the age of the node's copy.
import API
import Base
import Commands
import Node
import Replication
import Testing
import TokenRules
import Transactions

@Suite struct AccessControlTests {
    private let table = TokenTable.of(
        .named("reader", .keys(.read, "a/"), id: 1), .named("writer", .keys(.write, "a/"), id: 2),
        .named("both", .keys(.both, "a/"), id: 3),
        .named("raw", .keys(.both, "a/", in: .raw), id: 4),
        .named("monitor", TokenTerms(role: .monitor), id: 5),
        .named("brief", .keys(.read, "a/"), id: 6, expiresAt: accessTime(1_000).wall))

    private func control(_ table: TokenTable) -> AccessControl {
        var control = AccessControl(nil)
        _ = control.adopt(AccessCopy(table, confirmedAt: accessTime(0).instant))
        return control
    }

    /// - Parameter line: the method, the target and a JSON body, in which `'` stands for `"`.
    private func check(
        _ line: String, as secret: String?, by control: AccessControl, at time: UInt64 = 0,
        key: String? = nil, isLoopback: Bool = false
    ) -> Result<Permitted, Problem> {
        let words = line.split(separator: " ", maxSplits: 2)
        var request = Request(
            method: Method.allCases.first { $0.name == words[0] }!, target: Bytes(words[1].utf8),
            body: words.count > 2 ? Bytes(words[2].replacing("'", with: "\"").utf8) : nil)
        request.headers.append(.contentType, Bytes("application/json".utf8))
        if let key { request.headers.append(.idempotencyKey, Bytes(key.utf8)) }
        var sender = Sender(secret.map { .secret(.of($0)) } ?? .none)
        sender.isLoopback = isLoopback
        let (routed, now) = (Router().route(request, generatedID: []), accessTime(time))
        var context = ExchangeContext(
            exchange: ExchangeID(slot: 0, generation: 0, stream: 0), method: request.method,
            route: routed.route, requestID: [], startedAt: now.instant)
        return Result { () throws(Problem) in
            context.caller = try control.caller(sender, of: routed.route, request.method, at: now)
            return try control.check(routed, context, at: now)
        }
    }

    private func status(
        _ line: String, as secret: String?, by control: AccessControl? = nil, at time: UInt64 = 0,
        isLoopback: Bool = false
    ) -> Int {
        let control = control ?? self.control(table)
        switch check(line, as: secret, by: control, at: time, isLoopback: isLoopback)
            .flatMap(\.routed.result)
        {
        case .success: return 200
        case .failure(let problem): return problem.code.status
        }
    }

    @Test(arguments: [
        ("GET /v1/kv/a/1", "reader both"), ("GET /v1/kv/a", ""),
        ("GET /v1/kv/a%2F1", "reader both"),
        ("PUT /v1/kv/a/1 x", "writer both"), ("PUT /v1/kv/a/1?return_previous=true x", "both"),
        ("PUT /v1/entry {'key':'a/1','value':'x','if_absent':true}", "both"),
        ("GET /v1/scan?prefix=a/", "reader both"), ("GET /v1/scan?start=a/", ""),
        ("GET /v1/count?start=a/1&end=a0", "reader both"), ("GET /v1/count?start=a/1&end=a00", ""),
        ("POST /v1/delete-range {'prefix':'a/'}", "both"),
        ("POST /v1/delete-range {'prefix':'a/','dry_run':true}", "reader both"),
        ("POST /v1/undo {'start':'a/','end':'b','version':'0'}", ""),
        ("POST /v1/increment {'key':'a/1'}", "both"),
        ("POST /v1/commit {'read_version':'0','ops':[{'op':'delete','key':'a/1'}]}", "both"),
        (
            "POST /v1/commit {'read_version':'0','ops':[{'op':'delete','key':'a/1'}],"
                + "'read_ranges':[{}]}",
            ""
        ),
        ("POST /v1/txn {'compare':[{'key':'b','exists':true}]}", ""),
        (
            "POST /v1/txn {'then':[{'op':'get','key':'a/1'}],'otherwise':[{'op':'get','key':'b'}]}",
            ""
        ),
        ("POST /v1/batch {'ops':[{'op':'get','key':'a/1'},{'op':'delete','key':'a/2'}]}", "both"),
        ("GET /v1/watch?prefix=a/", "reader both"), ("GET /v1/changes?start=a/", ""),
        ("GET /v1/debug/versions?key=a/1", "reader both"), ("GET /v1/debug/versions?key=b", ""),
        ("GET /v1/raw/kv/a/1", "raw"), ("GET /v1/raw/scan", ""), ("GET /v1/locks", ""),
        ("GET /v1/settings", "monitor"), ("PATCH /v1/settings {'history_seconds':600}", ""),
        ("GET /readyz?verbose=true", "monitor"), ("GET /v1/tokens", ""),
        ("GET /v1/version", "reader writer both raw monitor"),
    ])
    func onlyTheTokensWithTheRightPass(line: String, allowed: String) {
        for name in ["reader", "writer", "both", "raw", "monitor"] {
            let isAllowed = allowed.split(separator: " ").contains(name[...])
            #expect(status(line, as: name) == (isAllowed ? 200 : 403), "\(name)")
        }
        #expect(status(line, as: "root") == 200 && status(line, as: nil) == 401)
        #expect(status(line, as: "wrong") == 401)
        #expect(status(line, as: "wrong", by: AccessControl(nil)) == 200)
    }

    @Test func aMistakeIsShownOnlyToACallerWithTheRole() {
        let line = "GET /v1/regions?limit=x"
        #expect([nil, "reader", "root"].map { status(line, as: $0) } == [401, 403, 400])
        #expect(status("GET /livez", as: "wrong") == 200 && status("GET /none", as: nil) == 404)
    }

    @Test func anonymousAppliesOnlyWithoutACredential() {
        let open = control(.of(.named(Token.anonymousName, .keys(.read, ""))))
        #expect(status("GET /v1/kv/a", as: nil, by: open) == 200)
        #expect(status("DELETE /v1/kv/a", as: nil, by: open) == 403)
        #expect(status("GET /v1/kv/a", as: "wrong", by: open) == 401)
    }

    @Test func thePeerSecretOnlyPutsTokensOverLoopback() {
        let put = "PUT /v1/tokens/new {'role':'admin'}"
        #expect(
            status(put, as: "peers", isLoopback: true) == 200 && status(put, as: "peers") == 401)
        #expect(status("GET /v1/kv/a", as: "peers", isLoopback: true) == 401)
        #expect(status("DELETE /v1/tokens/root", as: "peers", isLoopback: true) == 401)
    }

    @Test func anOldCopyAllowsLess() {
        let read = "GET /v1/raw/kv/a/1"
        #expect([999, 1_000].map { status("GET /v1/kv/a/1", as: "brief", at: $0) } == [200, 401])
        #expect([5_000, 5_001].map { status(read, as: "wrong", at: $0) } == [401, 503])
        #expect([59_999, 60_000].map { status(read, as: "raw", at: $0) } == [200, 503])
        let stale = read + "?consistency=stale&max_staleness_seconds=70"
        #expect([70_000, 70_001].map { status(stale, as: "raw", at: $0) } == [200, 503])
        #expect(status("GET /metrics", as: "monitor", at: 100_000) == 200)
        #expect(status("GET /v1/tokens", as: "root", at: 100_000) == 503)

        #expect(status(stale, as: "raw", by: AccessControl(table)) == 503, "a copy from a file")
        let prepared = control(
            TokenTable(.init(revision: 1, peerSecret: .sample, isEnforced: false)))
        #expect([4_999, 5_000].map { status(stale, as: nil, by: prepared, at: $0) } == [200, 503])
        let joined = AccessControl(
            TokenTable(.init(revision: 0, peerSecret: .sample, isEnforced: true)))
        #expect([nil, "root"].map { status(read, as: $0, by: joined) } == [503, 503])
    }

    @Test func anOutcomeBelongsToItsToken() throws {
        func request(as secret: String) throws -> CommandRequest {
            let permitted = try check("PUT /v1/kv/a/1 x", as: secret, by: control(table), key: "k")
                .get()
            guard case .commands(let request) = try permitted.routed.result.get() else {
                throw Problem(.internal, "not a request for keys")
            }
            return request
        }
        let own = try request(as: "both")
        #expect(try own == request(as: "both") && own != request(as: "writer"))
        let lost = respond(to: own, with: [.refused(.outcomeUnknown("lost"))], requestID: [])
        let text = String(decoding: lost.body, as: UTF8.self)
        let id = try #require(text.firstMatch(of: /"txn_id":"([^"]+)"/)).1
        let statuses = ["both", "writer", "root"].map { status("POST /v1/txns/\(id)", as: $0) }
        #expect(statuses == [200, 403, 200])
    }

    @Test func aStreamEndsWhenItsTokenNoLongerAllowsIt() throws {
        func ending(as secret: String?, after new: TokenTable, at time: UInt64 = 0) throws -> [Int]
        {
            var control = secret == nil ? AccessControl(nil) : control(table)
            let permitted = try check(
                "GET /v1/scan?prefix=a/b&stream=true", as: secret, by: control
            ).get()
            control.remember(try permitted.routed.result.get(), permitted.context)
            _ = control.adopt(AccessCopy(new, confirmedAt: accessTime(0).instant))
            control.beginCheck(confirming: nil)
            return AnyIterator { control.checkNext(at: accessTime(time)) }.compactMap {
                $0.1?.code.status
            }
        }
        #expect(try ending(as: "reader", after: table) == [])
        #expect(try ending(as: "reader", after: .of(.named("reader", .keys(.read, "a/b")))) == [])
        #expect(
            try ending(as: "reader", after: .of(.named("reader", .keys(.read, "a/bc")))) == [403])
        #expect(try ending(as: "reader", after: .of()) == [401])
        #expect(try ending(as: "reader", after: table, at: 60_000) == [503])
        #expect(try ending(as: nil, after: table) == [401], "it began before the first token")
    }

    /// All sets of up to three prefixes over the bytes 0, 1 and 0xFF, against all short ranges.
    @Test func coverageIsExactlyTheUnionOfThePrefixes() {
        let bytes: Bytes = [0, 1, 0xFF]
        let prefixes = [Key([])] + bytes.map { Key([$0]) } + [Key([0, 0xFF]), Key([1, 0])]
        let keys =
            [Key([])]
            + [0, 1, 2, 0xFF].flatMap { first in
                [Key([first])] + [0, 1, 2, 0xFF].map { Key([first, $0]) }
            }
        for subset in 0..<1 << prefixes.count where subset.nonzeroBitCount <= 3 {
            let chosen = prefixes.indices.filter { subset >> $0 & 1 == 1 }.map { prefixes[$0] }
            let coverage = KeyCoverage(prefixes: chosen)
            let covered = keys.filter { key in chosen.contains { key.bytes.starts(with: $0.bytes) }
            }
            #expect(keys.filter { coverage.contains($0) } == covered)
            let ranges = keys.flatMap { start in
                (keys + [nil]).map { KeyRange(start: start, end: $0) }
            }
            let uncovered = keys.filter { !covered.contains($0) }
            #expect(
                ranges.allSatisfy {
                    coverage.contains($0) != uncovered.contains(where: $0.contains)
                })
        }
    }
}
