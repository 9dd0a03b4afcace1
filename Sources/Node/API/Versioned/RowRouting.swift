/// Reads comparisons of ranges and writes by a condition, and explains their failures.
///
/// Such a write needs both its bounds and its condition, because clients leave out a field whose
/// value they have lost.
internal import Base
internal import JSONBytes
internal import JSONPatches
internal import QueryEngine
internal import QuerySyntax
internal import Transactions

extension Fields {
    /// The fields that replace `key`.
    static let rowNames = boundNames.union(FieldNames(.matching))

    /// Reads an element of `compare` that has one of the `rowNames`.
    func rangeComparison() throws(Problem) -> Transaction.Comparison {
        try allowOnly(
            Self.rowNames.union(FieldNames(.exists)),
            with: "bounds or matching, which take only \"exists\":false")
        guard try flag(.exists) == false else {
            throw mistake(
                .invalidArgument, .exists,
                "Must be false for a range, because each region decides alone. To act if a row "
                    + "exists, swap then and otherwise.")
        }
        let bounds = try boundsOfRows()
        return .init(absenceOf: MatchingRows(in: bounds, matching: try conditionOfRows()))
    }

    /// Reads a `delete`, `merge` or `patch` that has one of the `rowNames`.
    func rowsWrite(_ kind: Patch.Kind?) throws(Problem) -> Transaction.Operation {
        let returning: FieldName = kind == nil ? .returnPrevious : .returnEntry
        var allowed = Self.rowNames.union(FieldNames(.operation, .limit, returning))
        if kind != nil { allowed.formUnion(Self.valueNames) }
        try allowOnly(
            allowed, with: "bounds or matching. Leave it out, or name one key in their place")
        let bounds = try boundsOfRows()
        guard let query = try conditionOfRows() else {
            throw mistake(
                .invalidArgument, .matching,
                "Required with bounds: the columns and where of a query."
                    + (kind == nil ? " The operation delete_range deletes a whole range." : ""))
        }
        var change = RowsWrite(MatchingRows(in: bounds, matching: query))
        if let kind { change.patch = try patch(kind) }
        change.limit = try integer(.limit, in: 1...UInt64(Limits.rowsPerChange)).map { Int($0) }
        guard try flag(returning) == true else { return .changeRows(change) }
        guard change.limit != nil else {
            throw mistake(.invalidArgument, returning, "Needs limit. Add it, or leave this out.")
        }
        change.entryBytes = Limits.bytesPerPage
        return .changeRows(change)
    }

    /// The refusal of the `rowNames` in a commit or an open transaction.
    var misplacedRows: Problem {
        mistake(
            .invalidArgument, names.intersection(Self.rowNames).names[0],
            "Does not go with a commit or an open transaction. Name one key here, or send the "
                + "whole transaction to POST \(Route.transaction.template).")
    }

    private func boundsOfRows() throws(Problem) -> KeyRange {
        try refuseLostBound()
        guard let range = try bounds()?.range, range != .all else {
            throw mistake(.invalidRange, .prefix, "Give a prefix, start or end that is not empty.")
        }
        return range
    }

    private func conditionOfRows() throws(Problem) -> Query? {
        guard let object = json(.matching) else { return nil }
        let advice = "Must be an object with columns, and a condition in where or where_any."
        guard object.kind == .object else { throw mistake(.invalidArgument, .matching, advice) }
        let query: Query
        do {
            query = try Self.conditions(in: object, with: FieldNames(.invalid))
        } catch {
            throw error.within(place.pointer(to: FieldName.matching.text))
        }
        guard !query.text.conditions.isEmpty || !query.text.alternatives.isEmpty else {
            throw mistake(.invalidArgument, .matching, advice)
        }
        return query
    }
}

extension Transaction {
    /// Refuses what a body of `/v1/txn` combines with its ranges and conditions, but must not.
    func checkSearches() throws(Problem) {
        let count = searches.count
        guard count > 0 else { return }
        guard count <= Limits.searchesPerTransaction else {
            throw Problem(
                .requestTooLarge,
                "A transaction has at most \(Limits.searchesPerTransaction) comparisons of ranges "
                    + "and writes by a condition; this one has \(count). Nothing was written. Join "
                    + "some conditions with in or where_any, or divide the transaction.",
                limit: Limits.searchesPerTransaction)
        }
        for (list, branch) in [(FieldName.then, then), (.otherwise, otherwise)] {
            for case (let index, .changeRows(let change)) in branch.enumerated() {
                try check(change, at: .element(list, index), after: branch[..<index])
            }
        }
    }

    private func check(
        _ change: RowsWrite, at place: Place, after earlier: ArraySlice<Operation>
    ) throws(Problem) {
        guard change.limit == nil || comparisons.isEmpty && otherwise.isEmpty && then.count == 1
        else {
            throw .mistake(
                .invalidArgument, at: place.pointer(to: FieldName.limit.text),
                "An operation with limit may end early, so it must be alone in then, without "
                    + "compare or otherwise. Leave out limit, or send the rest in another request.")
        }
        // History: (1) an earlier operation puts a row that matches, (2) the search reads only
        // what is stored, (3) the row is missed.
        guard let index = earlier.firstIndex(where: { $0.mayWrite(into: change.rows.range) })
        else { return }
        throw .mistake(
            .invalidArgument, at: place.pointer(to: FieldName.matching.text),
            "Operation \(index) of this branch writes into the same range, and a condition sees "
                + "only what was stored before. Move that write behind this one, or send it in "
                + "another request.")
    }
}

extension Transaction.Operation {
    fileprivate func mayWrite(into range: KeyRange) -> Bool {
        guard isWrite else { return false }
        if case .newKey(_, let prefix) = traits.target {
            return range.overlaps(KeyRange(prefix: prefix))
        }
        return key.map(range.contains) ?? (extent?.overlaps(range) == true)
    }
}

extension Problem {
    static let tooManyRows = Problem(
        .requestTooLarge,
        "The conditions of this transaction examine more than \(Limits.rowsPerConditions) rows in "
            + "one region, or its ranges change more than \(Limits.keysPerRangeDelete) keys or "
            + "\(Limits.keyBytesPerRangeDelete) bytes of keys there, or "
            + "\(Limits.recordsPerRowsWrite) keys, expiries and index entries together. Nothing "
            + "was written. Give a write a limit and follow next, declare an index for the "
            + "condition, or narrow the bounds.",
        limit: Limits.rowsPerConditions)

    /// The same problem for fields that are members of the object at this pointer.
    fileprivate func within(_ pointer: String) -> Problem {
        var problem = self
        if detail.hasPrefix("/") { problem.detail = pointer + detail }
        problem.errors = errors.map { FieldError(pointer: pointer + $0.pointer, detail: $0.detail) }
        return problem
    }
}
