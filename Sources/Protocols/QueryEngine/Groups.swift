/// The groups of a query with their aggregates. The groups of all steps are merged, in any order
/// and with the same result.
package import Base
internal import JSONBytes
internal import QuerySyntax

/// The state of one aggregate of one group.
package struct Accumulator: Hashable, Sendable {
    /// The number of rows, or of values other than NULL.
    package var count = 0
    /// The least or greatest number or rank of a float, or the sum modulo 2^128.
    package var number: Int128 = 0
    /// How often the sum has wrapped around, upwards less downwards. Only the final sum has to fit,
    /// so that the order of the steps does not decide about an overflow.
    package var carry = 0
    /// The least or greatest text, or a `FloatSum`.
    package var bytes = Bytes()

    package init() {}

    // Hot path: once per row and aggregate.
    fileprivate mutating func add(_ cell: Cell, by operation: Query.Aggregate.Operation) {
        switch (cell, operation) {
        case (.null, _): return
        case (_, .count), (.bytes, .sum), (.bytes, .average): break
        case (.float(let other), .sum), (.float(let other), .average):
            FloatSum.add(other, to: &bytes)
        case (.float(let other), .min): if count == 0 || other.rank < number { number = other.rank }
        case (.float(let other), .max): if count == 0 || other.rank > number { number = other.rank }
        case (.number(let other), .sum), (.number(let other), .average):
            let (sum, wraps) = number.addingReportingOverflow(other)
            number = sum
            if wraps { carry += other < 0 ? -1 : 1 }
        case (.number(let other), .min): if count == 0 || other < number { number = other }
        case (.number(let other), .max): if count == 0 || other > number { number = other }
        case (.bytes(let other), .min), (.bytes(let other), .max):
            let order = bytes.withUnsafeBytes { compareBytes(other, $0) }
            if count == 0 || (operation == .min ? order < 0 : order > 0) { bytes = Bytes(other) }
        }
        count += 1
    }

    fileprivate mutating func merge(
        _ other: Accumulator, by operation: Query.Aggregate.Operation, of type: ColumnType
    ) {
        guard other.count > 0 else { return }
        if operation == .sum || operation == .average, type == .float64 {
            count += other.count
            return FloatSum.merge(other.bytes, into: &bytes)
        }
        other.withValue(of: type) { add($0, by: operation) }
        count += other.count - 1
        carry += other.carry
    }

    /// The exact sum of a column of this type, divided by the count.
    fileprivate func average(of type: ColumnType) -> Cell {
        guard count > 0 else { return .null }
        guard let scale = type.scale else {
            return .float(FloatSum.value(of: bytes) / Double(count))
        }
        let unit = (0..<scale).reduce(Int128(1)) { unit, _ in unit * 10 }
        return .float((Double(carry) * 0x1p128 + Double(number)) / (Double(count) * Double(unit)))
    }

    fileprivate func withValue(of type: ColumnType, _ body: (Cell) -> Void) {
        guard count > 0 else { return body(.null) }
        if type == .float64 {
            return body(.float(bytes.isEmpty ? Double(rank: number) : FloatSum.value(of: bytes)))
        }
        guard type.hasBytes else { return body(.number(number)) }
        bytes.withUnsafeBytes { body(.bytes($0)) }
    }
}

package struct Group: Hashable, Sendable {
    /// The values of the grouping columns (`GroupKey`).
    package var key: Bytes
    package var accumulators: [Accumulator]

    package init(key: Bytes, accumulators: [Accumulator]) {
        self.key = key
        self.accumulators = accumulators
    }

    /// The memory of a group, which is also more than its size in a message.
    package var byteCount: Int {
        accumulators.reduce(key.count + Self.bytesPerPart) {
            $0 + $1.bytes.count + Self.bytesPerPart
        }
    }

    private static let bytesPerPart = 64
}

package struct Groups: Sendable {
    private let aggregates: [Query.Aggregate]
    private let query: Query
    private let limit: Int
    private let countMax: Int
    package private(set) var all: [Group] = []
    private var places: [GroupKey: Int] = [:]
    private var byteCount = 0
    /// Whether a step has to end. A gateway merges its groups in one turn of its event loop.
    private(set) var fillsStep = false
    /// The key of the current row. Its memory is reused.
    private var key = GroupKey()

    /// The groups of one step.
    package init(_ query: Query) { self.init(query, limit: query.isSorted ? .max : nil) }

    /// - Parameter limit: the number of rows of a sorted result. All groups are kept until then.
    package init(_ query: Query, limit: Int?) {
        self.limit = limit ?? .max
        countMax = limit == nil ? Limits.groupsPerQuery : Limits.rankedGroupsAtOnce
        self.query = query
        aggregates = query.aggregates
    }

    // Hot path: every row that passes the conditions.
    mutating func add(_ row: borrowing RowReader) throws(QueryFailure) {
        var place = 0
        if !query.groupColumns.isEmpty || all.isEmpty {
            key.bytes.removeAll(keepingCapacity: true)
            for column in query.groupColumns { key.append(try row.cell(column)) }
            guard query.scope.share.contains(group: key.bytes) else { return }
            place = try placeOfKey()
        }
        for index in aggregates.indices {
            let aggregate = aggregates[index]
            var cell = Cell.number(0)
            if let column = aggregate.column { cell = try row.cell(column) }
            try update(index, of: place) { $0.add(cell, by: aggregate.operation) }
        }
    }

    /// The minimum or maximum so far of a query with a `Query.extreme`, as a sorting column.
    var cutoff: Bytes? {
        guard let extreme = query.extreme, let state = all.first?.accumulators[0], state.count > 0
        else { return nil }
        var order = GroupKey()
        state.withValue(of: query.columns[extreme.column].type) {
            order.append($0, isDescending: extreme.isDescending)
        }
        return order.bytes
    }

    package mutating func merge(_ step: QueryResult) throws(QueryFailure) {
        let types = aggregates.map(inputType)
        places.reserveCapacity(step.groups.count)
        for group in step.groups {
            key.bytes = group.key
            let known = places[key]
            // A new group is taken over without a copy, unless an accumulator has bytes: those may
            // be a `FloatSum`, which only a merge checks.
            if known == nil, group.accumulators.count == aggregates.count,
                group.accumulators.allSatisfy({ $0.bytes.isEmpty })
            {
                _ = try insert(group)
                continue
            }
            let place = if let known { known } else { try placeOfKey() }
            for (index, other) in zip(aggregates.indices, group.accumulators) {
                let operation = aggregates[index].operation
                try update(index, of: place) { $0.merge(other, by: operation, of: types[index]) }
            }
        }
    }

    private func inputType(of aggregate: Query.Aggregate) -> ColumnType {
        guard aggregate.operation != .count, let column = aggregate.column else { return .int64 }
        return query.columns[column].type
    }

    /// Adds the group of the current key if it is new.
    private mutating func placeOfKey() throws(QueryFailure) -> Int {
        if let place = places[key] { return place }
        // A copy of the exact size, because the current key may have grown for a longer one.
        let bytes = key.bytes.withUnsafeBytes { Bytes($0) }
        let group = Group(
            key: bytes, accumulators: Array(repeating: Accumulator(), count: aggregates.count))
        return try insert(group)
    }

    private mutating func insert(_ group: Group) throws(QueryFailure) -> Int {
        byteCount += group.byteCount
        guard all.count < countMax, byteCount <= Limits.groupBytesPerQuery else {
            throw .tooManyGroups
        }
        places[GroupKey(bytes: group.key)] = all.count
        all.append(group)
        fillsStep = all.count > Limits.groupsPerQuery
        return all.count - 1
    }

    @inline(__always)
    private mutating func update(
        _ index: Int, of place: Int, _ change: (inout Accumulator) -> Void
    ) throws(QueryFailure) {
        func growth(of accumulator: inout Accumulator) -> Int {
            let before = accumulator.bytes.count
            change(&accumulator)
            return accumulator.bytes.count - before
        }
        byteCount += growth(of: &all[place].accumulators[index])
        guard byteCount <= Limits.groupBytesPerQuery else { throw .tooManyGroups }
    }

    /// Makes room for another share, after all steps of the present one are merged.
    package mutating func keepOnlyBest() throws(QueryFailure) {
        all = try best().map(\.group)
        places = [:]
        byteCount = all.reduce(0) { $0 + $1.byteCount }
    }

    package func rows(as format: RowFormat) throws(QueryFailure) -> RowPage {
        try page(as: format).rows
    }

    /// A row for each of the best groups, and the order of the last one if there may be more.
    package func page(
        as format: RowFormat
    ) throws(QueryFailure) -> (rows: RowPage, lastOrder: Bytes?) {
        let best = try best()
        var writer = RowWriter(query.outputs, as: format)
        for (_, group) in best {
            forEachCell(of: group, in: query.outputs.indices) { writer.append($0, at: $1) }
            writer.endRow()
        }
        return (writer.page, best.count == limit ? best.last?.order.bytes : nil)
    }

    /// Without `order_by`, and among its ties, groups are in the order of their values, with NULL
    /// last. Without grouping columns there is always one group.
    private func best() throws(QueryFailure) -> [(order: Key, group: Group)] {
        let blank = Group(key: [], accumulators: aggregates.map { _ in Accumulator() })
        var best: [(order: Key, group: Group)] = []
        var wanted = KeyRange(start: query.scope.after.map { Key($0).successor } ?? .least)
        var order = GroupKey()
        for group in all.isEmpty && query.groupColumns.isEmpty ? [blank] : all {
            try checkSums(of: group)
            order.bytes.removeAll(keepingCapacity: true)
            for each in query.order {
                forEachCell(of: group, in: each.column..<each.column + 1) { cell, _ in
                    order.append(cell, isDescending: each.isDescending)
                }
            }
            order.bytes += group.key
            guard wanted.contains(Key(order.bytes)) else { continue }
            // A copy of the exact size, as in `placeOfKey`.
            best.append((Key(order.bytes.withUnsafeBytes { Bytes($0) }), group))
            guard best.count / 2 > limit else { continue }
            best = Array(best.sorted { $0.order < $1.order }.prefix(limit))
            wanted.end = best.last?.order
        }
        return Array(best.sorted { $0.order < $1.order }.prefix(limit))
    }

    private func checkSums(of group: Group) throws(QueryFailure) {
        for index in aggregates.indices
        where aggregates[index].operation == .sum && !group.accumulators[index].isValidSum {
            throw .overflow(output: query.groupColumns.count + index)
        }
    }

    private func forEachCell(
        of group: Group, in outputs: Range<Int>, _ visit: (Cell, _ output: Int) -> Void
    ) {
        let first = query.groupColumns.count
        var key = group.key[...]
        for index in 0..<first where outputs.lowerBound < first {
            GroupKey.take(query.outputs[index].type, from: &key) {
                if outputs.contains(index) { visit($0, index) }
            }
        }
        for index in outputs where index >= first {
            let (aggregate, state) = (aggregates[index - first], group.accumulators[index - first])
            switch aggregate.operation {
            case .count: visit(.number(Int128(state.count)), index)
            case .average: visit(state.average(of: inputType(of: aggregate)), index)
            case .sum, .min, .max:
                state.withValue(of: query.outputs[index].type) { visit($0, index) }
            }
        }
    }
}

extension Accumulator {
    fileprivate var isValidSum: Bool {
        carry == 0 && ExactNumber.fits(number, precision: ExactNumber.precisionMax)
    }
}

extension ColumnType {
    /// Whether the cells of an ordered type are bytes, and not numbers.
    var hasBytes: Bool { self == .text || self == .lowerText || self == .bytes }
}
