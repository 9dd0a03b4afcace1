/// Passes the clauses of indexes to and from C, and lets PostgreSQL evaluate their predicates.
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
        usedColumns = list(given.used_columns)
    }
}

func exported(_ clauses: IndexClauses) throws(SQLError) -> MartletClauses {
    var result = MartletClauses()
    guard clauses.predicate != nil || clauses.isDeclared else { return result }
    if let text = clauses.predicate { result.predicate = try exported(text) }
    if let text = clauses.method { result.method = try exported(text) }
    result.expressions = try exported(clauses.expressions)
    result.operator_classes = try exported(clauses.operatorClasses)
    result.used_columns = try exported(clauses.usedColumns)
    return result
}

/// The cells stay in Swift's memory, because the build of an index never resets PostgreSQL's.
@Sendable
func satisfiesPredicate(_ table: Table, _ index: Table.Path, _ row: [SQLCell]) throws(SQLError)
    -> Bool
{
    var copies: [UnsafeMutableBufferPointer<CChar>] = []
    defer { for copy in copies { copy.deallocate() } }
    func text(_ bytes: Bytes) -> [CChar] { bytes.map(CChar.init(truncatingIfNeeded:)) + [0] }
    var cells = [MartletCell](repeating: MartletCell(), count: row.count)
    for position in index.inputs {
        switch row[position] {
        case .null: break
        case .integer(let value):
            cells[position] = MartletCell(kind: CELL_INTEGER, integer: value, bytes: nil, length: 0)
        case .bytes(let bytes):
            let copy = UnsafeMutableBufferPointer<CChar>.allocate(capacity: bytes.count + 1)
            _ = copy.initialize(fromContentsOf: text(bytes))
            copies.append(copy)
            cells[position] = MartletCell(
                kind: CELL_BYTES, integer: 0, bytes: copy.baseAddress, length: bytes.count)
        }
    }
    var isTrue = false
    guard
        martlet_host_test_row(
            text(table.schema), text(table.description.name), text(index.clauses.predicate ?? []),
            cells, Int32(cells.count), &isTrue)
    else { throw SQLError(.queryCanceled, "the predicate of an index has failed") }
    return isTrue
}
