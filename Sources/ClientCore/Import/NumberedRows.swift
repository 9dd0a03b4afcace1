/// Keeps an import with row numbers from mixing its rows with those of another file.
///
/// Every file has a first row, so equal numbers do not mean the same row as equal keys do. A
/// repeated import finds its own values, and continues.
internal import Base
internal import Settings
internal import Terminal

struct NumberedRows {
    private let advice: ImportAdvice
    private let stored: StoredKeys

    /// The number of rows in one request. A gap of this size ends a table.
    private static let batchRows = 1_000

    init(_ advice: ImportAdvice, in stored: StoredKeys) {
        self.advice = advice
        self.stored = stored
    }

    /// Fails if one of the keys has another value.
    func check(_ entries: [ImportEntry]) async throws(CommandFailure) {
        let results: [AnswerObject]
        do throws(CommandFailure) {
            results = try await stored.read(entries.map(\.key))
        } catch var failure where failure.status == .notAllowed {
            failure.diagnosis?.advice =
                "--replace   # needs no right to read, but overwrites the rows of other files"
            throw failure
        }
        for (entry, result) in zip(entries, results) {
            try result.check(line: entry.line)
            if let value = result.object("entry")?.bytes("value"), value != entry.value {
                throw refusal(entry)
            }
        }
    }

    /// Finds the rows that continue the table. It asks for the next numbers instead of scanning,
    /// because other keys with the prefix may consist of digits too.
    func surplus(after lastRow: Int) async throws(CommandFailure) -> (count: Int, lastRow: Int) {
        var found = (count: 0, lastRow: lastRow)
        while true {
            let numbers = (found.lastRow + 1)...(found.lastRow + Self.batchRows)
            let results = try await stored.repeating { () async throws(CommandFailure) in
                let results = try await stored.read(numbers.map(key))
                for result in results { try result.check() }
                return results
            }
            let existing = zip(numbers, results).filter { $1["entry"] != nil }.map(\.0)
            guard let last = existing.last else { return found }
            found = (found.count + existing.count, last)
        }
    }

    /// Deletes the rows that continue the table, and returns their number. It begins at the end, so
    /// that a repeated command finds the rest.
    func delete(after lastRow: Int) async throws(CommandFailure) -> Int {
        let found = try await surplus(after: lastRow)
        for end in stride(from: found.lastRow, to: lastRow, by: -Self.batchRows) {
            let keys = ((max(lastRow, end - Self.batchRows) + 1)...end).reversed().map(key)
            try await stored.repeating { () async throws(CommandFailure) in
                for result in try await stored.batch("delete", keys[...], changes: .unnamed) {
                    try result.check()
                }
            }
        }
        return found.count
    }

    private func key(ofRow number: Int) -> Bytes {
        let keys = RowKeys(columns: [], digits: advice.options.padKeys)
        return Bytes((advice.options.keyPrefix ?? "").utf8) + keys.key(ofRow: number)
    }

    private func refusal(_ entry: ImportEntry) -> CommandFailure {
        let reason =
            "keeps both; for a new version of the same file, keep the prefix and add --replace "
            + "--prune"
        return CommandFailure(
            Diagnosis(
                .error, "row_exists",
                "line \(entry.line) would replace another row, \(CSVReader.shown(entry.key))",
                advice: advice.command(because: reason) { $0.keyPrefix = advice.ownPrefix }),
            .dataWrong)
    }
}
