/// Keeps an import from replacing the rows of another file, where its user cannot have meant that.
///
/// Every file has a first row, so equal row numbers do not mean the same row as equal keys do. Nor
/// do equal keys below a prefix that the command has chosen. History: (1) the imports of eu/a.csv
/// and us/a.csv both find `a/` empty, (2) both write the id 1, (3) both report success.
///
/// A repeated batch or import finds its own values, and continues.
internal import Base
internal import CommandSupport
internal import Settings

struct ProtectedRows {
    private let advice: ImportAdvice
    private let stored: StoredKeys
    private let isChosen: Bool

    /// Returns nil if the import may overwrite keys.
    /// - Parameter isChosen: whether `ImportChoice` has chosen the options.
    init?(_ advice: ImportAdvice, in stored: StoredKeys, isChosen: Bool) {
        guard isChosen || advice.options.rowNumbers && !advice.options.replace else { return nil }
        self.advice = advice
        self.stored = stored
        self.isChosen = isChosen
    }

    /// Fails if one of the keys has another value.
    func check(_ entries: [ImportEntry]) async throws(CommandFailure) {
        do throws(CommandFailure) {
            try await stored.read(entries.map(\.key)) { index, result throws(CommandFailure) in
                let entry = entries[index]
                try result.check(line: entry.line)
                if let value = result.object("entry")?.bytes("value"), value != entry.value {
                    throw CommandFailure(refusal(entry), .dataWrong)
                }
            }
        } catch var failure where failure.status == .notAllowed && !isChosen {
            failure.diagnosis?.advice =
                "--replace   # needs no right to read, but overwrites the rows of other files"
            throw failure
        }
    }

    private func refusal(_ entry: ImportEntry) -> Diagnosis {
        let fact = "line \(entry.line) would replace another row, \(CSVReader.shown(entry.key))"
        guard !isChosen else {
            let reason = "rows of this run may remain below the first prefix"
            return Diagnosis(
                .error, ImportChoice.usedPrefixCode,
                fact + ", which was written after the import had found the prefix empty",
                advice: advice.command(because: reason) { _ in })
        }
        let reason =
            "keeps both; for a new version of the same file, keep the prefix and add --replace "
            + "--prune"
        return Diagnosis(
            .error, "row_exists", fact,
            advice: advice.command(because: reason) { $0.keyPrefix = advice.ownPrefix })
    }
}
