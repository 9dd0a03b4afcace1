// Pages with cursors, the constants and missing columns of queries, and the start of a watch.
import Foundation
import MartletClient
import ProcessSupport
import Testing

@Suite(.serialized) struct ClientListingTests {
    struct Misspelt: Error, Equatable {
        let columns: [String]
    }

    @Test func aCursorContinuesItsOwnListing() async throws {
        try await withNode { db, node in
            let keys = ["a/1", "a/2", "a/3", "b/1"]
            let version = try await db.txn(then: keys.map { try .put($0, $0) }).version
            let first = try await db.page("a/", limit: 2)
            #expect(first.entries.map(\.text) == ["a/1", "a/2"] && first.version >= version)
            try await db.put("a/4", "later")
            let other = try Client([node.readyURL()], timeout: patience)
            let last = try await other.page("a/", limit: 2, cursor: first.cursor)
            #expect(last.entries.map(\.text) == ["a/3"])
            #expect(last.cursor == nil && last.version == first.version)
            for keys: Client.Keys in ["b/", "", .all] {
                let foreign = try await failure { try await db.page(keys, cursor: first.cursor) }
                #expect(foreign?.code == "cursor_mismatch")
            }
            let ofAll = try await db.page(limit: 4).cursor
            #expect(try await db.page(cursor: ofAll).entries.map(\.keyText) == ["b/1"])
            let forged = try await failure { try await db.page("a/", cursor: "a&prefix=b/") }
            #expect(forged?.code == "cursor_invalid")
            let reverse = try await db.page(
                "a/", limit: 1, reverse: true, keysOnly: true, at: version)
            #expect(reverse.entries.map { [$0.keyText, $0.text] } == [["a/3", ""]])
        }
    }

    @Test func conditionsTakeDatesDecimalsAndUUIDs() async throws {
        try await withNode { db, _ in
            let (date, id, price) = (Date.now, UUID(), Decimal(1999) / 100)
            try await db.put("1", ["due": date, "id": id, "price": price])
            try await db.put("2", ["due": date + 1, "id": UUID(), "price": 20])
            func keys(_ condition: Client.Condition) async throws -> [String] {
                try await db.query(
                    .all, columns: "due:timestamp,id:text,price:decimal(9,2)", select: "_key",
                    where: [condition]
                ).collect().flatMap { try $0.decode([String: String].self).values }
            }
            let conditions: [Client.Condition] = [
                .column("due", .le, date), .column("due", in: [date, .distantPast]),
                .column("id", .eq, id), .column("id", in: [id]), .column("price", .eq, price),
                .column("price", in: [price, 5]), .column("price", .lt, 20),
                .column("price", in: [19.99, "5"]),
            ]
            for condition in conditions { #expect(try await keys(condition) == ["1"]) }
            let invalid = Date(timeIntervalSince1970: .infinity)
            let error = try await failure { try await keys(.column("due", .lt, invalid)) }
            #expect(error?.code == "invalid_argument")
        }
    }

    @Test func columnsThatNoValueHasAreReported() async throws {
        try await withNode { db, _ in
            try await db.txn(then: (1_000..<2_100).map { try .put("k/\($0)", ["n": 1]) })
            try await db.put("k/last", ["rare": 1])
            func rows(_ keys: Client.Keys, _ columns: String, where list: [Client.Condition] = [])
                async throws -> Int
            {
                try await db.query(keys, columns: columns, where: list) {
                    throw Misspelt(columns: $0)
                }.collect().count
            }
            #expect(try await rows("k/", "n:int64,rare:int64") == 1_101)
            #expect(try await rows("empty/", "typo:int64") == 0)
            for list in [[], [Client.Condition.column("typo", .gt, 0)]] {
                await #expect(throws: Misspelt(columns: ["typo"])) {
                    try await rows("k/", "rare:int64,typo:int64", where: list)
                }
            }
        }
    }

    @Test func aSpaceAfterACommaBelongsToANameOnlyIfAValueHasIt() async throws {
        try await withNode { db, _ in
            try await db.txn(then: (1_000..<2_100).map { try .put("a/\($0)", ["title": "Old"]) })
            try await db.put("a/new", #"{"title":"Hi","likes":7,"by":{"id":1}}"#)
            try await db.put("b/1", #"{"title":"Hi","likes":7," likes":8}"#)
            let trimmed = db.query(
                "a/", columns: "title:text, likes:int64, by.id:int64", select: "likes, by.id",
                where: [.column("likes", .gt, 0)], orderBy: "title, likes.desc", limit: 5)
            #expect(try await trimmed.collect().map(\.text) == [#"{"likes":7,"by.id":1}"#])
            let exact = db.query("b/", columns: "title:text, likes:int64")
            #expect(try await exact.collect().map(\.text) == [#"{"title":"Hi"," likes":8}"#])
            let columns = "title:text, likes:int64"
            let index = try await db.createIndex("a", prefix: "a/", columns: columns)
            #expect(index.columns.map(\.name) == ["title", "likes"])
            // This index would have another member than the query above.
            let error = try await failure {
                try await db.createIndex("b", prefix: "b/", columns: columns)
            }
            #expect(error?.status == 400)
        }
    }

    @Test func aWatchMayBeginWithThePresentEntries() async throws {
        try await withNode { db, _ in
            let keys = (1_000..<2_100).map { "k/\($0)" }
            let version = try await db.txn(then: (keys + ["l"]).map { try .put($0, $0) }).version
            let watch = try await db.watch("k/", initial: true)
            try await db.delete(keys[0])
            let commits = try await watch.prefix(2).reduce(into: []) { $0.append($1) }
            #expect(commits.map(\.isInitial) == [true, false] && commits[0].version == watch.since)
            #expect(commits[0].changes.map { $0.entry?.text } == keys)
            #expect(commits[0].changes.allSatisfy { $0.entry?.version == version })
            #expect(commits[1].changes.map(\.kind) == [.delete])
            let empty = try await db.watch(.only("none"), initial: true).first { _ in true }
            #expect(empty?.isInitial == true && empty?.changes.isEmpty == true)
            let both = try await failure { try await db.watch(since: version, initial: true) }
            #expect(both?.code == "invalid_argument")
        }
    }

    @Test func theInitialEntriesOutlastAnOutage() async throws {
        try await withNode { db, node in
            try await db.put("a", 1)
            let hasty = try Client([node.readyURL()], timeout: Patience.scaled(.milliseconds(500)))
            let watch = try await hasty.watch(initial: true)
            // The first response is that of this request. One timeout allows fewer attempts.
            try await db.setFailpoint("http.answer", "1*off->12*return(closed)")
            #expect(try await watch.first { _ in true }?.changes.map(\.keyText) == ["a"])
        }
    }
}
