/// The writes of a run that their leaders have returned, because each needs two phases.
///
/// They follow all other writes of the run, so they see the values that those have given up. The
/// writes of one key keep their order, and so do all writes unless there are many.
internal import Base
internal import Transactions

struct BlockedWrites: Sendable {
    /// The writes that have not begun, in ascending order of their positions in the run.
    private var waiting: [(index: Int, key: Key)] = []
    private var running: [Int: Key] = [:]
    private var greatestCount = 0

    var isEmpty: Bool { waiting.isEmpty }
    var runningCount: Int { running.count }

    mutating func add(_ index: Int, of key: Key) {
        waiting.insert((index, key), at: waiting.partitionPoint { $0.index < index })
        greatestCount = max(greatestCount, waiting.count)
    }

    /// Returns a write that may begin now.
    mutating func next() -> Int? {
        let window = min((greatestCount - 1) / Limits.claimsInOrder + 1, Limits.claimsInOrder)
        guard running.count < window,
            let place = waiting.prefix(2 * window).firstIndex(where: {
                !running.values.contains($0.key)
            })
        else { return nil }
        let (index, key) = waiting.remove(at: place)
        running[index] = key
        return index
    }

    mutating func end(_ index: Int) { running[index] = nil }

    mutating func takeWaiting() -> [Int] { exchange(&waiting, with: []).map(\.index) }
}
