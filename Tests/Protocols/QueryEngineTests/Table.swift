// Runs queries in their short forms over values in memory.
import Base
import QueryEngine
import QuerySyntax

func query(
    _ columns: String, select: String? = nil, where conditions: [String] = [],
    by groups: String = "",
    _ aggregates: String = "", order: String = "", isInvalidNull: Bool = false
) throws(QueryMistake) -> Query {
    var text = QueryText()
    try text.add(columns: Bytes(columns.utf8))
    text.selection = select.map { QueryText.names(in: Bytes($0.utf8)) }
    for condition in conditions { try text.add(condition: Bytes(condition.utf8)) }
    text.groupColumns = QueryText.names(in: Bytes(groups.utf8))
    text.add(aggregates: Bytes(aggregates.utf8))
    text.add(order: Bytes(order.utf8))
    text.isInvalidNull = isInvalidNull
    return try Query(text)
}

/// The keys are `k0`, `k1` and so on. Each value is followed in memory by bytes that would complete
/// or spoil it, so that a read beyond its end changes the result.
func step(
    _ query: Query, over values: [Bytes], as format: RowFormat = .lines, limit: Int? = nil,
    outputLimit: Int = .max
) -> QueryResult {
    var evaluation = QueryEvaluation(query, as: format, limit: limit, outputLimit: outputLimit)
    for (index, value) in values.enumerated() {
        let goesOn = Bytes("k\(index)".utf8).withUnsafeBytes { key in
            (value + Bytes("}\"}0\"]}}".utf8)).withUnsafeBytes { memory in
                let value = UnsafeRawBufferPointer(rebasing: memory[..<value.count])
                return evaluation.add(key: key, value: value, version: UInt64(100 + index))
            }
        }
        guard goesOn else { break }
    }
    return evaluation.result
}

/// The rows of the result, after a step for each list of values.
func rows(_ query: Query, _ steps: [String]...) throws(QueryFailure) -> [String] {
    var groups = Groups(query)
    var lines = Bytes()
    for values in steps {
        let result = step(query, over: values.map { Bytes($0.utf8) })
        if let failure = result.failure { throw failure }
        try groups.merge(result)
        lines += result.page.bytes
    }
    if query.isGrouped { lines = try groups.rows(as: .lines).bytes }
    return lines.split(separator: 0x0A).map { String(decoding: $0, as: UTF8.self) }
}
