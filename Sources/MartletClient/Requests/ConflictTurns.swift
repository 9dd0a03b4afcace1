/// Lets the transactions of a client that have had a conflict on one key repeat one at a time.
///
/// History otherwise: (1) 1,000 tasks change one key, (2) the requests of each attempt wait behind
/// those of all others, (3) only one attempt in 1,000 commits, and nearly all reach their timeout.
/// The commit alone makes a transaction correct, so a turn may end at any time.
internal import Base
private import Synchronization

final class ConflictTurns: Sendable {
    /// A turn ends after this time at the latest, because its function may wait for another one.
    private static let turnTimeMax = Duration.seconds(1)

    /// A key has a queue only while some transactions have or await its turn.
    private let queues = Mutex<[Key: (turns: RequestTurns, members: Int)]>([:])

    /// Waits for the turn of a key. Cancelling the returned task ends that turn.
    func begin(_ key: Key) async throws -> Task<Void, any Error> {
        let turns = queues.withLock {
            let (turns, members) = $0[key] ?? (RequestTurns(count: 1), 0)
            $0[key] = (turns, members + 1)
            return turns
        }
        do { try await turns.begin() } catch {
            leave(key)
            throw error
        }
        return Task {
            defer {
                turns.end()
                leave(key)
            }
            try await Task.sleep(for: Self.turnTimeMax)
        }
    }

    private func leave(_ key: Key) {
        queues.withLock {
            $0[key]?.members -= 1
            if $0[key]?.members == 0 { $0[key] = nil }
        }
    }
}
