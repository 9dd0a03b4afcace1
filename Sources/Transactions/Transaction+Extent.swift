/// Which keys a transaction needs, for finding its regions and for cutting it at their borders.
package import Base
internal import Rows

extension Transaction.Operation {
    /// The keys that the operation's region must have; nil for records of the cluster.
    package var extent: KeyRange? {
        switch self {
        case .get(let key), .put(let key, _, _, _), .delete(let key, _), .increment(let key, _, _),
            .touch(let key, _):
            KeyRange(only: key)
        case .scan(let scan): scan.range
        case .query(let step): step.range
        case .count(let range), .deleteRange(let range, _): range
        // An undo ends at the end of its region, and its result names the rest.
        case .undo(let undo): KeyRange(only: undo.range.start)
        case .expire(let entry): KeyRange(only: entry.key)
        case .inspect(let inspection): inspection.extent
        case .configure: nil
        }
    }

    package var isReverseScan: Bool {
        if case .scan(let scan) = self { scan.reverse } else { false }
    }

    /// The same operation on a piece of its range.
    package func restricted(to piece: KeyRange) -> Transaction.Operation {
        switch self {
        case .scan(var scan):
            scan.range = piece
            return .scan(scan)
        case .count: return .count(piece)
        case .query(let step): return .query(QueryStep(step.work, over: piece))
        case .deleteRange(_, let dryRun): return .deleteRange(piece, dryRun: dryRun)
        case .undo(var undo):
            undo.range = piece
            return .undo(undo)
        case .inspect(var inspection):
            if inspection.key == nil { inspection.range = piece }
            return .inspect(inspection)
        case .get, .put, .delete, .increment, .touch, .expire, .configure: return self
        }
    }
}

extension Transaction {
    /// The smallest range with all keys of the transaction and its outcome; nil if it has none.
    package var extent: KeyRange? {
        var hull = identity.map { KeyRange(only: $0.anchor) }
        for comparison in comparisons { hull.extend(by: KeyRange(only: comparison.key)) }
        for operation in then { hull.extend(by: operation.extent) }
        for operation in otherwise { hull.extend(by: operation.extent) }
        for key in readSet?.keys ?? [] { hull.extend(by: KeyRange(only: key)) }
        if let hold { for lock in hold.keys { hull.extend(by: KeyRange(only: lock.key)) } }
        for range in readSet?.ranges ?? [] { hull.extend(by: range) }
        return hull
    }
}

extension CommitStep {
    /// nil for a step that asks for timestamps.
    package var extent: KeyRange? {
        var hull = lock.map { KeyRange(only: $0.anchor) }
        if case .prewrite(let prewrite) = self { hull.extend(by: prewrite.work.extent) }
        return hull
    }
}

extension KeyRange? {
    fileprivate mutating func extend(by range: KeyRange?) {
        guard var range else { return }
        // An empty range belongs to the region of its start.
        if range.isEmpty { range = KeyRange(only: range.start) }
        guard let known = self else { return self = range }
        let end = known.end.flatMap { first in range.end.map { max(first, $0) } }
        self = KeyRange(start: min(known.start, range.start), end: end)
    }
}
