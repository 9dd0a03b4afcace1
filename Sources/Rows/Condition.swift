/// One condition of a query, with its constants converted to the type of its column.
internal import Base

struct Condition: Hashable, Sendable {
    enum Operation: String, CaseIterable, Hashable, Sendable {
        case equal = "eq"
        case notEqual = "ne"
        case less = "lt"
        case atMost = "le"
        case greater = "gt"
        case atLeast = "ge"
        case among = "in"
        case prefix, contains
        case isNull = "is_null"
        case notNull = "not_null"
    }

    /// How `contains` looks for its constant.
    private indirect enum Search: Hashable, Sendable {
        case text(TextSearch)
        /// A string of an array, and also a number if the constant is one.
        case element(Bytes, JSONNumber?)
    }

    let column: Int
    private let operation: Operation
    /// The constants in ascending order, for a column whose cells are numbers or bytes.
    private var numbers: [ExactNumber] = []
    private var texts: [Bytes] = []
    private var search: Search?

    /// - Parameters:
    ///   - index: the place of the condition in its part of the query.
    ///   - place: the place of the column in its query.
    init(
        _ text: QueryText.Condition, _ part: QueryMistake.Part, _ index: Int,
        on column: Query.Column, at place: Int
    ) throws(QueryMistake) {
        func mistake(_ detail: String) -> QueryMistake { QueryMistake(part, index, detail) }
        guard let operation = Operation(rawValue: text.operation) else {
            let names = Operation.allCases.map(\.rawValue).joined(separator: ", ")
            throw mistake(
                "\(Bytes(text.operation.utf8).shown) is no comparison. Use one of \(names).")
        }
        self.column = place
        self.operation = operation
        if operation == .isNull || operation == .notNull {
            guard text.constants.isEmpty else {
                throw mistake("\(operation.rawValue) takes no constant. Leave it out.")
            }
            return
        }
        guard operation == .among || text.constants.count == 1 else {
            throw mistake("\(operation.rawValue) needs one constant. For NULL use is_null.")
        }
        let described = "\(column.name.shown) is \(column.type.name)"
        if operation == .contains {
            search = Self.search(for: text.constants[0], in: column.type)
            guard search == nil else { return }
            throw mistake(
                "contains needs text or json, and \(described). Declare an array as json.")
        }
        try column.requireOrder(part, index)
        guard operation != .prefix || column.type == .text || column.type == .bytes else {
            throw mistake("prefix needs text or bytes, and \(described). Use ge and lt.")
        }
        for constant in text.constants {
            guard constant.withUnsafeBytes({ add($0, as: column.type) }) else {
                throw mistake("\(described), and \(constant.shown) is not. Correct the constant.")
            }
        }
        if operation == .among { numbers.removeAll { !$0.isExact } }
        numbers.sort { $0.floor < $1.floor }
        texts.sort { Key($0) < Key($1) }
    }

    /// Returns false if the constant has another type. A number need not fit its column: `amount <
    /// 0.005` has a meaning for whole cents too.
    private mutating func add(_ constant: UnsafeRawBufferPointer, as type: ColumnType) -> Bool {
        var number: ExactNumber?
        var text: Bytes?
        switch type {
        case .int64, .decimal:
            guard JSONScanner(constant)?.number(at: 0) == constant.count else { return false }
            number = ExactNumber(constant, scale: type.scale ?? 0)
        case .bool where constant.elementsEqual("true".utf8): number = ExactNumber(whole: 1)
        case .bool where constant.elementsEqual("false".utf8): number = ExactNumber(whole: 0)
        case .date: number = TimeCell.days(of: constant).map { ExactNumber(whole: $0) }
        case .timestamp:
            number = TimeCell.microseconds(of: constant).map { ExactNumber(whole: $0) }
        case .localTimestamp:
            number = TimeCell.microseconds(ofLocalOrUTC: constant).map { ExactNumber(whole: $0) }
        case .float64:
            let isNumber = JSONScanner(constant)?.number(at: 0) == constant.count
            let value = isNumber ? Double(number: constant) : Double(notFinite: constant)
            number = value.map { ExactNumber(whole: Int($0.rank)) }
        case .text: text = TextScan.isUTF8(constant) ? Bytes(constant) : nil
        case .bytes: text = Base64.decode(canonical: constant)
        case .bool, .digits, .json: break
        }
        if let number { numbers.append(number) }
        if let text { texts.append(text) }
        return number != nil || text != nil
    }

    private static func search(for constant: Bytes, in type: ColumnType) -> Search? {
        guard type == .json else { return type == .text ? .text(TextSearch(for: constant)) : nil }
        let number = constant.withUnsafeBytes {
            JSONScanner($0)?.number(at: 0) == $0.count ? JSONNumber($0) : nil
        }
        return .element(constant, number)
    }

    var isSearch: Bool { search != nil }
    var isComparison: Bool { operation != .isNull && operation != .notNull }

    /// A comparison with NULL is not true.
    // Hot path: once per row and condition.
    func holds(for cell: Cell) -> Bool {
        if case .null = cell { return operation == .isNull }
        switch operation {
        case .isNull: return false
        case .notNull: return true
        case .equal: return order(of: cell, to: 0) == 0
        case .notEqual: return order(of: cell, to: 0) != 0
        case .less: return order(of: cell, to: 0) < 0
        case .atMost: return order(of: cell, to: 0) <= 0
        case .greater: return order(of: cell, to: 0) > 0
        case .atLeast: return order(of: cell, to: 0) >= 0
        case .prefix:
            guard case .bytes(let bytes) = cell else { return false }
            let head = UnsafeRawBufferPointer(rebasing: bytes.prefix(texts[0].count))
            return order(of: .bytes(head), to: 0) == 0
        case .contains: return isFound(in: cell)
        case .among:
            var (low, high) = (0, numbers.count + texts.count)
            while low < high {
                let middle = (low + high) / 2
                let order = order(of: cell, to: middle)
                if order == 0 { return true }
                if order < 0 { high = middle } else { low = middle + 1 }
            }
            return false
        }
    }

    @inline(never)
    private func isFound(in cell: Cell) -> Bool {
        guard case .bytes(let bytes) = cell, let search else { return false }
        switch search {
        case .text(let search): return search.isFound(in: bytes)
        case .element(let constant, let number):
            var isFound = false
            _ = JSONScanner(bytes)?.forEachElement { element in
                guard !isFound else { return }
                let order: Int? = constant.withUnsafeBytes { constant in
                    switch JSONKind(bytes[element.start]) {
                    case .string:
                        JSONStrings.withContent(of: element, in: bytes) {
                            compareBytes($0, constant)
                        }
                    case .number: number?.order(constant, to: bytes.part(element.range))
                    default: nil
                    }
                }
                isFound = order == 0
            }
            return isFound
        }
    }

    /// Negative, zero or positive, as the cell is below, at or above a constant.
    private func order(of cell: Cell, to index: Int) -> Int {
        switch cell {
        case .number(let number):
            let constant = numbers[index]
            return number > constant.floor
                ? 1 : number == constant.floor && constant.isExact ? 0 : -1
        case .bytes(let bytes): return texts[index].withUnsafeBytes { compareBytes(bytes, $0) }
        case .float(let value): return Int((value.rank - numbers[index].floor).signum())
        case .null:
            invariant(false, "NULL is not compared")
            return 0
        }
    }
}

extension Base64 {
    /// Accepts only the standard alphabet with padding, so that each value has one spelling.
    static func decode(canonical text: UnsafeRawBufferPointer) -> Bytes? {
        guard text.count.isMultiple(of: 4),
            !text.contains(where: { $0 == UInt8(ascii: "-") || $0 == UInt8(ascii: "_") })
        else { return nil }
        // The caller reports the whole value, so the place of the error is not needed.
        return try? decode(text)
    }
}
