// Many transactions of one client that change the same key.
import MartletClient
import Testing

@Suite(.serialized) struct ClientContentionTests {
    /// Adds 1 to `n`, and returns the number of attempts. `during` gets the number of each one.
    private func addOne(with db: Client, during: (Int) async throws -> Void = { _ in }) async throws
        -> Int
    {
        var attempts = 0
        try await db.transact { tx in
            attempts += 1
            try tx.put("n", (try await tx.get("n")?.decode(Int.self) ?? 0) + 1)
            try await during(attempts)
        }
        return attempts
    }

    @Test func manyTasksNeedFewAttemptsEach() async throws {
        try await withNode { db, _ in
            let tasks = 300
            let attempts = try await withThrowingTaskGroup { group in
                for _ in 1...tasks { group.addTask { try await addOne(with: db) } }
                return try await group.reduce(0, +)
            }
            #expect(try await db.get("n")?.decode(Int.self) == tasks)
            #expect(attempts <= 3 * tasks)
        }
    }

    @Test func aFunctionMayWaitForATransactionThatNeedsItsTurn() async throws {
        try await withNode { db, _ in
            func disturb(_ attempt: Int) async throws {
                if attempt == 1 { try await db.increment("n") }
            }
            let attempts = try await addOne(with: db) { attempt in
                try await disturb(attempt)
                if attempt == 2 { _ = try await addOne(with: db, during: disturb) }
            }
            #expect(attempts == 3)
            #expect(try await db.get("n")?.text == "4")
        }
    }
}
