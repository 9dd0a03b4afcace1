// Counts to 1,000 in three ways, and prints the numbers that a watch reports.
//
// It writes only up to the number in the key `allowed`, so that the test can kill nodes in between.
import MartletClient

func count(_ db: Client, worker: Int) async throws {
    switch worker % 3 {
    case 0: try await db.increment("n")
    case 1: try await db.txn(then: [.patch("n", [.increment("")]), .insert("log/", worker)])
    default:
        try await db.transact { tx in
            let number = try await tx.get("n")?.decode(Int.self) ?? 0
            try tx.put("n", number + 1)
        }
    }
}

let db = try Client(timeout: .seconds(300))
try await db.put("n", 0)
let watch = try await db.watch(.only("n"))
try await withThrowingDiscardingTaskGroup { group in
    for worker in 0..<5 {
        group.addTask {
            for round in 0..<200 {
                while try await db.get("allowed")?.decode() ?? 0 <= round * 5 {
                    try await Task.sleep(for: .milliseconds(50))
                }
                try await count(db, worker: worker)
            }
        }
    }
    for try await commit in watch.prefix(1_000) { print(commit.changes[0].entry?.text ?? "") }
}
