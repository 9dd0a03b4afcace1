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
        indirect case evaluate(Query, RowFormat, limit: Int?)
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

    /// Whether the result of this step is the client's page, if one region has all its keys.
    package var isWholePage: Bool {
        guard !isEmpty, case .evaluate(let query, _, _) = work else { return false }
        return !query.isSorted && !query.isGrouped && !query.restrictsKeys
            && query.scope.origin != nil
    }

    /// Whether it is worth a try on an event loop, where it gets `Limits.looksOfInlineQuery`.
    package var mayBeSmall: Bool {
        guard case .evaluate(let query, _, let limit) = work, query.mayUseIndex,
            query.scope.position == nil, byteCount <= Limits.inlineQueryBytes
        else { return false }
        return !query.isSorted || query.scope.rowsAtFirst ?? limit ?? 0 < Limits.looksOfInlineQuery
    }

    /// An estimate of its memory in a gateway.
    package var byteCount: Int {
        let bytesPerRequest = 4 << 10
        let queryBytes = if case .evaluate(let query, _, _) = work { query.byteCount } else { 0 }
        return bytesPerRequest + range.byteCount + queryBytes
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
    /// The index that the query names does not fit it. The reason is a clause.
    case indexUnusable(reason: String)

    /// The fact in words. For a mismatch, the sentence lacks the key as its subject.
    package func fact(in query: Query) -> String {
        switch self {
        case .mismatch(_, let place?, let shown) where query.columns.indices.contains(place):
            let column = query.columns[place]
            let advice = column.type.advice(forJSON: shown)
            return column.source == .key
                ? "is no text. Declare _key as bytes"
                : "has \(String(decoding: shown, as: UTF8.self)) in \(column.name.cited), which is "
                    + "no \(column.type.name). \(advice)"
        case .mismatch:
            return "has a value that is no JSON object. Correct it, read a number, a string or a "
                + "list as the only column _value"
        case .indexUnusable(let reason):
            let name = Bytes((query.text.index ?? "").utf8)
            return "The index \(name.cited) cannot serve this query: \(reason)"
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
    /// The rows. Merged groups and sorted rows are written here once they are final.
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
    /// Where a backward walk has paused: the keys below this one were not read.
    package var unreadEnd: Key?
    /// The name of the index that was used.
    package var index: String?
    /// Where a step of sorted rows or groups has paused in an index. The keys below `next` need
    /// another step, with this as `QueryScope.position`.
    package var position: Bytes?
    /// Whether the section of the step's position is gone, so that the query has to begin again.
    package var isPositionLost = false
    /// Set if the step has stopped at `QueryScope.rowsAtFirst`: the work that it has taken.
    package var looksUntilCut: Int?
    /// The id of a unique index in which the step has found a row by all its columns.
    package var uniqueIndex: UInt64?
    /// The `SortedRow.order` that ends a full sorted `page`.
    package var lastOrder: Bytes?
    /// The progress of a short read that has paused. The result then contains nothing else.
    package var paused: PausedScan?
    package var failure: QueryFailure?

    package init() {}
}
