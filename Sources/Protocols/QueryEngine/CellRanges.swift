/// The cells that some conditions allow in one column of an index.
package import Base
internal import JSONBytes
internal import QuerySyntax

package struct CellRanges: Sendable {
    /// Ascending and disjoint. They may be compared with a cell and all bytes that follow it.
    package private(set) var ranges: [KeyRange]
    /// Whether each range has exactly one cell, which is its start.
    package private(set) var isListed = false
    private var hasBytes = false
    private var isDescending = false

    private static let everyCell = [KeyRange(start: GroupKey.values.start, end: GroupKey.nulls.end)]

    /// Any cell of a column.
    init(_ type: ColumnType, isDescending: Bool) {
        (ranges, hasBytes, self.isDescending) = (Self.everyCell, type.hasBytes, isDescending)
    }

    package init(only cell: Bytes) { (ranges, isListed) = ([KeyRange(prefix: Key(cell))], true) }

    /// For the row's key. It ends an entry, so `count(ofFirst:in:)` is never needed for it.
    package init(last range: KeyRange) { ranges = range.isEmpty ? [] : [range] }

    /// Whether at most one cell is allowed.
    package var isFixed: Bool { isListed && ranges.count <= 1 }
    package var allowsAll: Bool { ranges == Self.everyCell }

    /// The size of the cell with which these bytes begin. It must lie in the range at `index`.
    package func count(ofFirst bytes: UnsafeRawBufferPointer, in index: Int) -> Int {
        isListed
            ? ranges[index].start.bytes.count
            : GroupKey.count(ofFirst: bytes, hasBytes: hasBytes, isDescending: isDescending)
    }

    /// Keeps the cells whose rows may meet the condition. Returns false if cells cannot tell.
    mutating func restrict(by condition: Condition) -> Bool {
        guard let allowed = condition.cells(isDescending: isDescending) else { return false }
        isListed = isListed || condition.listsCells
        guard ranges != Self.everyCell else {
            ranges = allowed
            return true
        }
        var (own, other) = (ranges[...], allowed[...])
        ranges = []
        while let left = own.first, let right = other.first {
            let common = left.intersection(right)
            if !common.isEmpty { ranges.append(common) }
            if common.end == left.end { own.removeFirst() } else { other.removeFirst() }
        }
        return true
    }
}

extension Condition {
    fileprivate var listsCells: Bool {
        operation == .equal || operation == .among || operation == .isNull || operation == .contains
    }

    /// Whether nearly all rows of a usual table meet it.
    var isWide: Bool { operation == .notEqual || operation == .notNull }

    /// Whether all rows that meet it have the same cell.
    var fixesCell: Bool {
        operation == .equal || operation == .isNull
            || operation == .among && numbers.count + texts.count <= 1
    }

    /// The cells under which an index has every row that meets it, in ascending order.
    fileprivate func cells(isDescending: Bool) -> [KeyRange]? {
        let values = GroupKey.values
        // A constant such as 0.5 gets the cell of 0.
        let isExact = numbers.first?.isExact != false
        switch operation {
        case .isNull: return [GroupKey.nulls]
        case .notNull: return [values]
        case .contains:
            guard let element = containment?.element else { return nil }
            var key = GroupKey()
            element.withUnsafeBytes { key.append(element: $0) }
            return [KeyRange(prefix: key.bounded)]
        case .equal: return isExact ? [KeyRange(prefix: cell(0, isDescending).bounded)] : []
        case .among:
            let cells = (0..<numbers.count + texts.count).map { cell($0, isDescending).bounded }
            return (isDescending ? cells.reversed() : cells).ascending.map(KeyRange.init(prefix:))
        case .prefix:
            var key = cell(0, isDescending)
            key.bytes.removeLast(GroupKey.textEndCount)
            return [KeyRange(prefix: key.bounded)]
        case .notEqual, .less, .atMost, .greater, .atLeast: break
        }
        let own = KeyRange(prefix: cell(0, isDescending).bounded)
        let (before, behind) = (own.start, own.end ?? own.start)
        func upTo(_ end: Key) -> KeyRange { KeyRange(start: values.start, end: end) }
        func from(_ start: Key) -> KeyRange { KeyRange(start: start, end: values.end) }
        guard operation != .notEqual else {
            return isExact ? [upTo(before), from(behind)] : [values]
        }
        // The cell of 0 is within an upper bound of 0.5, and outside a lower one.
        let isUpper = operation == .less || operation == .atMost
        let isIncluded = isExact ? operation == .atMost || operation == .atLeast : isUpper
        return isUpper == isDescending
            ? [from(isIncluded ? before : behind)] : [upTo(isIncluded ? behind : before)]
    }

    private func cell(_ constant: Int, _ isDescending: Bool) -> GroupKey {
        var key = GroupKey()
        if texts.isEmpty {
            key.bytes.reserveCapacity(GroupKey.numberCellCount)
            key.append(.number(numbers[constant].floor), isDescending: isDescending)
        } else {
            key.bytes.reserveCapacity(1 + texts[constant].count + GroupKey.textEndCount)
            texts[constant].withUnsafeBytes { key.append(.bytes($0), isDescending: isDescending) }
        }
        return key
    }
}

extension GroupKey {
    /// Every stored cell differs from a longer one before this cut, and each seek copies its bound.
    fileprivate var bounded: Key {
        Key(bytes.count > Limits.indexCellBytes ? Bytes(bytes[...Limits.indexCellBytes]) : bytes)
    }
}
