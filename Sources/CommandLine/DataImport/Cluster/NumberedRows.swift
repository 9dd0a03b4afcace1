/// Finds and deletes the rows that an earlier, longer file has left after those of an import.
internal import Base
internal import CommandSupport
internal import Settings

struct NumberedRows {
    private let advice: ImportAdvice
    private let stored: StoredKeys

    /// The number of rows in one request. A gap of this size ends a table.
    private static let batchRows = 1_000

    init(_ advice: ImportAdvice, in stored: StoredKeys) {
        self.advice = advice
        self.stored = stored
    }

    /// Fails if the table continues, because it would have the rows of two files.
    func refuseSurplus(after lastRow: Int) async throws(CommandFailure) {
        let next = key(ofRow: lastRow + 1)
        let exists = try await stored.repeating { () async throws(CommandFailure) in
            try await stored.hasKeys(next, through: next) == true
        }
        guard exists else { return }
        let fact =
            "the table continues with rows of an earlier import after row \(lastRow); give --prune"
        let command = advice.command(because: "deletes them; or another --prefix") {
            $0.prune = true
        }
        throw CommandFailure(Diagnosis(.error, "rows_remain", fact, advice: command), .dataWrong)
    }

    /// Finds the rows that continue the table. It asks for the next numbers instead of scanning,
    /// because other keys with the prefix may consist of digits too.
    private func surplus(after lastRow: Int) async throws(CommandFailure) -> (
        count: Int, lastRow: Int
    ) {
        var found = (count: 0, lastRow: lastRow)
        while true {
            let numbers = Array((found.lastRow + 1)...(found.lastRow + Self.batchRows))
            let existing = try await stored.repeating { () async throws(CommandFailure) in
                var existing: [Int] = []
                try await stored.read(numbers.map(key)) { index, result throws(CommandFailure) in
                    try result.check()
                    if result["entry"] != nil { existing.append(numbers[index]) }
                }
                return existing
            }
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
}
