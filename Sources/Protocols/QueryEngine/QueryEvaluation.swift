/// Evaluates a query over the keys and values of one step.
///
/// Unsorted rows, and rows that are sorted by `_key`, must arrive in the order of the keys.
package import Base
internal import QuerySyntax

package struct QueryEvaluation {
    private let conditions: [Condition]
    private let alternatives: [Condition]
    private let selection: [Int]
    private let isGrouped: Bool
    private let isSorted: Bool
    /// Whether the rows are sorted by `_key` and arrive best first, and whether that is backwards.
    private let isBestFirst: Bool
    package let isReverse: Bool
    package let rowLimit: Int
    private let outputLimit: Int
    private var row: RowReader
    private var writer: RowWriter
    private var groups: Groups
    private var best: BestRows?
    private var inputBytes = 0
    private var progress = QueryResult()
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
        isGrouped = query.isGrouped
        isSorted = query.isSorted
        isBestFirst = query.keyOrder != nil && query.scope.origin != nil
        isReverse = isBestFirst && query.keyOrder == .descending
        rowLimit = limit ?? .max
        self.outputLimit = outputLimit
        row = RowReader(query)
        writer = RowWriter(query.outputs, as: format)
        groups = Groups(query)
        if isSorted, !isGrouped {
            let limit = min(rowLimit, Limits.sortedRowsPerQuery)
            best = BestRows(query, as: format, limit: limit, isReverse: isReverse)
        }
    }

    package var excludedCount: Int { progress.scannedCount - matchedCount }
    package var hasFailed: Bool { progress.failure != nil }

    /// Tells a new evaluation that its rows will come roughly from best to worst, and that only
    /// this many are wanted.
    package mutating func expectOrder(limit: Int) { best?.expectOrder(limit: limit) }

    /// The place in the order that a row has to precede to change the result; nil if any row may.
    package var cutoff: Bytes? { best?.cutoff ?? groups.cutoff }

    /// Whether the step ends before the next row.
    @inline(__always)
    package var isFull: Bool {
        writer.rowCount >= rowLimit || writer.byteCount >= outputLimit
            || inputBytes >= Limits.inputBytesPerQueryStep || groups.fillsStep
    }

    /// - Returns: false if the step has ended before this key, has failed at it, or needs no other.
    // Hot path: every row of a query.
    package mutating func add(
        key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, version: UInt64
    ) -> Bool {
        guard !isFull else {
            progress.next = Key(Bytes(key))
            return false
        }
        progress.scannedCount += 1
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
            if isGrouped {
                try groups.add(row)
            } else if isSorted {
                try best?.add(row)
                if isBestFirst { return best?.enteredCount != rowLimit }
            } else {
                for index in selection.indices {
                    writer.append(try row.cell(selection[index]), at: index)
                }
                writer.endRow()
            }
            return true
        } catch {
            progress.failure = error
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
        guard progress.failure == nil else { return progress }
        var result = progress
        result.page = writer.page
        result.groups = groups.all
        result.missingColumns = row.missingColumns
        do throws(QueryFailure) {
            result.sortedRows = try best?.rows(readBy: row) ?? []
        } catch {
            result.failure = error
        }
        return result
    }
}
