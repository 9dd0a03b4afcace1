/// How the entries of an index follow the order of a query, or approach its minimum or maximum.
///
/// The evaluation sorts the rows in any case. This only names a *window* of entries, outside which
/// no row can enter the result any more. So an index also serves the beginning of an order, the
/// opposite direction, and an order that begins anew for each constant of an `in`.
package import Base
internal import QuerySyntax

package struct IndexOrder {
    /// One walk over the entries.
    package enum Leg {
        case forwards
        /// The values from the last to the first. NULL would come first, and has its own leg.
        case backwards
        case nulls
    }

    /// A column of the index, from `place` on.
    private enum Part {
        case fixed(Bytes)
        /// It has the cell of this sorting column.
        case sorted(Int)
    }

    /// The column of the index at which windows begin. The row's key counts as a last column.
    package let place: Int
    /// Whether entries with the same columns before `place` have exactly the order of the result.
    package private(set) var isComplete = false
    package private(set) var isBackwards = false
    /// Whether the entries have all sorting columns, so that only ties are read in vain.
    package private(set) var isThorough = false
    /// The columns that follow the order in a forward walk, and in a backward one.
    private var parts: [Part] = []
    private var reversedParts: [Part] = []
    private let query: Query
    private let index: IndexColumns
    private let goal: [Query.Order]
    private let isExtreme: Bool

    /// Returns nil unless all columns before the first sorting one have listed cells.
    init?(_ query: Query, _ index: IndexColumns, _ columns: [CellRanges]) {
        let extreme = query.extreme
        guard extreme != nil || query.isSorted && !query.isGrouped && query.keyOrder == nil else {
            return nil
        }
        let goal = extreme.map { [$0] } ?? query.order
        (self.query, self.index, self.goal, isExtreme) = (query, index, goal, extreme != nil)
        let deciding = goal.indices.filter { query.decides(goal[$0]) }[...]
        let listedCount = columns.prefix(while: \.isListed).count
        guard let first = deciding.first.map({ goal[$0] }) else {
            guard isExtreme || listedCount == columns.count else { return nil }
            (place, isComplete, isThorough) = (isExtreme ? 0 : columns.count, true, true)
            return
        }
        let found = columns.indices.first { query.reads(first.column, as: $0, of: index) }
        guard let found, found <= listedCount, found != index.list else { return nil }
        (place, isBackwards) = (found, first.isDescending != index.declared[found].isDescending)
        func match(isReversed: Bool) -> (parts: [Part], hasAll: Bool) {
            var (parts, left) = ([Part](), deciding)
            for next in found..<columns.count {
                if let order = left.first, query.reads(goal[order].column, as: next, of: index),
                    next == found
                        || (goal[order].isDescending != index.declared[next].isDescending)
                            == isReversed
                {
                    parts.append(.sorted(left.removeFirst()))
                } else if columns[next].isFixed {
                    parts.append(.fixed(columns[next].ranges.first?.start.bytes ?? []))
                } else {
                    break
                }
            }
            return (parts, left.isEmpty)
        }
        (parts, isThorough) = match(isReversed: false)
        isComplete = isExtreme || isThorough && place + parts.count == columns.count
        if isBackwards { (reversedParts, isThorough) = match(isReversed: true) }
    }

    package var legs: [Leg] {
        !isBackwards ? [.forwards] : isExtreme ? [.backwards] : [.backwards, .nulls]
    }

    /// Whether the conditions leave the sorting columns only one value.
    var needsNoColumn: Bool { parts.isEmpty }

    /// A higher number means that fewer rows are read in vain.
    var quality: Int {
        guard isThorough else { return 1 + (isBackwards ? reversedParts : parts).count }
        return (isComplete && !isBackwards ? 3 : 2) * Limits.columnsPerIndex
    }

    /// The bytes from `place` on that an entry may have, if its row is to follow the cursor and to
    /// precede the `QueryEvaluation.cutoff`.
    /// - Parameter appendRow: encodes a key as an entry has it.
    package func window(
        of leg: Leg, before cutoff: Bytes?, appendRow: (Bytes, inout Bytes) -> Void
    ) -> KeyRange {
        guard !isExtreme else {
            return window(ofExtreme: cutoff.map { ties(of: $0, in: parts.prefix(1)) })
        }
        guard leg != .backwards else { return backwardWindow(before: cutoff) }
        func place(of order: Bytes) -> KeyRange {
            let ties = ties(of: order, in: parts[...])
            guard isComplete else { return ties }
            var bytes = ties.start.bytes
            appendRow(Bytes(split(order).row), &bytes)
            return KeyRange(prefix: Key(bytes))
        }
        let (after, worst) = (query.scope.after.map(place), cutoff.map(place))
        let window = KeyRange(
            start: (isComplete ? after?.end : after?.start) ?? .least,
            end: isComplete ? worst?.start : worst?.end)
        return leg == .nulls ? window.intersection(GroupKey.nulls) : window
    }

    /// In each later column the walk meets NULL first, although it sorts last. So the cursor limits
    /// only the first column, and the cutoff limits those before its first NULL.
    private func backwardWindow(before cutoff: Bytes?) -> KeyRange {
        let after = query.scope.after.map { ties(of: $0, in: reversedParts.prefix(1)) }
        guard after?.overlaps(GroupKey.nulls) != true else { return KeyRange(end: .least) }
        let start = cutoff.map { cutoff in
            let cells = split(cutoff).cells
            let known = reversedParts.prefix {
                guard case .sorted(let index) = $0 else { return true }
                return !cells[index].elementsEqual(GroupKey.nulls.start.bytes)
            }
            return ties(of: cutoff, in: known).start
        }
        return KeyRange(start: start ?? .least, end: after?.end).intersection(GroupKey.values)
    }

    /// The entries that these columns cannot tell apart from an order.
    private func ties(of order: Bytes, in parts: ArraySlice<Part>) -> KeyRange {
        let cells = split(order).cells
        var bytes = Bytes()
        for (offset, part) in parts.enumerated() {
            switch part {
            case .fixed(let cell): bytes += cell
            case .sorted(let number)
            where goal[number].isDescending != index.declared[place + offset].isDescending:
                bytes += cells[number].prefix(1) + cells[number].dropFirst().map { ~$0 }
            case .sorted(let number): bytes += cells[number]
            }
        }
        return KeyRange(prefix: Key(bytes))
    }

    /// Neither a tie nor NULL changes a minimum or a maximum.
    private func window(ofExtreme best: KeyRange?) -> KeyRange {
        guard !parts.isEmpty else {
            let column = goal[0].column
            let isNull = query.conditions.contains {
                $0.column == column && $0.operation == .isNull
            }
            return best == nil && !isNull ? .all : KeyRange(end: .least)
        }
        let better = isBackwards ? KeyRange(start: best?.end ?? .least) : KeyRange(end: best?.start)
        return better.intersection(GroupKey.values)
    }

    /// The cells and the key of a `SortedRow.order`.
    private func split(_ order: Bytes) -> (cells: [ArraySlice<UInt8>], row: ArraySlice<UInt8>) {
        var rest = order[...]
        let cells = goal.map { each in
            let hasBytes = query.columns[each.column].type.hasBytes
            let count = rest.withUnsafeBytes {
                GroupKey.count(ofFirst: $0, hasBytes: hasBytes, isDescending: each.isDescending)
            }
            defer { rest = rest.dropFirst(count) }
            return rest.prefix(count)
        }
        return (cells, rest)
    }
}

extension Query {
    /// The order whose first row has the whole result, if that is one minimum or maximum.
    var extreme: Order? {
        guard groupColumns.isEmpty, aggregates.count == 1, let column = aggregates[0].column,
            aggregates[0].operation == .min || aggregates[0].operation == .max
        else { return nil }
        return Order(column: column, isDescending: aggregates[0].operation == .max)
    }

    /// Whether a sorting column affects the order of the rows. A fixed column does not. Nor does a
    /// final ascending `_key`, unless it may be NULL.
    fileprivate func decides(_ sorting: Order) -> Bool {
        let column = columns[sorting.column]
        guard column.source == .key, !isGrouped else {
            return !conditions.contains { $0.column == sorting.column && $0.fixesCell }
        }
        return sorting != order.last || sorting.isDescending
            || text.isInvalidNull && column.type != .bytes
    }
}
