/// Evaluates a query over the keys and values of one step.
///
/// Unsorted rows, and rows that are sorted by `_key`, must arrive in the order of the keys.
package import Base
internal import QuerySyntax

package struct QueryEvaluation {
    private let conditions: [Condition]
    private let alternatives: [Condition]
    private let selection: [Int]
    /// Whether the rows go to `best`.
    private var sorts: Bool
    /// Whether the rows are sorted by `_key` and arrive best first, and whether that is backwards.
    private let isBestFirst: Bool
    package let isReverse: Bool
    package let rowLimit: Int
    private let outputLimit: Int
    private var row: RowReader
    private var writer: RowWriter
    private var groups: Groups?
    private var best: BestRows?
    private var inputBytes = 0
    private var scannedCount = 0
    /// These become the properties of its `result`.
    private var next: Key?
    private var failure: QueryFailure?
    private var lastOrder: Bytes?
    /// The rows that have met the conditions.
    package private(set) var matchedCount = 0
    /// The key of the first of them.
    package private(set) var firstMatch: Key?

    /// - Parameter outputLimit: the bytes of rows after which the step ends. One row may exceed it.
    package init(
        _ query: Query, as format: RowFormat, limit: Int?, outputLimit: Int
    ) {
        conditions = query.conditions
        alternatives = query.alternatives
        selection = query.selection
        sorts = query.isSorted && !query.isGrouped
        isBestFirst = query.keyOrder != nil && query.scope.origin != nil
        isReverse = isBestFirst && query.keyOrder == .descending
        rowLimit = limit ?? .max
        self.outputLimit = outputLimit
        row = RowReader(query)
        writer = RowWriter(query.outputs, as: format)
        if query.isGrouped { groups = Groups(query) }
        if sorts {
            let limit = min(rowLimit, Limits.sortedRowsPerQuery)
            best = BestRows(query, as: format, limit: limit, isReverse: isReverse)
        }
    }

    package var excludedCount: Int { scannedCount - matchedCount }
    package var hasFailed: Bool { failure != nil }

    /// Tells a new evaluation that its rows will come roughly from best to worst, and that only
    /// this many are wanted.
    package mutating func expectOrder(limit: Int) { best?.expectOrder(limit: limit) }

    /// Tells a sorted evaluation without a row that the rows of the page will come exactly in their
    /// order. It then writes each to `QueryResult.page` at once.
    package mutating func expectPage() { sorts = false }

    /// The place in the order that a row has to precede to change the result; nil if any row may.
    package var cutoff: Bytes? { best?.cutoff ?? groups?.cutoff }

    /// Whether the step ends before the next row.
    @inline(__always)
    package var isFull: Bool {
        writer.rowCount >= rowLimit || writer.byteCount >= outputLimit
            || inputBytes >= Limits.inputBytesPerQueryStep || groups?.fillsStep == true
    }

    /// Passes a row that need not be evaluated. Returns false if the step has ended before it.
    // Hot path: every row between candidates. Asking `isFull` there would copy the evaluation.
    package mutating func reach(key: UnsafeRawBufferPointer) -> Bool {
        guard isFull else { return true }
        next = Key(Bytes(key))
        return false
    }

    /// - Returns: false if the step has ended before this key, has failed at it, or needs no other.
    // Hot path: every row of a query.
    package mutating func add(
        key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, version: UInt64,
        expiresAt: WallTime? = nil
    ) -> Bool {
        guard reach(key: key) else { return false }
        scannedCount += 1
        inputBytes += key.count + value.count
        do throws(QueryFailure) {
            try row.begin(key: key, value: value, version: version)
            for index in conditions.indices {
                let cell = try row.cell(conditions[index].column)
                guard conditions[index].holds(for: cell) else { return true }
            }
            if !alternatives.isEmpty, try !hasTrueAlternative() { return true }
            if matchedCount == 0 { firstMatch = Key(Bytes(key)) }
            matchedCount &+= 1
            if sorts {
                try best?.add(row)
                if isBestFirst { return best?.enteredCount != rowLimit }
            } else if groups != nil {
                try groups?.add(row)
            } else if writer.listsMatches {
                writer.append(match: key, value, version: version, expiresAt: expiresAt)
            } else {
                for index in selection.indices {
                    writer.append(try row.cell(selection[index]), at: index)
                }
                writer.endRow()
                if writer.rowCount == 1, best != nil { writer.reserve(rowCount: rowLimit) }
                if writer.rowCount == rowLimit { lastOrder = try best?.order(of: row) }
            }
            return true
        } catch {
            failure = error
            return false
        }
    }

    private func hasTrueAlternative() throws(QueryFailure) -> Bool {
        for index in alternatives.indices {
            let cell = try row.cell(alternatives[index].column)
            if alternatives[index].holds(for: cell) { return true }
        }
        return false
    }

    package var result: QueryResult {
        var result = QueryResult()
        (result.scannedCount, result.next) = (scannedCount, next)
        guard case .none = failure else {
            result.failure = failure
            return result
        }
        result.lastOrder = lastOrder
        result.page = writer.page
        result.groups = groups?.all ?? []
        result.missingColumns = row.missingColumns
        guard sorts else { return result }
        do throws(QueryFailure) {
            result.sortedRows = try best?.rows(readBy: row) ?? []
        } catch {
            result.failure = error
        }
        return result
    }
}
