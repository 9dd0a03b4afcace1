/// What a query asks of a range of keys, and what comes back.
///
/// A client's request and the bounded step of one region have the same form. No iterator survives a
/// step, so a split or an election only repeats it.
package import Base
internal import JSONBytes
internal import QuerySyntax

package struct QueryStep: Hashable, Sendable {
    package enum Work: Hashable, Sendable {
        /// At most `limit` rows, or the groups. A step with groups ignores the limit.
        case evaluate(Query, RowFormat, limit: Int?)
        /// About `count` ranges of equal size.
        case divide(count: Int)
        /// The members of the first keys.
        case listColumns(keyLimit: Int)
    }

    package var range: KeyRange
    package var work: Work

    package init(_ work: Work, over range: KeyRange) {
        self.range = range
        self.work = work
    }

    /// Whether a gateway collects groups, sorted rows or columns (`Limits.groupBytesPerQuery`).
    package var hasGroups: Bool {
        switch work {
        case .evaluate(let query, _, _): !query.groupColumns.isEmpty || query.isSorted
        case .divide: false
        case .listColumns: true
        }
    }

    /// Whether `ProgramLevel.release3` lacks a part of it. That release would ignore a path, and
    /// return NULL.
    package var needsRelease4: Bool {
        switch work {
        case .evaluate(let query, _, _): query.needsRelease4
        case .divide: false
        case .listColumns: true
        }
    }

    /// Whether `ProgramLevel.release4` lacks a part of it.
    ///
    /// History: (1) A leader of that release skips the unknown `where_any` or `order_by`. (2) The
    /// client gets rows that it has excluded, or none.
    package var needsRelease5: Bool {
        if case .evaluate(let query, _, _) = work { query.needsRelease5 } else { false }
    }

    /// Whether no key has to be read. HEAD asks for no rows, and so only learns the version.
    package var isEmpty: Bool {
        if case .evaluate(_, _, limit: 0) = work { true } else { range.isEmpty }
    }
}

/// Why a query has no result, although its keys could be read.
package enum QueryFailure: Error, Hashable, Sendable {
    /// A value has another type. `column` is nil if the whole value is no JSON object.
    case mismatch(Key, column: Int?, shown: Bytes)
    case tooManyGroups
    case sortedRowsTooLarge
    /// A sum has more than 38 digits.
    case overflow(output: Int)

    /// The fact in words. For a mismatch, the sentence lacks the key as its subject.
    package func fact(in query: Query) -> String {
        switch self {
        case .mismatch(_, let place?, let shown) where query.columns.indices.contains(place):
            let column = query.columns[place]
            let isLocal = shown.dropFirst().dropLast().withUnsafeBytes {
                column.type == .timestamp && TimeCell.microseconds(ofLocal: $0) != nil
            }
            let advice =
                isLocal
                ? "Declare times without a zone as timestamp_ntz" : "Correct the value or the type"
            return column.source == .key
                ? "is no text. Declare _key as bytes"
                : "has \(String(decoding: shown, as: UTF8.self)) in \(column.name.cited), which is "
                    + "no \(column.type.name). \(advice)"
        case .mismatch: return "has a value that is no JSON object. Correct it"
        case .tooManyGroups:
            return "The result has more than \(Limits.groupsPerQuery) groups, or more than "
                + "\(Limits.groupBytesPerQuery) bytes"
        case .sortedRowsTooLarge:
            return "The best rows have more than \(Limits.groupBytesPerQuery) bytes"
        case .overflow(let output):
            return "The sum \(query.outputs[output].name.cited) has more than "
                + "\(ExactNumber.precisionMax) digits"
        }
    }
}

package struct SizedRange: Hashable, Sendable {
    package var keys: KeyRange
    /// An estimate of all stored versions, without compression.
    package var byteCount: UInt64

    package init(_ keys: KeyRange, byteCount: UInt64) {
        self.keys = keys
        self.byteCount = byteCount
    }
}

package struct QueryResult: Hashable, Sendable {
    /// The number of keys whose values were looked at.
    package var scannedCount = 0
    /// The rows. A gateway also writes the merged groups and sorted rows here.
    package var page = RowPage()
    /// The groups of one step.
    package var groups: [Group] = []
    /// The best rows of one step of a sorted query, in their order.
    package var sortedRows: [SortedRow] = []
    package var ranges: [SizedRange] = []
    /// The places of the used columns that no scanned value has, in ascending order.
    package var missingColumns: [Int] = []
    /// The members of a listing, whether there are others, and the values that were no objects.
    package var columns: [FoundColumn] = []
    package var omitsColumns = false
    package var skippedCount = 0
    /// The first key that was not read; nil if the range was read to its end.
    package var next: Key?
    package var failure: QueryFailure?

    package init() {}

    package var byteCount: Int {
        let listed = columns.reduce(0) { $0 + $1.name.count + MemoryLayout<FoundColumn>.size }
        let grouped = groups.reduce(0) { $0 + $1.byteCount }
        let sorted = sortedRows.reduce(0) { $0 + $1.byteCount }
        let divided = ranges.reduce(0) { $0 + $1.keys.byteCount }
        return page.bytes.count + grouped + sorted + listed + divided
    }
}

/// Merges the steps of a query whose rows are known only after its whole range has been read.
package protocol StepMerger: Sendable {
    mutating func merge(_ step: QueryResult) throws(QueryFailure)
    func rows(as format: RowFormat) throws(QueryFailure) -> RowPage
}
