/// The keys that a prefix has beside those of a complete import. A query of the table reads them
/// too, so the report names them.
internal import Base
internal import CommandSupport
internal import Settings

struct RemainingKeys {
    /// The number of other keys with the prefix; nil if that is not known, or there is no prefix.
    private(set) var count: Int?
    /// The number of rows that `--prune` has deleted.
    private(set) var deleted = 0
    private(set) var warnings: [Diagnosis] = []
    private let stored: StoredKeys
    private let advice: ImportAdvice
    private let countsAll: Bool

    /// One page of keys, which costs about as much as the start of the command.
    private static let othersCountedMax = Limits.entriesPerPage

    /// Counts the keys, and with `--prune` deletes the rows of a longer version of the input.
    /// - Parameters:
    ///   - isChosen: whether the prefix is from the file's name. Another import may have chosen it
    ///     at the same time.
    ///   - countsAll: whether a script gets the number, which is worth a read of the whole table.
    init(
        after load: ImportLoad, _ advice: ImportAdvice, isChosen: Bool, countsAll: Bool
    ) async throws(CommandFailure) {
        stored = load.stored.forReport
        (self.advice, self.countsAll) = (advice, countsAll)
        // A failed export leaves an empty file, which must not empty the table.
        guard load.imported > 0 else { return }
        let rows = NumberedRows(advice, in: load.stored)
        if advice.options.prune { deleted = try await rows.delete(after: load.imported) }
        do throws(CommandFailure) {
            switch load.replaced.state {
            case .empty where !isChosen: count = advice.options.keyPrefix == nil ? nil : 0
            case .empty, .used: try await examine(load)
            case .unasked, .limited, .unreadable: break
            }
        } catch {
            let fact =
                "the import is complete, but cannot count the other keys: "
                + (error.diagnosis?.fact ?? "")
            warnings.append(Diagnosis(.warning, "keys_uncounted", fact, advice: scanCommand))
        }
    }

    private mutating func examine(_ load: ImportLoad) async throws(CommandFailure) {
        var surplus = 0
        // Without this search, the rows still count among the other keys.
        if advice.options.rowNumbers, stored.token.reserveReads(NumberedRows.batchRows) {
            surplus = try await NumberedRows(advice, in: stored).surplus(after: load.imported).count
        }
        if surplus > 0 {
            let fact =
                "the table still has \(counted(surplus, "row", "rows")) of an earlier import after "
                + "row \(load.imported)"
            let command = advice.command(because: "deletes them") { $0.prune = true }
            warnings.append(Diagnosis(.warning, "rows_remain", fact, advice: command))
        }
        guard let prefix = advice.options.keyPrefix, !prefix.isEmpty else { return }
        // A prefix that was empty has only the keys of this import, and of any concurrent one.
        let isBounded = if case .empty = load.replaced.state { false } else { !countsAll }
        let (total, isComplete) = try await stored.repeating {
            [stored] () async throws(CommandFailure) -> (count: Int, isComplete: Bool) in
            guard isBounded else { return (try await stored.count(prefix), true) }
            return try await stored.count(prefix, upTo: load.keys.count + Self.othersCountedMax)
        }
        let others = max(0, total - load.keys.count)
        count = isComplete ? others : nil
        guard others > surplus else { return }
        let fact =
            "\(CSVReader.shown([prefix])) also has \(isComplete ? "" : "at least ")"
            + "\(counted(others)) that this import has not written"
        warnings.append(Diagnosis(.warning, "other_keys", fact, advice: scanCommand))
    }

    private var scanCommand: String {
        let range = ImportOptions.word("prefix", advice.options.keyPrefix)
        return stored.server.keyCommand("scan\(range) --keys")
    }
}
