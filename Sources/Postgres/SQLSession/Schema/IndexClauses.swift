/// The parts of an index that are SQL. PostgreSQL writes and reads these texts; here they are only
/// stored, with the names of the columns that they use.
package import Base

package struct IndexClauses: Equatable, Sendable {
    /// The condition of a partial index.
    package var predicate: Bytes?
    /// The access method of an index that is only declared. It has no entries.
    package var method: Bytes?
    /// Each element of a declared index, and its operator class or no bytes.
    package var expressions: [Bytes] = []
    package var operatorClasses: [Bytes] = []
    /// The columns in the predicate and the expressions.
    package var usedColumns: [Bytes] = []

    package init() {}

    init?(index: JSONMembers) {
        guard let expressions = index["expressions"].map(\.strings) ?? [],
            let classes = index["operator_classes"].map(\.strings) ?? [],
            let columns = index["used_columns"].map(\.strings) ?? []
        else { return nil }
        (predicate, method) = (index["where"]?.string, index["method"]?.string)
        (self.expressions, operatorClasses, usedColumns) = (expressions, classes, columns)
        guard (predicate == nil) == (index["where"] == nil), isDeclared != expressions.isEmpty,
            classes.count == expressions.count
        else { return nil }
    }

    var isPartial: Bool { predicate != nil }
    package var isDeclared: Bool { method != nil }
    var isEmpty: Bool { !isPartial && !isDeclared }

    func add(to index: inout JSONMembers) {
        if let predicate { index.add("where", JSON(string: predicate)) }
        if let method {
            index.add("method", JSON(string: method))
            index.add("expressions", JSON(strings: expressions))
            index.add("operator_classes", JSON(strings: operatorClasses))
        }
        if !isEmpty { index.add("used_columns", JSON(strings: usedColumns)) }
    }
}

/// Returns whether a row belongs into a partial index. The host supplies it.
package typealias PredicateTest = @Sendable (Table, Table.Path, [SQLCell]) throws(SQLError) -> Bool
