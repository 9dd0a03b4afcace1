/// The cells that the rows of a query can have in each column of an index.
///
/// A plan may include too many cells, because all conditions still judge each row.
package import Base
internal import JSONBytes
internal import QuerySyntax

/// It is a class, because it is copied with each of its routes.
package final class IndexPlan {
    @exclusivity(unchecked) package private(set) var columns: [CellRanges] = []
    @exclusivity(unchecked) package private(set) var order: IndexOrder?
    /// Which of the conditions on the list of the index it seeks by. A row has an entry for each
    /// element, so no entry meets two of them, and each has a plan of its own.
    package let element: Int
    /// The leading columns whose cells are listed. A walk seeks by them and by the next column,
    /// whereas later ones mostly filter.
    private var listedCount = 0
    /// Whether the column after those has a bound that usually excludes most rows.
    private var isBounded = false
    /// A bit for each condition that restricts the cells, and for each by which a walk seeks.
    private var used: UInt64 = 0
    private var sought: UInt64 = 0
    /// A condition of the index that the query does not ensure.
    private var lacking: IndexCondition?
    private let query: Query
    private let index: IndexColumns

    /// Returns nil if the query neither restricts nor sorts a column of the index.
    /// - Parameter alternative: the place of a condition of `where_any` that is taken as true.
    package init?(_ query: Query, _ index: IndexColumns, alternative: Int? = nil, element: Int = 0)
    {
        (self.query, self.index, self.element) = (query, index, element)
        let conditions = query.conditions(with: alternative)
        var elementCount = 0
        // An index seeks by its own conditions, because it has no other entries.
        (sought, lacking) = index.compare(with: conditions, of: query)
        used = sought
        columns.reserveCapacity(index.declared.count + 1)
        for place in index.declared.indices {
            var cells = CellRanges(
                index.query.columns[place].type, isDescending: index.declared[place].isDescending)
            for (number, condition) in conditions.enumerated()
            where query.reads(condition.column, as: place, of: index) {
                // A row has an entry for each element of its list, or else one for NULL.
                if place == index.list {
                    guard !condition.isWide else { continue }
                    elementCount += 1
                    guard elementCount == element + 1 else { continue }
                }
                guard cells.restrict(by: condition) else { continue }
                used |= 1 << number
                guard place == listedCount, !condition.isWide else { continue }
                sought |= 1 << number
                isBounded = true
            }
            if place == listedCount, cells.isListed {
                (listedCount, isBounded) = (place + 1, false)
            }
            columns.append(cells)
        }
        // A minimum of a fixed column needs any one row, but this index may not know of any.
        order = IndexOrder(query, index, columns).flatMap {
            sought == 0 && $0.needsNoColumn ? nil : $0
        }
        guard used != 0 || order != nil, alternative == nil || sought >> query.conditions.count != 0
        else { return nil }
    }

    /// Whether all columns are listed, so that the entries of each combination of cells are in the
    /// order of their keys.
    package var isListed: Bool { listedCount == columns.count }
    /// Whether there is only one such combination.
    package var isExact: Bool { columns.allSatisfy(\.isFixed) }
    /// Whether a unique index has at most one row for it.
    package var namesOneValue: Bool {
        isExact && !columns.contains { $0.ranges.first == GroupKey.nulls }
    }
    /// Whether one forward walk gives the sorted rows in their order.
    package var givesOrder: Bool {
        guard let order, order.isComplete, !order.isBackwards, !query.isGrouped else {
            return false
        }
        return columns[..<order.place].allSatisfy(\.isFixed)
    }
    /// Whether that walk meets only rows of the page, unless their entries are replaced. Sorting by
    /// `_key` is left out, because it fails for a key that is no text.
    package var givesPage: Bool {
        givesOrder && decidesAll
            && query.order.allSatisfy { query.columns[$0.column].source == .member }
    }
    /// Whether every row with these cells meets all conditions.
    package var decidesAll: Bool {
        used.nonzeroBitCount == query.conditions.count && query.alternatives.isEmpty
            && index.list == nil
    }
    /// Whether it helps only if the data is unusual: if `ne` or `not_null` excludes most rows, or
    /// if the first column has so few values that a walk can seek within each of them.
    package var isDoubtful: Bool { sought == 0 && order == nil }

    /// A plan with a higher rank is preferred, unless the entries show otherwise.
    package var rank: (Int, Int, Int, Int) {
        (isDoubtful ? 0 : 1, listedCount, order?.quality ?? 0, isBounded ? 1 : 0)
    }

    /// Whether another plan can pass no fewer entries, and stop no earlier.
    package func makesNeedless(_ other: IndexPlan) -> Bool {
        other.used & ~sought == 0 && other.order?.quality ?? 0 <= order?.quality ?? 0
            && (isListed || !other.isListed || !query.stopsAtLimit)
    }

    /// Why the index cannot serve the query, as a clause.
    package var obstacle: String? {
        if let lacking { return lacking.obstacle }
        guard let list = index.list, list >= listedCount else { return nil }
        return "where needs contains for its list \(index.declared[list].name.cited), and eq "
            + "for each column before that"
    }
}

extension IndexColumns {
    /// The obstacle of a query without a plan, or with a doubtful one.
    package var obstacleOfFirstColumn: String {
        "where does not restrict its first column \(declared[0].name.cited), and order_by does not "
            + "begin with it, or the query does not give it the type \(declared[0].type)"
    }
}

extension Query {
    /// Whether a step has to look at the indexes of its region.
    package var mayUseIndex: Bool {
        guard scope.origin != nil else { return false }
        return namedIndex.map { $0 != QueryText.noIndex }
            ?? (isSorted || !conditions.isEmpty || !alternatives.isEmpty || extreme != nil)
    }

    /// Whether a scan may end before its range does.
    package var stopsAtLimit: Bool { !isGrouped && (!isSorted || keyOrder != nil) }

    package var alternativeCount: Int { alternatives.count }

    /// The number of values that `IndexPlan.element` can have.
    package func planCount(for index: IndexColumns, alternative: Int?) -> Int {
        guard let list = index.list else { return 1 }
        let all = conditions(with: alternative)
        return max(1, all.count { !$0.isWide && reads($0.column, as: list, of: index) })
    }

    @inline(__always)
    fileprivate func conditions(with alternative: Int?) -> [Condition] {
        alternative.map { conditions + [alternatives[$0]] } ?? conditions
    }

    /// The keys of the shortest condition `in` on `_key`, which serve a step better than any index.
    package var listedKeys: [Key]? {
        guard restrictsKeys, scope.origin != nil, namedIndex == nil || !mayUseIndex else {
            return nil
        }
        let lists = conditions.filter {
            $0.operation == .among && columns[$0.column].source == .key
        }
        return lists.min { $0.texts.count < $1.texts.count }?.texts.map { Key($0) }
    }

    /// False only if it has no plan for the index. That is far cheaper to find out than a plan.
    package func mentionsColumn(of index: IndexColumns) -> Bool {
        (0..<index.query.columns.count).contains { place in
            usedMembers.contains { reads($0, as: place, of: index) }
        }
    }

    /// Whether a column has the member and the type of one of an index.
    func reads(_ column: Int, as place: Int, of index: IndexColumns) -> Bool {
        guard columns[column].type == index.query.columns[place].type else { return false }
        let (own, other) = (columns[column], index.query.columns[place])
        return own.source == .member && other.source == .member
            && Key(own.path ?? own.name) == Key(other.path ?? other.name)
            && own.isNested == other.isNested && !text.columns[column].mayTrim
    }
}

extension Query.Column {
    fileprivate var isNested: Bool { path?.contains(PathReader.dot) == true }
}
