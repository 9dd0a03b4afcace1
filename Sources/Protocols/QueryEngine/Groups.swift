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
        case (_, .count), (.bytes, .sum): break
        case (.float(let other), .sum): FloatSum.add(other, to: &bytes)
        case (.float(let other), .min): if count == 0 || other.rank < number { number = other.rank }
        case (.float(let other), .max): if count == 0 || other.rank > number { number = other.rank }
        case (.number(let other), .sum):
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
        if operation == .sum, type == .float64 {
            count += other.count
            return FloatSum.merge(other.bytes, into: &bytes)
        }
        other.withValue(of: type) { add($0, by: operation) }
        count += other.count - 1
        carry += other.carry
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

package struct Groups: StepMerger {
    private let aggregates: [Query.Aggregate]
    private let query: Query
    private let limit: Int
    package private(set) var all: [Group] = []
    private var places: [GroupKey: Int] = [:]
    private var byteCount = 0
    /// The key of the current row. Its memory is reused.
    private var key = GroupKey()

    /// - Parameter limit: the number of rows of a sorted result. All groups are kept until then.
    package init(_ query: Query, limit: Int? = nil) {
        self.limit = limit ?? .max
        self.query = query
        aggregates = query.aggregates
    }

    // Hot path: every row that passes the conditions.
    mutating func add(_ row: borrowing RowReader) throws(QueryFailure) {
        var place = 0
        if !query.groupColumns.isEmpty || all.isEmpty {
            key.bytes.removeAll(keepingCapacity: true)
            for column in query.groupColumns { key.append(try row.cell(column)) }
            place = try placeOfKey()
        }
        for index in aggregates.indices {
            let aggregate = aggregates[index]
            var cell = Cell.number(0)
            if let column = aggregate.column { cell = try row.cell(column) }
            try update(index, of: place) { $0.add(cell, by: aggregate.operation) }
        }
    }

    package mutating func merge(_ step: QueryResult) throws(QueryFailure) {
        let types = query.outputs.suffix(aggregates.count).map(\.type)
        for group in step.groups {
            key.bytes = group.key
            let place = try placeOfKey()
            for (index, other) in zip(aggregates.indices, group.accumulators) {
                let operation = aggregates[index].operation
                try update(index, of: place) { $0.merge(other, by: operation, of: types[index]) }
            }
        }
    }

    /// Adds the group of the current key if it is new.
    private mutating func placeOfKey() throws(QueryFailure) -> Int {
        if let place = places[key] { return place }
        // A copy of the exact size, because the current key may have grown for a longer one.
        let bytes = key.bytes.withUnsafeBytes { Bytes($0) }
        let group = Group(
            key: bytes, accumulators: Array(repeating: Accumulator(), count: aggregates.count))
        byteCount += group.byteCount
        guard all.count < Limits.groupsPerQuery, byteCount <= Limits.groupBytesPerQuery else {
            throw .tooManyGroups
        }
        places[GroupKey(bytes: bytes)] = all.count
        all.append(group)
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

    /// Writes a row for each group. Without `order_by`, and among its ties, they are in the order
    /// of their values, with NULL last. Without grouping columns there is always one row.
    package func rows(as format: RowFormat) throws(QueryFailure) -> RowPage {
        var groups = all.sorted { Key($0.key) < Key($1.key) }
        if groups.isEmpty, query.groupColumns.isEmpty {
            groups = [Group(key: [], accumulators: aggregates.map { _ in Accumulator() })]
        }
        if query.isSorted { groups = try best(of: groups) }
        var writer = RowWriter(query.outputs, as: format)
        for group in groups {
            try forEachCell(of: group) { writer.append($0, at: $1) }
            writer.endRow()
        }
        return writer.page
    }

    private func best(of groups: [Group]) throws(QueryFailure) -> [Group] {
        var ranked: [(order: Key, group: Group)] = []
        for group in groups {
            var parts = [GroupKey](repeating: GroupKey(), count: query.order.count)
            try forEachCell(of: group) { cell, output in
                guard let index = query.order.firstIndex(where: { $0.column == output }) else {
                    return
                }
                parts[index].append(cell, isDescending: query.order[index].isDescending)
            }
            ranked.append((Key(parts.flatMap(\.bytes)), group))
        }
        return ranked.sorted { $0.order < $1.order }.prefix(limit).map(\.group)
    }

    private func forEachCell(
        of group: Group, _ visit: (Cell, _ output: Int) -> Void
    ) throws(QueryFailure) {
        let first = query.groupColumns.count
        var key = group.key[...]
        for index in 0..<first {
            GroupKey.take(query.outputs[index].type, from: &key) { visit($0, index) }
        }
        for (index, (aggregate, state)) in zip(first..., zip(aggregates, group.accumulators)) {
            guard aggregate.operation != .sum || state.isValidSum else {
                throw .overflow(output: index)
            }
            if aggregate.operation == .count {
                visit(.number(Int128(state.count)), index)
            } else {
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
