// The library's reads, writes and transactions against a real node.
import Foundation
import MartletClient
import Testing

@Suite(.serialized) struct ClientTests {
    struct Order: Codable, Equatable {
        var id = Int128.max
        var price = Decimal(string: "12345678901234567890.123456789")
        var time = Date(timeIntervalSince1970: 1_800_000_000.25)
    }

    @Test func keysAndValuesStayAsTheyAre() async throws {
        try await withNode { db, _ in
            let keys: [any MartletKey] = ["a//../b?#%+ ü\"", [0xFF, 0] as [UInt8], Data([1])]
            for key in keys { try await db.put(key, key.keyBytes) }
            #expect(
                try await db.getMany(keys + ["none"]).map { $0?.value } == keys.map(\.keyBytes) + [
                    nil
                ])
            let values: [(any Encodable, String)] = [
                ("a", "a"), (Data([97]), "a"), ([UInt8](), ""), ([Int](), "[]"), ([97], "[97]"),
            ]
            for (value, text) in values {
                try await db.put("v", value)
                #expect(try await db.get("v")?.text == text)
            }
            let version = try await db.put("v", Order(), ttl: .seconds(3_600.5))
            let entry = try #require(try await db.get("v"))
            #expect(try entry.decode() == Order())
            #expect(entry.version == version && entry.expiresAt ?? .distantPast > .now)
            #expect(try await failure { try await db.put("v", 1, ifAbsent: true) }?.status == 412)
            #expect(try await failure { try await db.delete("v", ifVersion: 1) }?.status == 412)
            try await db.delete("v", ifVersion: version)
            #expect(try await db.get("v") == nil)
            #expect(try await db.get("v", at: version)?.value == entry.value)
        }
    }

    @Test func longReadsSeeOneVersion() async throws {
        try await withNode { db, _ in
            let keys = (1_000..<2_100).map { "k/\($0)" }
            try await db.txn(then: keys.map { try .put($0, ["n": 1]) })
            #expect(try await db.getMany(keys).map { $0?.keyText } == keys)
            #expect(
                try await db.scan(limit: 1_001, reverse: true).collect().last?.keyText == keys[99])
            let sums = db.query("k/", columns: "n:int64", aggregates: "sum.n")
            #expect(try await sums.collect().map(\.text) == [#"{"sum_n":1100}"#])
            #expect(try await failure { try await db.txn(then: [.deleteRange("")]) }?.status == 400)
            #expect(try await db.txn(then: [.deleteRange(.range(end: ""))]).results[0].number == 0)
            var seen: [String] = []
            for try await entry in db.scan("k/") {
                if seen.isEmpty { try await db.txn(then: [.deleteRange("k/")]) }
                seen.append(entry.keyText)
            }
            #expect(seen == keys)
            #expect(try await db.txn(then: [.count(.all)]).results[0].number == 0)
        }
    }

    @Test func aTransactionSeesItsWritesAndConflictsWithItsReads() async throws {
        try await withNode { db, _ in
            try await db.txn(then: ["q/1", "q/3", "q/5", "q/7"].map { try .put($0, "") })
            let cases = [
                ("missing", false, 2), ("q/3", false, 2), ("q/5", false, 1), ("q/5", true, 2),
                ("q/3", true, 1),
            ]
            for (changed, reverse, expected) in cases {
                var calls = 0
                let seen = try await db.transact { tx in
                    calls += 1
                    try tx.delete("q/1")
                    try tx.put("q/2", "own")
                    let entries = try await tx.getMany(["q/1", "missing", "q/2"])
                    #expect(entries[0] == nil && entries[2]?.text == "own")
                    if calls == 1 { try await db.put(changed, "other") }
                    return try await tx.scan("q/", limit: 2, reverse: reverse).map(\.keyText)
                }
                #expect(seen == (reverse ? ["q/7", "q/5"] : ["q/2", "q/3"]))
                #expect(calls == expected, "\(changed)")
            }
            let ended = try await db.transact { $0 }
            let error = try await failure {
                try await db.transact { tx in
                    try tx.put("discarded", 1)
                    try ended.put("late", 1)
                }
            }
            #expect(error?.code == "txn_ended")
            #expect(try await db.get("discarded") == nil)
        }
    }

    @Test func patchesAndInserts() async throws {
        try await withNode { db, _ in
            let (key, version) = try await db.insert("p/", #"{"n":100.10,"a":1,"b":2}"#)
            #expect(try await db.insert("p/", "").key > key)
            try await db.merge(key, ["a": nil, "c": 3], ifVersion: version)
            try await db.patch(
                key,
                [
                    .increment("/n", by: Decimal(2) / 10), .min("/b", 1), .max("/c", 4),
                    .append("/t", "x"), .copy(from: "/t", to: "/u"), .move(from: "/u", to: "/v"),
                    .add("/v/0", true), .replace("/v/1", "y"), .remove("/t"),
                ])
            #expect(try await db.get(key)?.text == #"{"n":100.30,"b":1,"c":4,"v":[true,"y"]}"#)
            let error = try await failure {
                try await db.patch(key, [.remove("/n"), .test("/b", 2)])
            }
            #expect(error?.code == "patch_failed" && error?.step == 1 && error?.key == key.keyBytes)
            #expect(try await failure { try await db.merge("new", "{}") }?.code == "key_not_found")
            let outcome = try await db.txn(
                if: [
                    .member(key, "/v", .contains, "y"), .member(key, "/a", isNull: true),
                    .exists(key),
                ],
                then: [
                    .merge("new", ["a": 1], create: true, returnEntry: true), .touch(key, ttl: nil),
                ])
            #expect(outcome.results.first?.entry?.text == #"{"a":1}"#)
            #expect(outcome.results.last?.found == true)
        }
    }

    @Test func queriesSortAndKeepTheirConstants() async throws {
        try await withNode { db, _ in
            for name in ["a,b", "b", "c.d"] { try await db.put(name, ["name": name]) }
            let rows = db.query(
                .all, columns: "name:text", select: "_key", where: [.column("name", isNull: false)],
                whereAny: [.column("name", in: ["a,b"]), .column("name", .contains, ".")],
                orderBy: "name.desc", limit: 5)
            #expect(
                try await rows.collect().map { try $0.decode() } == [
                    ["_key": "c.d"], ["_key": "a,b"],
                ])
            let none = db.query(.all, columns: "name:text", whereAny: [])
            #expect(try await failure(none.collect)?.code == "invalid_argument")
        }
    }
}
