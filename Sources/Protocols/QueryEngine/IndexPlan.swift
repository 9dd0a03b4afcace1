/// The cells that the rows of a query can have in an index.
///
/// Conditions fix the leading columns, and may bound the next one. A plan may include too many
/// cells, because all conditions still judge each row.
package import Base
internal import JSONBytes
internal import QuerySyntax

package struct IndexPlan {
    /// The cells of the fixed columns.
    package private(set) var fixed = Bytes()
    /// Whether the entries have the order of the sorted rows.
    package private(set) var givesOrder = false
    private var fixedCount = 0
    private var bounding: [Condition] = []
    private let query: Query
    private let index: IndexColumns

    package init(_ query: Query, _ index: IndexColumns) {
        (self.query, self.index) = (query, index)
        for (place, column) in index.declared.enumerated() {
            let conditions = query.conditions.filter { reads($0.column, place) }
            let cells = conditions.compactMap { $0.onlyCell(isDescending: column.isDescending) }
            guard let cell = cells.first else {
                bounding = conditions.filter(\.isBound)
                break
            }
            fixed += cell
            fixedCount += 1
        }
        guard query.isSorted, !query.isGrouped else { return }
        givesOrder = query.order.filter(decidesOrder).elementsEqual(
            fixedCount..<index.declared.count
        ) { reads($0.column, $1) && $0.isDescending == index.declared[$1].isDescending }
    }

    /// Whether all columns are fixed, so that the entries are in the order of their keys.
    package var isExact: Bool { fixedCount == index.declared.count }

    /// A plan with a higher rank is preferred.
    package var rank: (Int, Int, Int) { (fixedCount, givesOrder ? 1 : 0, bounding.isEmpty ? 0 : 1) }

    /// Why the index cannot serve the query, as a clause.
    package var obstacle: String? {
        if let list = index.list, list >= fixedCount {
            return "where needs contains for its list \(index.declared[list].name.cited), and eq "
                + "for each column before that"
        }
        guard rank == (0, 0, 0) else { return nil }
        return "where does not restrict its first column \(index.declared[0].name.cited) as "
            + "\(index.declared[0].type), and order_by differs from its columns and directions"
    }

    /// The cells that may follow the fixed ones, in ascending order.
    package var bounds: [KeyRange] {
        // A row whose cells exceed the limit is odd, so no entry has such cells.
        guard fixed.count <= Limits.indexCellBytes else { return [] }
        guard !bounding.isEmpty else { return [.all] }
        let each = bounding.map { $0.cells(isDescending: index.declared[fixedCount].isDescending) }
        let common = each.filter { $0.count == 1 }.reduce(KeyRange.all) { $0.intersection($1[0]) }
        let listed = each.first { $0.count != 1 } ?? [.all]
        return listed.map(common.intersection).filter { !$0.isEmpty }
    }

    /// The place of the previous page's last row, if the index gives the order.
    package var after: (cells: Bytes, row: Key)? {
        guard givesOrder, var rest = query.scope.after?[...] else { return nil }
        var cells = fixed
        for order in query.order {
            let type = query.columns[order.column].type
            let cell = GroupKey.takeBytes(type, isDescending: order.isDescending, from: &rest)
            if decidesOrder(order) { cells += cell }
        }
        return (cells, Key(Bytes(rest)))
    }

    /// Whether a sorting column affects the order of the entries. A fixed column does not. Nor does
    /// a final ascending `_key`, unless it may be NULL.
    private func decidesOrder(_ order: Query.Order) -> Bool {
        let column = query.columns[order.column]
        guard column.source == .key else {
            return !(0..<fixedCount).contains { reads(order.column, $0) }
        }
        return order != query.order.last || order.isDescending
            || query.text.isInvalidNull && column.type != .bytes
    }

    /// Whether a column of the query has the member and the type of one of the index.
    private func reads(_ column: Int, _ place: Int) -> Bool {
        let (own, other) = (query.columns[column], index.query.columns[place])
        return own.source == .member && own.type == other.type && own.member == other.member
            && !query.text.columns[column].mayTrim
    }
}

extension Query {
    /// Whether a step has to look at the indexes of its region.
    package var mayUseIndex: Bool {
        guard scope.origin != nil else { return false }
        return text.index.map { $0 != QueryText.noIndex } ?? (isSorted || !conditions.isEmpty)
    }

    /// False only if no step would choose the index. It is far cheaper than columns and a plan.
    package func mayUse(index name: String, beginningWith first: IndexColumn) -> Bool {
        if let named = text.index { return named == name }
        let member = first.path ?? first.name
        return conditions.contains { columns[$0.column].member.name == member }
            || !isGrouped && order.contains { columns[$0.column].member.name == member }
    }

    /// The keys of a condition `in` on `_key`, which serve a step better than any index.
    package var listedKeys: [Key]? {
        guard scope.origin != nil, text.index == nil || !mayUseIndex else { return nil }
        let list = conditions.first { $0.operation == .among && columns[$0.column].source == .key }
        return list?.texts.map { Key($0) }
    }
}

extension Query.Column {
    fileprivate var member: (name: Bytes, isNested: Bool) {
        (path ?? name, path?.contains(PathReader.dot) == true)
    }
}

extension Condition {
    fileprivate var isBound: Bool {
        switch operation {
        case .less, .atMost, .greater, .atLeast, .prefix, .among: true
        case .equal, .notEqual, .isNull, .notNull, .contains: false
        }
    }

    private var constantCount: Int { numbers.count + texts.count }

    /// The cell under which an index has every row that meets the condition, if there is one.
    fileprivate func onlyCell(isDescending: Bool) -> Bytes? {
        var key = GroupKey()
        if operation == .isNull {
            key.append(.null)
        } else if let element = containment?.element {
            element.withUnsafeBytes { key.append(element: $0) }
        } else {
            let isEquality = operation == .equal || operation == .among && constantCount == 1
            return isEquality ? cell(0, isDescending).bytes : nil
        }
        return key.bytes
    }

    /// The cells that meet a bound, in ascending order.
    fileprivate func cells(isDescending: Bool) -> [KeyRange] {
        guard operation != .among else {
            let distinct = Set((0..<constantCount).map { cell($0, isDescending) })
            return distinct.sorted().map(KeyRange.init(prefix:))
        }
        let constant = cell(0, isDescending)
        guard operation != .prefix else {
            return [KeyRange(prefix: Key(constant.bytes.dropLast(GroupKey.textEndCount)))]
        }
        let isUpper = operation == .less || operation == .atMost
        // A constant such as 0.5 gets the cell of 0. That cell is within an upper bound of 0.5, and
        // outside a lower one.
        let isIncluded =
            numbers.first?.isExact == false
            ? isUpper : operation == .atMost || operation == .atLeast
        let beyond = constant.prefixSuccessor ?? constant
        var cells = GroupKey.values
        if isUpper == isDescending {
            cells.start = isIncluded ? constant : beyond
        } else {
            cells.end = isIncluded ? beyond : constant
        }
        return [cells]
    }

    private func cell(_ constant: Int, _ isDescending: Bool) -> Key {
        var key = GroupKey()
        if texts.isEmpty {
            key.append(.number(numbers[constant].floor), isDescending: isDescending)
        } else {
            texts[constant].withUnsafeBytes { key.append(.bytes($0), isDescending: isDescending) }
        }
        return Key(key.bytes)
    }
}
