/// The keys that a prefix has beside those of a complete import. A query of the table reads them
/// too, so the report names them.
internal import Base
internal import CommandSupport
internal import Settings

struct OtherKeys {
    /// The number of other keys with the prefix; nil if that is not known, or there is no prefix.
    private(set) var count: Int?
    private(set) var warning: Diagnosis?

    /// One page of keys, which costs about as much as the start of the command.
    private static let countedMax = Limits.entriesPerPage

    /// - Parameters:
    ///   - isChosen: whether the prefix is from the file's name. Another import may have chosen it
    ///     at the same time.
    ///   - countsAll: whether a script gets the number, which is worth a read of the whole table.
    init(after load: ImportLoad, below prefix: String?, isChosen: Bool, countsAll: Bool) async {
        guard let prefix, !prefix.isEmpty, load.written > 0, load.values.mayRead(Bytes(prefix.utf8))
        else { return }
        // An import that may not read its own keys within its rate does not count others either.
        guard load.values.replaced != nil else { return }
        guard isChosen || !load.values.wasPrefixEmpty else {
            count = 0
            return
        }
        let stored = load.stored.forReport
        let scan = stored.server.keyCommand("scan\(ImportOptions.word("prefix", prefix)) --keys")
        // A prefix that was empty has only the keys of this import, and of any concurrent one.
        let isBounded = !load.values.wasPrefixEmpty && !countsAll
        do throws(CommandFailure) {
            let (total, isComplete) = try await stored.repeating {
                () async throws(CommandFailure) -> (count: Int, isComplete: Bool) in
                guard isBounded else { return (try await stored.count(prefix), true) }
                return try await stored.count(prefix, upTo: load.written + Self.countedMax)
            }
            let others = max(0, total - load.written)
            count = isComplete ? others : nil
            guard others > 0 else { return }
            let fact =
                "\(CSVReader.shown([prefix])) also has \(isComplete ? "" : "at least ")"
                + "\(counted(others)) that this import has not written"
            warning = Diagnosis(.warning, "other_keys", fact, advice: scan)
        } catch {
            let fact =
                "the import is complete, but cannot count the other keys: "
                + (error.diagnosis?.fact ?? "")
            warning = Diagnosis(.warning, "keys_uncounted", fact, advice: scan)
        }
    }
}
