/// A checked query, and the scope of one of its steps.
///
/// All that follows from the text is computed once. A query is a single reference, because it is
/// copied at every step of its way.
package import Base
internal import JSONBytes
package import QuerySyntax

package struct Query: Hashable, Sendable {
    struct Column: Hashable, Sendable {
        enum Source: Hashable, Sendable {
            case member, key, version, value
        }

        let name: Bytes
        let type: ColumnType
        let source: Source
        var path: Bytes?
    }

    struct Aggregate: Hashable, Sendable {
        enum Operation: String, CaseIterable, Hashable, Sendable {
            case count, sum, min, max
            case average = "avg"
        }

        let operation: Operation
        /// nil counts the rows.
        let column: Int?
    }

    struct Order: Hashable, Sendable {
        /// A place in `columns`, or in `outputs` if the query has groups.
        let column: Int
        let isDescending: Bool
    }

    /// A column of the result.
    package struct Output: Hashable, Sendable {
        package let name: Bytes
        package let type: ColumnType
        /// Whether JSON has the number as a string, because JavaScript would round a version.
        let isQuoted: Bool
        /// What precedes its value in JSON, such as `"name":`.
        let label: Bytes

        init(name: Bytes, type: ColumnType, isQuoted: Bool) {
            var label = Bytes(capacity: name.count + 3)
            name.withUnsafeBytes { JSONStrings.append($0, to: &label) }
            label.append(UInt8(ascii: ":"))
            (self.name, self.type, self.isQuoted, self.label) = (name, type, isQuoted, label)
        }
    }

    private final class Compiled: Sendable {
        let checked: CheckedQuery
        let layout: RowReader.Layout
        let byteCount: Int
        let restrictsKeys: Bool

        init(_ checked: CheckedQuery) {
            layout = RowReader.Layout(checked)
            (byteCount, restrictsKeys) = (checked.byteCount, checked.restrictsKeys)
            self.checked = checked
        }
    }

    private final class Scoped: Sendable {
        let compiled: Compiled
        let scope: QueryScope

        init(_ compiled: Compiled, _ scope: QueryScope) {
            (self.compiled, self.scope) = (compiled, scope)
        }
    }

    static let keyName = Bytes("_key".utf8)
    static let versionName = Bytes("_version".utf8)

    private var scoped: Scoped
    private var compiled: Compiled { scoped.compiled }

    package var scope: QueryScope {
        _read { yield scoped.scope }
        set { scoped = Scoped(compiled, newValue) }
    }

    /// Whether this step continues a short read (`QueryScope.paused`).
    package var isResumed: Bool { if case .none = scoped.scope.paused { false } else { true } }

    package init(_ text: QueryText) throws(QueryMistake) {
        scoped = Scoped(Compiled(try CheckedQuery(text)), QueryScope())
    }

    /// All other properties follow from the text.
    package static func == (left: Query, right: Query) -> Bool {
        left.text == right.text && left.scope == right.scope
    }
    package func hash(into hasher: inout Hasher) { hasher.combine(text) }

    package var text: QueryText { compiled.checked.text }
    package var outputs: [Output] { compiled.checked.outputs }
    var columns: [Column] { compiled.checked.columns }
    var selection: [Int] { compiled.checked.selection }
    var conditions: [Condition] { compiled.checked.conditions }
    var alternatives: [Condition] { compiled.checked.alternatives }
    var order: [Order] { compiled.checked.order }
    var groupColumns: [Int] { compiled.checked.groupColumns }
    var aggregates: [Aggregate] { compiled.checked.aggregates }
    var layout: RowReader.Layout { compiled.layout }
    package var byteCount: Int { compiled.byteCount + (scope.after?.count ?? 0) }
    var restrictsKeys: Bool { compiled.restrictsKeys }

    /// The name in `index`, which may be `QueryText.noIndex`.
    package var namedIndex: String? { compiled.checked.text.index }
    package var isSorted: Bool { !compiled.checked.order.isEmpty }
    /// Whether the result has a row for each group, and not for each key.
    package var isGrouped: Bool { compiled.checked.isGrouped }
    package var usedMembers: [Int] { compiled.layout.usedMembers }

    /// A query that looks for some used members in every row. It reads them as `bool`, so that no
    /// member makes a page large.
    package func probe(forMembers members: [Int]) -> Query {
        var probe = QueryText()
        (probe.columns, probe.isInvalidNull) = (text.columns, true)
        let places = usedMembers.filter(Set(members).contains)
        for place in places { probe.columns[place].type = "bool" }
        probe.selection = places.map { columns[$0].name }
        do throws(QueryMistake) {
            return try Query(probe)
        } catch {
            fatalError("the members of a checked query can be selected: \(error.detail)")
        }
    }
}

extension Query.Column {
    func requireOrder(_ part: QueryMistake.Part, _ index: Int) throws(QueryMistake) {
        guard !type.isOrdered else { return }
        throw QueryMistake(
            part, index,
            "\(name.cited) is \(type.name), which has no order. Declare it as int64, decimal(p,s), "
                + "float64 or text, or select it and compare it in the client.")
    }

    /// The type of an aggregate of this column.
    func type(
        of operation: Query.Aggregate.Operation, _ index: Int
    ) throws(QueryMistake) -> ColumnType {
        switch operation {
        case .count: return .int64
        case .min, .max:
            try requireOrder(.aggregates, index)
            return type
        case .sum where type == .float64, .average where type == .float64: return type
        case .sum, .average:
            guard let scale = type.scale else {
                throw QueryMistake(
                    .aggregates, index,
                    "\(name.cited) is \(type.name), which has no sum. Declare it as int64, as "
                        + "float64, or with a precision and a scale, such as decimal(38,6).")
            }
            if operation == .average { return .float64 }
            return .decimal(precision: ExactNumber.precisionMax, scale: scale)
        }
    }
}
