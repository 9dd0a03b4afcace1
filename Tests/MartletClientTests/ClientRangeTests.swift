// Counting and deleting ranges, and the expiry of a single key.
import MartletClient
import Testing

@Suite struct ClientRangeTests {
    @Test func boundsNeverLeaveTheirPrefix() async throws {
        try await withNode { db, _ in
            for key in ["a", "b/1", "b/2", "b/3", "c"] { try await db.put(key, "1") }
            let before = try await db.version()
            #expect(try await db.count(.prefix("b/", start: "b/2")) == 2)
            #expect(try await db.count(.prefix("b/", start: "a", end: "d")) == 3)
            #expect(try await db.deleteRange(.prefix("b/", start: "c")) == 0)
            #expect(try await db.deleteRange(.prefix("b/", end: "a")) == 0)
            #expect(try await db.deleteRange(.prefix("b/", end: "b/3")) == 2)
            #expect(try await db.count() == 3)
            #expect(try await db.count(at: before) == 5)
        }
    }

    @Test func aLargeRangeIsDividedOnlyOnRequest() async throws {
        try await withNode { db, _ in
            // These keys exceed the 16 MiB that one transaction may delete.
            let padding = String(repeating: "k", count: 4_000)
            for part in 0..<22 {
                try await db.txn(then: (0..<200).map { try .put("b/\(part)/\($0)\(padding)", "") })
            }
            for key in ["a", "c"] { try await db.put(key, "1") }
            #expect(try await failure { try await db.deleteRange("b/") }?.status == 413)
            #expect(try await failure { try await db.deleteRange(.all, atomic: false) } != nil)
            #expect(try await db.deleteRange("b/", atomic: false) == 4_400)
            #expect(try await db.count() == 2)
        }
    }

    @Test func touchSetsAndRemovesTheExpiry() async throws {
        try await withNode { db, _ in
            #expect(try await db.touch("a", ttl: .seconds(3_600)) == false)
            try await db.put("a", "1")
            #expect(try await db.touch("a", ttl: .seconds(3_600)))
            #expect(try await db.get("a")?.expiresAt != nil)
            #expect(try await db.touch("a", ttl: nil))
            #expect(try await db.get("a")?.expiresAt == nil)
        }
    }
}
