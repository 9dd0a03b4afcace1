/// The groups of a query with their aggregates. The groups of all steps are merged, in any order
/// and with the same result.
package import Base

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

package struct Groups: Sendable {
    private let aggregates: [Query.Aggregate]
    private let query: Query
    package private(set) var all: [Group] = []
    private var places: [GroupKey: Int] = [:]
    private var byteCount = 0
    /// The key of the current row. Its memory is reused.
    private var key = GroupKey()

    package init(_ query: Query) {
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

    /// Adds the groups of a step.
    package mutating func merge(_ groups: [Group]) throws(QueryFailure) {
        let types = query.outputs.suffix(aggregates.count).map(\.type)
        for group in groups {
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

    /// Writes a row for each group, in the order of their values and with NULL last. Without
    /// grouping columns there is always one row.
    package func rows(as format: RowFormat) throws(QueryFailure) -> RowPage {
        var groups = all.sorted { Key($0.key) < Key($1.key) }
        if groups.isEmpty, query.groupColumns.isEmpty {
            groups = [Group(key: [], accumulators: aggregates.map { _ in Accumulator() })]
        }
        var writer = RowWriter(query.outputs, as: format)
        let first = query.groupColumns.count
        for group in groups {
            var key = group.key[...]
            for index in 0..<first {
                GroupKey.take(query.outputs[index].type, from: &key) {
                    writer.append($0, at: index)
                }
            }
            for (index, (aggregate, state)) in zip(first..., zip(aggregates, group.accumulators)) {
                guard aggregate.operation != .sum || state.isValidSum else {
                    throw .overflow(output: index)
                }
                if aggregate.operation == .count {
                    writer.append(.number(Int128(state.count)), at: index)
                } else {
                    state.withValue(of: query.outputs[index].type) { writer.append($0, at: index) }
                }
            }
            writer.endRow()
        }
        return writer.page
    }
}

extension Accumulator {
    fileprivate var isValidSum: Bool {
        carry == 0 && ExactNumber.fits(number, precision: ColumnType.precisionMax)
    }
}

extension ColumnType {
    /// Whether the cells of an ordered type are bytes, and not numbers.
    fileprivate var hasBytes: Bool { self == .text || self == .bytes }
}

/// The values of a group as bytes that sort like them. Stores exchange this form, so it is frozen.
///
///     NULL      02
///     number    01, then 16 bytes big-endian with the sign inverted
///     float     its rank as a number
///     bytes     01, then the bytes with FF after each 00, then 00 00
private struct GroupKey: Hashable, Sendable {
    var bytes = Bytes()

    private static let value: UInt8 = 1
    private static let null: UInt8 = 2
    private static let numberCount = 16

    // An array would hash each byte separately.
    func hash(into hasher: inout Hasher) { bytes.withUnsafeBytes { hasher.combine(bytes: $0) } }

    mutating func append(_ cell: Cell) {
        switch cell {
        case .null: bytes.append(Self.null)
        case .float(let value): append(.number(value.rank))
        case .number(let number):
            bytes.append(Self.value)
            withUnsafeBytes(of: (number ^ .min).bigEndian) { bytes.append(contentsOf: $0) }
        case .bytes(let text):
            bytes.append(Self.value)
            if text.contains(0) {
                for byte in text { bytes += byte == 0 ? [0, 0xFF] : [byte] }
            } else {
                bytes.append(contentsOf: text)
            }
            bytes.append(0)
            bytes.append(0)
        }
    }

    /// Removes the first value of a key.
    static func take(_ type: ColumnType, from key: inout ArraySlice<UInt8>, _ body: (Cell) -> Void)
    {
        guard key.popFirst() == value else { return body(.null) }
        guard type.hasBytes else {
            let number: Int128 = key.prefix(numberCount).reduce(0) { $0 << 8 | Int128($1) }
            key = key.dropFirst(numberCount)
            let signed = number ^ .min
            return body(type == .float64 ? .float(Double(rank: signed)) : .number(signed))
        }
        var text = Bytes()
        while let byte = key.popFirst(), byte != 0 || key.popFirst() == 0xFF { text.append(byte) }
        text.withUnsafeBytes { body(.bytes($0)) }
    }
}
