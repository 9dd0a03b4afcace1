// Checks that transactions which read lists and append to them are strictly serializable.
//
// The method is that of Elle (Kingsbury and Alvaro, VLDB 2020). Each transaction appends its own
// number, so the final lists show the order of all writes and each read shows its place in it. The
// history is correct if these dependencies and real time form no cycle. The checker does not rely
// on the versions in responses.

struct ListTransaction {
    enum Outcome { case committed, aborted, unknown }

    /// Unique ticks of a counter that all clients share. `began` is also the appended number.
    var began: Int
    var ended: Int
    var reads: [String: [Int]] = [:]
    var appends: [String] = []
    var outcome = Outcome.committed
}

struct ListHistory {
    enum Anomaly: Equatable {
        /// A list contains a number twice, or one that no transaction appended to it.
        case surplusElement(key: String)
        /// A transaction was acknowledged or is visible, but one of its appends is missing.
        case lostAppend(transaction: Int)
        case abortedAppend(transaction: Int)
        /// A transaction has read a list that is not a prefix of the final one.
        case divergentRead(transaction: Int)
        /// There is no serial order. The transaction is the first one that cannot be placed.
        case cycle(transaction: Int)
    }

    var transactions: [ListTransaction]
    /// The lists after all transactions.
    var lists: [String: [Int]]

    func firstAnomaly() -> Anomaly? {
        let appends = Dictionary(uniqueKeysWithValues: transactions.map { ($0.began, $0.appends) })
        for (key, list) in lists {
            guard Set(list).count == list.count,
                list.allSatisfy({ appends[$0]?.contains(key) == true })
            else { return .surplusElement(key: key) }
        }
        var committed: [ListTransaction] = []
        for transaction in transactions {
            let number = transaction.began
            let visible = transaction.appends.count { lists[$0, default: []].contains(number) }
            guard visible > 0 || transaction.outcome == .committed else { continue }
            if transaction.outcome == .aborted { return .abortedAppend(transaction: number) }
            if visible < transaction.appends.count { return .lostAppend(transaction: number) }
            for (key, read) in transaction.reads where !lists[key, default: []].starts(with: read) {
                return .divergentRead(transaction: number)
            }
            committed.append(transaction)
        }
        let unordered = dependencies(of: committed).unorderedVertices()
        return committed.map(\.began).filter { unordered.contains(.transaction($0)) }.min()
            .map { .cycle(transaction: $0) }
    }

    private func dependencies(of committed: [ListTransaction]) -> DependencyGraph {
        var graph = DependencyGraph()
        for tick in 0..<(committed.map(\.ended).max() ?? 0) {
            graph.add(.tick(tick), before: .tick(tick + 1))
        }
        for list in lists.values {
            for (earlier, later) in zip(list, list.dropFirst()) {
                graph.add(.transaction(earlier), before: .transaction(later))
            }
        }
        for transaction in committed {
            let vertex = DependencyGraph.Vertex.transaction(transaction.began)
            graph.add(.tick(transaction.began), before: vertex)
            // A transaction with an unknown outcome may commit after its client has given up.
            if transaction.outcome == .committed {
                graph.add(vertex, before: .tick(transaction.ended))
            }
            for (key, read) in transaction.reads {
                if let writer = read.last { graph.add(.transaction(writer), before: vertex) }
                if let next = lists[key]?.dropFirst(read.count).first, next != transaction.began {
                    graph.add(vertex, before: .transaction(next))
                }
            }
        }
        return graph
    }
}

private struct DependencyGraph {
    enum Vertex: Hashable {
        case tick(Int)
        case transaction(Int)
    }

    private var successors: [Vertex: [Vertex]] = [:]
    private var predecessorCounts: [Vertex: Int] = [:]

    mutating func add(_ earlier: Vertex, before later: Vertex) {
        successors[earlier, default: []].append(later)
        predecessorCounts[later, default: 0] += 1
    }

    /// Returns the vertices in or after a cycle, which a topological sort leaves over.
    func unorderedVertices() -> Set<Vertex> {
        var waiting = predecessorCounts
        var ready = successors.keys.filter { waiting[$0] == nil }
        while let vertex = ready.popLast() {
            for next in successors[vertex, default: []] {
                waiting[next, default: 0] -= 1
                if waiting[next] == 0 { ready.append(next) }
            }
        }
        return Set(waiting.filter { $0.value > 0 }.keys)
    }
}
