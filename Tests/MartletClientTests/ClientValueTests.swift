// How the library converts the values of a program: dates, text, literals, and their descriptions.
import Foundation
import MartletClient
import Testing

@Suite(.serialized) struct ClientValueTests {
    /// 2027-01-15T08:00:00Z.
    static let eight = Date(timeIntervalSince1970: 1_800_000_000)

    @Test func datesHaveTheOrderOfTheirTimes() async throws {
        try await withNode { db, _ in
            let dates = [
                .distantPast, Self.eight, Self.eight + 0.5, Self.eight + 1, .distantFuture,
            ]
            for stored in dates {
                try await db.put("task", ["due": stored])
                #expect(try await db.get("task")?.decode() == ["due": stored])
                for date in dates {
                    let outcome = try await db.txn(if: [.member("task", "/due", .lt, date)])
                    #expect(outcome.succeeded == (stored < date), "\(stored) < \(date)")
                }
            }
        }
    }

    @Test func aDateEqualsEverySpellingOfItsTime() async throws {
        try await withNode { db, _ in
            for time in ["08:00:00.123Z", "08:00:00.000Z", "08:00:00Z", "09:00:00.5+01:00"] {
                try await db.put("task", #"{"a/b": ["2027-01-15T\#(time)"]}"#)
                let stored = try await db.get("task")?.decode([String: [Date]].self)
                let (date, path) = (try #require(stored?["a/b"]?.first), "/a~1b/0")
                try await db.patch("task", [.increment("/n"), .test(path, date)])
                #expect(try await db.txn(if: [.member("task", path, .eq, date)]).succeeded)
                #expect(try await !db.txn(if: [.member("task", path, .ne, date)]).succeeded)
                for (key, path, date) in [
                    ("task", path, date + 0.000_001), ("task", "/n", date), ("task", "/x", date),
                ] {
                    let error = try await failure { try await db.patch(key, [.test(path, date)]) }
                    #expect(error?.code == "patch_failed")
                }
                #expect(try await !db.txn(if: [.member("none", path, .eq, date)]).succeeded)
            }
        }
    }

    @Test func aDateIsNeitherBeforeNorAfterItsTimeInUTC() async throws {
        try await withNode { db, _ in
            let relations: [Client.Relation] = [.lt, .le, .gt, .ge]
            for time in ["08:00:00Z", "08:00:00.000Z", "08:00:00+00:00"] {
                try await db.put("task", #"{"due": "2027-01-15T\#(time)"}"#)
                for relation in relations {
                    let comparison = try Client.Comparison.member(
                        "task", "/due", relation, Self.eight)
                    let outcome = try await db.txn(if: [comparison])
                    let holds = relation == .le || relation == .ge
                    #expect(outcome.succeeded == holds, "\(time) \(relation)")
                }
            }
        }
    }

    @Test func textAndBytesAreDecodedAsTheyWereStored() async throws {
        try await withNode { db, _ in
            for text in ["hello", "42", "", "{}"] {
                try await db.put("v", text)
                let entry = try #require(try await db.get("v"))
                #expect(try entry.decode(String.self) == text)
                #expect(try entry.decode(String?.self) == text)
            }
            try await db.put("v", Data([0xFF, 0]))
            let bytes = try #require(try await db.get("v"))
            #expect(try bytes.decode(Data.self) == Data([0xFF, 0]))
            #expect(try bytes.decode([UInt8].self) == [0xFF, 0])
            #expect(throws: DecodingError.self) { try bytes.decode(String.self) }
            #expect(throws: DecodingError.self) { try bytes.decode(Int?.self) }
            try await db.put("v", #""a JSON string""#)
            #expect(try await db.get("v")?.decode(String.self) == "a JSON string")
        }
    }

    @Test func literalsMayMixTypesAndNil() async throws {
        try await withNode { db, _ in
            let (title, none) = ("x", Int?.none)
            let (key, _) = try await db.insert("p/", ["title": title, "likes": 1, "old": true])
            try await db.merge(key, ["title": nil])
            let merged = try await db.merge(
                key, ["old": none, "by": ["id": 7, "at": Self.eight] as Client.Members],
                returnEntry: true)
            let expected = #"{"likes":1,"by":{"at":"2027-01-15T08:00:00.000000Z","id":7}}"#
            #expect(merged.entry?.text == expected && merged.entry?.version == merged.version)
            let patched = try await db.patch(key, [.remove("/by")], returnEntry: true)
            #expect(patched.entry?.text == #"{"likes":1}"#)
            try await db.put("m/1", ["b": 1, "a": "x"])
            try await db.transact { try $0.put("m/2", ["b": 1, "a": "x"]) }
            try await db.txn(then: [
                .put("m/3", ["b": 1, "a": "x"]), .insert("m/", ["b": 1, "a": "x"]),
                .merge("m/4", ["b": 1, "a": "x", "c": nil], create: true),
            ])
            let texts = try await db.scan("m/").collect().map(\.text)
            #expect(texts == Array(repeating: #"{"a":"x","b":1}"#, count: 5))
        }
    }

    @Test func aMergeOfTheWrongShapeKeepsTheDocument() async throws {
        try await withNode { db, _ in
            try await db.put("post", ["likes": 1])
            let mistakes: [any Encodable] = [
                [String: Int]?.none, String?.none, Data(" null\n".utf8), #""{}""#, "{",
                [["op": "remove", "path": "/likes"]], #" [{"op":"remove","path":"/likes"}]"#,
                [1, 2], "[]", 7,
            ]
            for patch in mistakes {
                let error = try await failure { try await db.merge("post", patch) }
                #expect(error?.code == "invalid_argument", "\(patch)")
            }
            #expect(try await db.get("post")?.text == #"{"likes":1}"#)
        }
    }

    @Test func aPatchGivesAnExpiryOnlyToAKeyThatItCreates() async throws {
        try await withNode { db, _ in
            let ttl = Duration.seconds(3_600)
            let version = try await db.merge("a", ["n": 1], create: true, ttl: ttl)
            let calls: [() async throws -> Any] = [
                { try await db.merge("a", ["n": 2], ttl: ttl) },
                { try await db.patch("a", [.increment("/n")], ttl: ttl) },
            ]
            for call in calls { #expect(try await failure(call)?.status == 400) }
            let entry = try await db.get("a")
            #expect(entry?.version == version && entry?.expiresAt != nil)
        }
    }

    @Test func equalElementsAreRemovedFromAList() async throws {
        try await withNode { db, _ in
            try await db.put("a", ["tags": ["x", "y", "x"]])
            try await db.patch("a", [.removeElements("/tags", "x")])
            #expect(try await db.get("a")?.text == #"{"tags":["y"]}"#)
        }
    }

    @Test func theVersionOfAMissingEntryIsNoUnconditionalWrite() async throws {
        try await withNode { db, _ in
            let missing = try await db.get("a")?.version
            try await db.put("a", ["by": "another"], ifVersion: missing ?? 0)
            let calls: [() async throws -> Any] = [
                { try await db.put("a", 1, ifVersion: missing) },
                { try await db.delete("a", ifVersion: missing) },
                { try await db.merge("a", ["by": nil], ifVersion: missing) },
                { try await db.patch("a", [.remove("/by")], ifVersion: missing) },
            ]
            for call in calls { #expect(try await failure(call)?.code == "invalid_argument") }
            #expect(try await failure { try await db.put("a", 1, ifVersion: 0) }?.status == 412)
            #expect(try await db.get("a")?.text == #"{"by":"another"}"#)
            try await db.delete("a", ifVersion: Client.anyVersion)
            #expect(try await db.get("a") == nil)
        }
    }

    @Test func resultsAndErrorsAreReadableWhenPrinted() async throws {
        try await withNode { db, _ in
            let watch = try await db.watch()
            let version = try await db.put([0xFF, 1] as [UInt8], "a\"ü")
            let entries = try await db.scan().collect()
            #expect("\(entries)" == #"[Entry(key: 0xff01, value: "a\"ü", version: \#(version))]"#)
            let change = try #require(try await watch.first { _ in true }?.changes.first)
            #expect("\(change)" == #"Change(kind: put, key: 0xff01, value: "a\"ü")"#)
            let inserted = try await db.txn(then: [.insert("p/", 1)]).results[0]
            #expect("\(inserted)".hasPrefix(#"Result(key: "p/0"#))
            #expect(
                "\(try await db.query("p/", aggregates: "count").collect())" == #"[{"count":1}]"#)
            let error = try #require(try await failure { try await db.merge("none", ["a": 1]) })
            #expect((error as any Error).localizedDescription == "key_not_found: \(error.detail)")
        }
    }
}
