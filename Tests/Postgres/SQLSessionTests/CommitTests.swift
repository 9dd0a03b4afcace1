// What a commit sends at each isolation level, and how it reports conflicts and unknown outcomes.
import Base
import SQLSession
import Testing

struct CommitTests {
    static let deletion = [
        "op=delete key=shop/users.by~2Eday/~/0000000000000000001", "op=delete key=\(Users.key(1))",
    ]

    /// Deletes the row 1, which was read with version 7, and commits.
    func commit(on nodes: ScriptedTransport, _ isolation: Isolation = .readCommitted) -> SQLError? {
        failure {
            let transaction = try nodes.begin(isolation)
            try transaction.write(nil, over: Users.row(1))
            try transaction.commit()
            #expect(!transaction.buffer.hasWrites)
        }
    }

    @Test func readCommittedComparesAGuardAndTheVersionOfTheRow() throws {
        let nodes = ScriptedTransport([.succeeded()])
        #expect(commit(on: nodes) == nil)
        let request = try #require(nodes.requests.first)
        #expect(request.head.first == "POST /v1/txn HTTP/1.1")
        #expect(request.header("Host") == "a.invalid:1")
        #expect(request.header("Content-Length") == "\(request.body.count)")
        #expect(
            request.list("compare") == ["key=GUARD value=HASH", "key=\(Users.key(1)) version=7"])
        #expect(request.list("then") == Self.deletion)
    }

    @Test func commitsShareTheFirstGuardAndHaveTheirOwnIdempotencyKeys() {
        let nodes = ScriptedTransport(Array(repeating: .succeeded(), count: 250))
        for _ in 0..<250 { #expect(commit(on: nodes) == nil) }
        let guards = Set(nodes.requests.compactMap { $0.keys("compare").first })
        #expect(guards == ["shop/.guards/users/00"])
        #expect(Set(nodes.requests.compactMap { $0.header("Idempotency-Key") }).count == 250)
    }

    @Test func aChangedRowIsAConflict() {
        let error = commit(on: ScriptedTransport([.failed(comparison: 1)]))
        #expect(error?.state == .serializationFailure)
        #expect(error?.detail?.contains(Users.key(1)) == true)
        #expect(error?.staleTable == nil)
    }

    @Test func aDuplicateInADeclaredIndexIsNoConflict() {
        let problem = #"{"code":"unique_violation","index":"email","key":"shop/users/1"}"#
        let nodes = ScriptedTransport([.reply(409, problem)])
        let error = commit(on: nodes)
        #expect(error?.state == .uniqueViolation)
        #expect(error?.constraint == Bytes("email".utf8))
        #expect(nodes.requests.count == 1)
    }

    @Test func aCommitWaitsForALeaseAndRestoresExpiredGuards() throws {
        let leased = Step.found("leased by another", Users.description)
        let nodes = ScriptedTransport([
            .failed(comparison: 0), leased, .found(nil, Users.description), .succeeded(),
            .succeeded(),
        ])
        #expect(commit(on: nodes) == nil)
        try #require(nodes.requests.count == 5)
        let unchanged = ["key=shop/.tables/users value=DESCRIPTION", "key=GUARD exists=false"]
        #expect(nodes.requests[3].list("compare") == unchanged)
        #expect(Set(nodes.requests[3].list("then")) == ["op=put key=GUARD value=HASH"])
        #expect(Set(nodes.requests.compactMap { $0.header("Idempotency-Key") }).count == 2)

        let impatient = ScriptedTransport([.failed(comparison: 0), leased, leased])
        impatient.lockTimeoutMilliseconds = 1
        #expect(commit(on: impatient)?.state == .lockNotAvailable)
    }

    @Test func aWriterComparesTheVersionThatTheGuardsHadBeforeItsStatement() throws {
        let entry = #"{"key":"k","value":"\#(Users.hash)","version":"5"}"#
        let nodes = ScriptedTransport([.reply(200, entry), .failed(comparison: 0), .succeeded()])
        let transaction = try nodes.begin()
        try transaction.beginWriting(Users.table(), subtransaction: 0)
        try transaction.write(nil, over: Users.row(1))
        let error = failure { try transaction.commit() }
        #expect(error?.state == .serializationFailure)
        #expect(error?.message.contains("has locked table") == true)
        #expect(nodes.requests[1].list("compare").first == "key=GUARD version=5")
    }

    @Test func theDescriptionDecidesAfterAFailedGuard() {
        let error = commit(on: ScriptedTransport([.failed(comparison: 0), .found("new", "new")]))
        #expect(error?.state == .serializationFailure)
        #expect(error?.staleTable?.text == bytes(Users.description))
    }

    /// History: (1) A selects a row FOR UPDATE beyond its limit of locks; (2) B locks it; (3) both
    /// commit other rows. So a commit writes such rows again.
    @Test(arguments: [false, true])
    func aLockedRowIsWrittenAgainOnlyBesideOtherWrites(isShared: Bool) throws {
        let nodes = ScriptedTransport([.succeeded()])
        let transaction = try nodes.begin()
        let reader = try TableWriter(Users.table(), in: transaction, command: 0)
        try reader.hold(Users.row(3), as: isShared ? .forShare : .forUpdate, subtransaction: 0)
        try transaction.commit()
        #expect(nodes.requests.isEmpty)

        let writer = try transaction.write(nil, over: Users.row(1))
        for id in [1, 2] {
            try writer.hold(Users.row(id), as: isShared ? .forShare : .forUpdate, subtransaction: 0)
        }
        try transaction.commit()
        let request = try #require(nodes.requests.first)
        let expectation = isShared ? #"value={"id":2}"# : "version=7"
        #expect(request.list("compare").last == "key=\(Users.key(2)) \(expectation)")
        let rewrite = #"op=put key=\#(Users.key(2)) value={"id":2}"#
        #expect(request.list("then") == Self.deletion + [rewrite])
    }

    @Test(arguments: [Isolation.repeatableRead, .serializable])
    func onlyASerializableCommitValidatesItsReads(_ isolation: Isolation) throws {
        let nodes = ScriptedTransport([
            .succeeded(#"{"found":false}"#), .reply(200, #"{"entries":[]}"#), .found(Users.hash),
            .succeeded(at: 11),
        ])
        let (transaction, table) = (try nodes.begin(isolation), try Users.table())
        for values: [SQLCell] in [[.integer(5)], []] {
            let scan = try RowScan(
                table, path: 0, in: transaction, view: transaction.view(), before: 0)
            scan.select(values)
            #expect(try scan.next() == nil)
        }
        try transaction.write(nil, over: Users.row(1))
        try transaction.commit()

        let request = try #require(nodes.requests.last)
        #expect(request.target == "/v1/commit")
        #expect(request.string("read_version") == "10")
        #expect(request.list("ops") == Self.deletion)
        let keys = isolation == .serializable ? ["key=\(Users.key(5))"] : []
        let ranges = isolation == .serializable ? ["start=shop/users/ end=shop/users0"] : []
        #expect(request.list("read_keys") == ["key=GUARD"] + keys)
        #expect(request.list("read_ranges") == ranges)
    }

    @Test func aWatchedTableIsValidatedFromItsOwnVersion() throws {
        let nodes = ScriptedTransport([.succeeded(at: 9), .succeeded(), .succeeded()])
        let transaction = try nodes.begin()
        try transaction.buffer.append(.watch(Key(utf8: "a/"), since: 8), at: Stamp())
        try transaction.buffer.append(.write(Key([0xFF]), [0xFE]), at: Stamp())
        try transaction.commit()
        let request = try #require(nodes.requests.last)
        #expect(nodes.requests.map { $0.string("read_version") } == [nil, "8", "9"])
        #expect(request.list("read_ranges") == ["start=a/ end=a0"])
        #expect(request.list("ops") == ["op=put key_base64=/w== value_base64=/g=="])
    }

    @Test func aSnapshotCommitTellsAChangedRowFromAChangedTable() throws {
        // The first requests choose the snapshot, confirm the description and read the guard.
        func attempt(conflictingOn key: String) -> (error: SQLError?, guards: [String]) {
            let conflict = #"{"code":"txn_conflict","conflicts":[{"key":"\#(key)"}]}"#
            let nodes = ScriptedTransport([
                .succeeded(), .succeeded(), .found(Users.hash), .reply(409, conflict),
                .failed(comparison: 0), .found("new", "new"),
            ])
            return (
                commit(on: nodes, .repeatableRead), nodes.requests.last?.keys("read_keys") ?? []
            )
        }
        let row = attempt(conflictingOn: Users.key(1))
        #expect(row.error?.state == .serializationFailure)
        #expect(row.error?.staleTable == nil)
        let table = attempt(conflictingOn: try #require(row.guards.first))
        #expect(table.error?.staleTable != nil)
    }

    /// The answers to the copies of one commit, and the SQLSTATE of its outcome.
    static let outcomes: [([Step], String?)] = [
        ([.lost, .unreachable, .succeeded()], nil),
        ([.problem(429, "busy"), .problem(500, "internal"), .succeeded()], nil),
        ([.lost, .failed(comparison: 1)], "40001"), ([.problem(410, "expired")], "40001"),
        // No copy can have taken effect.
        ([.unreachable, .unreachable, .unreachable], "08006"),
        ([.problem(503, "no_leader"), .problem(504, "deadline_exceeded")], "08006"),
        ([.problem(401, "unauthorized")], "42501"), ([.problem(413, "too_large")], "54000"),
        // A copy may have taken effect, and later refusals do not disprove that.
        ([.lost], "08007"), ([.lost, .unreachable], "08007"), ([.cancelled], "08007"),
        ([.reply(503, "<html>")], "08007"), ([.problem(500, "internal")], "08007"),
        ([.lost, .problem(401, "unauthorized")], "08007"),
        ([.lost, .problem(507, "disk_full"), .succeeded()], nil),
        ([.lost, .untrusted, .untrusted, .succeeded()], nil),
        // The response is not that of a node.
        ([.reply(200, #"{"version":"1","succ"#)], "08P01"), ([.reply(200, "{}")], "08P01"),
        ([.failed(comparison: 2)], "08P01"),
    ]

    @Test(arguments: outcomes)
    func repeatsOneRequestUntilItsOutcomeIsKnown(script: [Step], code: String?) {
        let nodes = ScriptedTransport(script)
        #expect(commit(on: nodes)?.state.rawValue == code)
        let hosts = script.indices.map { $0 % 2 == 0 ? "a.invalid" : "b.invalid" }
        #expect(nodes.requests.map(\.host) == hosts)
        #expect(Set(nodes.requests.map(\.body)).count == 1)
        #expect(Set(nodes.requests.map { $0.header("Idempotency-Key") }).count == 1)
    }

    static let lastingFailures: [([Step], String)] = [
        ([.problem(507, "disk_full")], "53100"), ([.untrusted, .untrusted], "08006"),
        ([.cancelled], "08007"),
    ]

    @Test(arguments: lastingFailures)
    func givesUpBeforeTheTimeout(script: [Step], code: String) {
        let nodes = ScriptedTransport(script + [.succeeded()])
        #expect(commit(on: nodes)?.state.rawValue == code)
        #expect(nodes.requests.count == script.count)
    }

    @Test func aReadIsNeverUncertain() throws {
        for (step, code): (Step, String) in [(.lost, "08006"), (.cancelled, "57014")] {
            let transaction = try ScriptedTransport([step]).begin()
            #expect(state { try transaction.fix(transaction.view()) } == code)
        }
    }
}
