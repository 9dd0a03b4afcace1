/// One condition of a query, with its constants converted to the type of its column.
///
/// It is a class, because a struct would be copied out of its array for every row.
internal import Base
internal import JSONBytes
internal import QuerySyntax

final class Condition: Sendable {
    typealias Operation = QueryText.Condition.Operation

    let column: Int
    let operation: Operation
    /// The constants in ascending order, for a column whose cells are numbers or bytes.
    let numbers: [ExactNumber]
    let texts: [Bytes]
    let containment: Containment?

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
                "\(Bytes(text.operation.utf8).cited) is no comparison. Use one of \(names).")
        }
        self.column = place
        self.operation = operation
        if operation == .isNull || operation == .notNull {
            guard text.constants.isEmpty else {
                throw mistake("\(operation.rawValue) takes no constant. Leave it out.")
            }
            (numbers, texts, containment) = ([], [], nil)
            return
        }
        guard operation == .among || text.constants.count == 1 else {
            throw mistake("\(operation.rawValue) needs one constant. For NULL use is_null.")
        }
        var described: String { "\(column.name.cited) is \(column.type.name)" }
        if operation == .contains {
            (numbers, texts) = ([], [])
            containment = Containment(of: text.constants[0], in: column.type)
            guard containment == nil else { return }
            throw mistake(
                "contains needs text or json, and \(described). Declare an array as json.")
        }
        try column.requireOrder(part, index)
        guard operation != .prefix || column.type.hasBytes else {
            throw mistake("prefix needs text or bytes, and \(described). Use ge and lt.")
        }
        var (numbers, texts) = ([ExactNumber](), [Bytes]())
        for constant in text.constants {
            switch constant.withUnsafeBytes({ Self.convert($0, to: column.type) }) {
            case (let number?, _): numbers.append(number)
            case (_, let text?): texts.append(text)
            case (nil, nil):
                throw mistake(
                    "\(described), and \(constant.cited) is not. Correct the constant.")
            }
        }
        if operation == .among { numbers.removeAll { !$0.isExact } }
        self.numbers = numbers.count > 1 ? numbers.sorted { $0.floor < $1.floor } : numbers
        self.texts = texts.count > 1 ? texts.sorted { Key($0) < Key($1) } : texts
        containment = nil
    }

    /// Returns neither if the constant has another type. A number need not fit its column:
    /// `amount < 0.005` has a meaning for whole cents too.
    private static func convert(
        _ constant: UnsafeRawBufferPointer, to type: ColumnType
    ) -> (number: ExactNumber?, text: Bytes?) {
        var number: ExactNumber?
        var text: Bytes?
        switch type {
        case .int64, .decimal:
            guard JSONScanner(constant)?.number(at: 0) == constant.count else { break }
            number = ExactNumber(constant, scale: type.scale ?? 0)
        case .bool where constant.elementsEqual("true".utf8): number = ExactNumber(whole: 1)
        case .bool where constant.elementsEqual("false".utf8): number = ExactNumber(whole: 0)
        case .date: number = TimeCell.days(of: constant).map { ExactNumber(whole: $0) }
        case .timestamp:
            number = TimeCell.microseconds(of: constant).map { ExactNumber(whole: $0) }
        case .localTimestamp:
            number = TimeCell.microseconds(ofLocalOrUTC: constant).map { ExactNumber(whole: $0) }
        case .nanoTimestamp:
            number = TimeCell.nanoseconds(of: constant).map { ExactNumber(units: $0) }
        case .float64:
            let isNumber = JSONScanner(constant)?.number(at: 0) == constant.count
            let value = isNumber ? Double(number: constant) : Double(notFinite: constant)
            number = value.map { ExactNumber(whole: Int($0.rank)) }
        case .text: text = TextScan.isUTF8(constant) ? Bytes(constant) : nil
        case .lowerText: text = TextScan.isUTF8(constant) ? constant.loweredText : nil
        case .bytes: text = Base64.decode(canonical: constant)
        case .bool, .digits, .json: break
        }
        return (number, text)
    }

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
        case .contains: return containment?.holds(for: cell) == true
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
