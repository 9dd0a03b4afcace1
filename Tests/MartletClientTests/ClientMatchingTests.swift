// Comparisons and writes by a condition, and cursors that continue at the newest version.
import MartletClient
import Testing

private func jobs(_ state: String, in keys: Client.Keys = "jobs/") throws -> Client.Matching {
    try Client.Matching(keys, columns: "state:text", where: [.column("state", .eq, state)])
}

/// Stores `jobs/0` to `jobs/9`, of which the even ones are new, and a new job on either side.
private func fill(_ db: Client) async throws {
    try await db.txn(
        then: (0..<10).map { try .put("jobs/\($0)", ["state": $0 % 2 == 0 ? "new" : "done"]) })
    for key in ["job", "jobs0"] { try await db.put(key, ["state": "new"]) }
}

@Suite struct ClientMatchingTests {
    @Test func onlyOneOfOverlappingBookingsSucceeds() async throws {
        try await withNode { db, _ in
            @Sendable func book(_ from: Int, _ to: Int) async throws -> Bool {
                let overlap = try Client.Matching(
                    "room/", columns: "from:int64, to:int64",
                    where: [.column("from", .lt, to), .column("to", .gt, from)])
                return try await db.txn(
                    if: [.absent(matching: overlap)],
                    then: [.insert("room/", ["from": from, "to": to])]
                ).succeeded
            }
            #expect(try await db.txn(if: [.empty("room/")], then: [.put("a", "1")]).succeeded)
            let winners = try await withThrowingTaskGroup(of: Bool.self) { group in
                for from in 1...8 { group.addTask { try await book(from, 12) } }
                return try await group.reduce(0) { $0 + ($1 ? 1 : 0) }
            }
            #expect(winners == 1)
            #expect(try await book(12, 13))
            #expect(try await !db.txn(if: [.empty("room/")], then: [.delete("a")]).succeeded)
            #expect(try await db.count() == 3)
        }
    }

    @Test func writesWithoutALimitShareATransaction() async throws {
        try await withNode { db, _ in
            try await fill(db)
            let outcome = try await db.txn(then: [
                .delete(matching: jobs("done", in: .prefix("jobs/", end: "jobs/4"))),
                .merge(matching: jobs("new", in: "jobs/4"), ["state": nil, "n": 1]),
                .patch(
                    matching: jobs("new", in: .prefix("jobs/", start: "jobs/5")), [.add("/n", 2)]),
            ])
            #expect(outcome.results.map(\.number) == [2, 1, 2])
            #expect(outcome.results.allSatisfy { $0.next == nil && $0.entries.isEmpty })
            #expect(try await db.get("jobs/4")?.text == #"{"n":1}"#)
            #expect(try await db.get("jobs/8")?.text == #"{"state":"new","n":2}"#)
            #expect(try await db.count() == 10)
        }
    }

    @Test func aLimitReturnsEntriesAndTheRestOfTheRange() async throws {
        try await withNode { db, _ in
            try await fill(db)
            var rows = try jobs("new")
            let take = try Client.Operation.merge(
                matching: rows, ["state": "taken"], limit: 2, returnEntry: true)
            let outcome = try await db.txn(then: [take], idempotencyKey: "take")
            let again = try await db.txn(then: [take], idempotencyKey: "take")
            #expect("\(again.results)" == "\(outcome.results)")
            let first = try #require(outcome.results.first)
            #expect(first.entries.map(\.keyText) == ["jobs/0", "jobs/2"])
            #expect(first.entries.map(\.text) == Array(repeating: #"{"state":"taken"}"#, count: 2))
            #expect(first.entries.allSatisfy { $0.version == outcome.version })
            rows.keys = try #require(first.next)
            let rest = try await db.txn(
                then: [.delete(matching: rows, limit: 9, returnPrevious: true)]
            ).results[0]
            #expect(rest.entries.map(\.keyText) == ["jobs/4", "jobs/6", "jobs/8"])
            #expect(rest.number == 3 && rest.next == nil)
        }
    }

    @Test func stepsChangeEachRowOnceWithKeysThatAreNoText() async throws {
        try await withNode { db, _ in
            // This prefix has no end.
            let keys = (0..<7).map { [0xFF, 0xF0 + $0] as [UInt8] }
            try await db.txn(then: (keys + [[0xFE]]).map { try .put($0, ["n": 0]) })
            let rows = try Client.Matching(
                .prefix([0xFF] as [UInt8]), columns: "n:int64",
                whereAny: [.column("n", .eq, 0), .column("n", .eq, 1)])
            let steps = db.steps(of: try .patch(matching: rows, [.increment("/n")], limit: 2))
            #expect(try await steps.total() == 7)
            let numbers = try await db.scan().collect().map { try $0.decode([String: Int].self) }
            #expect(numbers.map { $0["n"] } == [0, 1, 1, 1, 1, 1, 1, 1])
        }
    }

    @Test func aLoopThatEndsSendsNoFurtherStep() async throws {
        try await withNode { db, _ in
            try await fill(db)
            let steps = db.steps(of: .delete(matching: try jobs("done"), limit: 1))
            #expect(try await steps.first { $0.number == 1 }?.next != nil)
            #expect(try await db.count("jobs/") == 9)
        }
    }

    @Test func aFailedStepEndsTheIterationAndNamesItsKey() async throws {
        try await withNode { db, _ in
            for (key, n) in [("a/1", "1"), ("a/2", "true"), ("a/3", "1")] {
                try await db.put(key, #"{"n":\#(n)}"#)
            }
            func steps(invalidNull: Bool) throws -> Client.WriteSteps {
                let rows = try Client.Matching(
                    "a/", columns: "n:int64", where: [.column("n", .eq, 1)],
                    invalidNull: invalidNull)
                return db.steps(of: .delete(matching: rows, limit: 1))
            }
            var iterator = try steps(invalidNull: false).makeAsyncIterator()
            let first = try await iterator.next()
            #expect(first?.number == 1)
            var error: MartletError?
            do { _ = try await iterator.next() } catch let thrown as MartletError { error = thrown }
            #expect(error?.code == "type_mismatch" && error?.key == Array("a/2".utf8))
            let later = try await iterator.next()
            #expect(later == nil)
            #expect(try await steps(invalidNull: true).total() == 1)
            #expect(try await db.scan().collect().map(\.keyText) == ["a/2"])
        }
    }

    @Test func aForgottenPartNeverWidensAWrite() async throws {
        try await withNode { db, _ in
            try await fill(db)
            let new = Client.Condition.column("_key", hasPrefix: "job")
            let refusals = [
                try await failure { try Client.Matching("jobs/", columns: "state:text") },
                try await failure { try Client.Matching("jobs/", where: [new], whereAny: []) },
                try await failure {
                    try await db.txn(then: [.delete(matching: jobs("new", in: ""))])
                },
                try await failure { try await db.steps(of: .deleteRange("jobs/")).total() },
                try await failure {
                    try await db.steps(of: .delete(matching: jobs("new"))).total()
                },
            ]
            let codes = ["invalid_argument", "invalid_range"]
            #expect(refusals.allSatisfy { codes.contains($0?.code ?? "") }, "\(refusals)")
            #expect(try await db.count() == 12)
        }
    }

    @Test func aCursorContinuesAtTheNewestVersion() async throws {
        try await withNode { db, _ in
            for n in [1, 2] { try await db.put("a/\(n)", ["n": n]) }
            func sorted(cursor: String?, latest: Bool) async throws -> Client.RowPage {
                try await db.queryPage(
                    "a/", columns: "n:int64", orderBy: "n", limit: cursor == nil ? 1 : 9,
                    cursor: cursor, latest: latest)
            }
            let page = try await db.page("a/", limit: 1, latest: true)
            let rows = try await sorted(cursor: nil, latest: true)
            for n in [0, 3] { try await db.put("a/\(n)", ["n": n]) }
            #expect(try await db.page("a/", cursor: page.cursor).entries.count == 1)
            let newest = try await db.page("a/", cursor: page.cursor, latest: true)
            #expect(newest.entries.map(\.keyText) == ["a/2", "a/3"])
            #expect(try await sorted(cursor: rows.cursor, latest: false).rows.count == 1)
            #expect(try await sorted(cursor: rows.cursor, latest: true).rows.count == 2)
            let both = try await failure { try await db.page(at: page.version, latest: true) }
            #expect(both?.code == "invalid_argument")
        }
    }
}
