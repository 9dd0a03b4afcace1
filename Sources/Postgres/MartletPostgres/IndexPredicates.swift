/// Passes the clauses of indexes to and from C, and lets PostgreSQL evaluate them.
internal import Base
internal import CPostgres
internal import SQLSession

extension IndexClauses {
    init(_ given: MartletClauses) {
        func list(_ texts: MartletTexts) -> [Bytes] {
            UnsafeBufferPointer(start: texts.texts, count: Int(texts.count))
                .compactMap { $0.map(Bytes.init(c:)) }
        }
        self.init()
        predicate = given.predicate.map(Bytes.init(c:))
        method = given.method.map(Bytes.init(c:))
        expressions = list(given.expressions)
        operatorClasses = list(given.operator_classes)
        encodings = list(given.encodings).compactMap {
            Encoding(rawValue: String(decoding: $0, as: UTF8.self))
        }
        locale = given.locale.map(Bytes.init(c:))
        usedColumns = list(given.used_columns)
        hasEqualNulls = given.has_equal_nulls
    }
}

func exported(_ clauses: IndexClauses) throws(SQLError) -> MartletClauses {
    var result = MartletClauses()
    guard !clauses.isEmpty else { return result }
    if let text = clauses.predicate { result.predicate = try exported(text) }
    if let text = clauses.method { result.method = try exported(text) }
    result.expressions = try exported(clauses.expressions)
    result.operator_classes = try exported(clauses.operatorClasses)
    result.encodings = try exported(clauses.encodings.map { Bytes($0.rawValue.utf8) })
    if let text = clauses.locale { result.locale = try exported(text) }
    result.used_columns = try exported(clauses.usedColumns)
    result.has_equal_nulls = clauses.hasEqualNulls
    return result
}

/// The cells stay in Swift's memory, because the build of an index never resets PostgreSQL's.
@Sendable
func evaluate(_ formula: IndexFormula, on row: [SQLCell]) throws(SQLError) -> SQLCell {
    var copies: [UnsafeMutablePointer<CChar>] = []
    defer { for copy in copies { copy.deallocate() } }
    func text(_ bytes: Bytes) -> UnsafePointer<CChar> {
        let copy = UnsafeMutablePointer<CChar>.allocate(capacity: bytes.count + 1)
        UnsafeMutableRawBufferPointer(start: copy, count: bytes.count).copyBytes(from: bytes)
        copy[bytes.count] = 0
        copies.append(copy)
        return UnsafePointer(copy)
    }
    var cells = [MartletCell](repeating: MartletCell(), count: row.count)
    for position in formula.index.inputs {
        switch row[position] {
        case .null: break
        case .integer(let value):
            cells[position] = MartletCell(kind: CELL_INTEGER, integer: value, bytes: nil, length: 0)
        case .bytes(let bytes):
            cells[position] = MartletCell(
                kind: CELL_BYTES, integer: 0, bytes: text(bytes), length: bytes.count)
        }
    }
    var source = MartletFormula(
        schema: text(formula.table.schema), table: text(formula.table.description.name),
        index: text(formula.index.name), text: text(formula.text),
        is_predicate: formula.isPredicate)
    var result = MartletCell()
    guard martlet_host_evaluate(&source, cells, Int32(cells.count), &result) else {
        throw SQLError(.queryCanceled, "the predicate or an expression of an index has failed")
    }
    return SQLCell(result)
}
