/// Compares the entries of an import with the values that their keys already have.
///
/// Without `--replace`, another value stops the import. An equal one does not, so a repeated batch
/// or import finds its own values, and continues. With `--replace`, other values are counted. The
/// previous values of the writes would not do, because a repeated write returns its own value.
internal import Base
internal import CommandSupport
internal import Settings
internal import Terminal

struct StoredValues {
    /// Whether the prefix had no key before the first write.
    private(set) var wasPrefixEmpty = false
    /// Whether the token may read every key of the input.
    private(set) var mayReadAll = false
    /// False if the range of the input's keys was empty, so that nothing has to be compared.
    private(set) var mayExist = true
    /// The number of replaced values; nil if not all of them could be read.
    private(set) var replaced: Int? = 0
    private var firstReplaced: Bytes?
    /// A version at which the cluster had all the replaced values; nil in the raw space.
    private var version: String?
    private var readable: [Bytes]
    private let stored: StoredKeys
    private let advice: ImportAdvice

    static let refusalCode = "row_exists"

    /// - Parameter bounds: the least and the greatest key of the input, if they are known.
    init(
        in stored: StoredKeys, _ advice: ImportAdvice, bounds: (least: Bytes, greatest: Bytes)?
    ) async throws(CommandFailure) {
        (self.stored, self.advice) = (stored, advice)
        readable = try await stored.token.readablePrefixes()
        let prefix = advice.options.keyPrefix ?? ""
        let shared = bounds.map { zip($0.least, $0.greatest).prefix { $0 == $1 }.map(\.0) }
        mayReadAll = mayRead(shared ?? Bytes(prefix.utf8))
        do throws(CommandFailure) {
            if mayRead(Bytes(prefix.utf8)) {
                wasPrefixEmpty = try await stored.hasKeys(prefix) == false
                mayExist = !wasPrefixEmpty
            }
            if let bounds, mayExist, mayReadAll {
                mayExist = try await stored.hasKeys(bounds.least, through: bounds.greatest) != false
            }
        } catch  where error.status == .notAllowed {
            // A client without a token cannot ask for its rights, but may be allowed to write.
            (readable, mayReadAll) = ([], false)
        }
    }

    func mayRead(_ key: Bytes) -> Bool { readable.contains { key.starts(with: $0) } }

    /// Fails if a key has another value, or may not be read. Returns the number of equal values.
    @discardableResult
    func check(_ entries: [ImportEntry]) async throws(CommandFailure) -> Int {
        if let hidden = entries.first(where: { !mayRead($0.key) }) {
            throw CommandFailure(
                .notAllowed, "permission_denied",
                "the token may not read \(CSVReader.shown(hidden.key)), so the import cannot "
                    + "protect its value; give --replace",
                advice: advice.command(because: "needs no right to read, but overwrites values") {
                    $0.replace = true
                })
        }
        let (differing, equal, _) = try await compare(entries)
        guard let entry = differing.first else { return equal }
        throw refusal(entry)
    }

    /// Finds the values that these entries will replace. Call `noteReplaced` after the writes.
    mutating func differing(_ entries: [ImportEntry]) async throws(CommandFailure) -> [ImportEntry]
    {
        guard mayExist, replaced != nil else { return [] }
        // The count is not worth the rate that the writes need.
        guard !stored.token.hasRates, entries.allSatisfy({ mayRead($0.key) }) else {
            replaced = nil
            return []
        }
        let found = try await compare(entries)
        version = version ?? found.version
        return found.differing
    }

    mutating func noteReplaced(_ entries: [ImportEntry]) {
        replaced = replaced.map { $0 + entries.count }
        firstReplaced = firstReplaced ?? entries.first?.key
    }

    /// The lines of the report about replaced values.
    var report: [String] {
        guard let replaced, let firstReplaced else { return [] }
        let line =
            "\(counted(replaced, "value", "values")) replaced, beginning with "
            + CSVReader.shown(firstReplaced)
        guard stored.server.space == .versioned, let version else { return [line] }
        let prefix = advice.options.keyPrefix
        let range = prefix?.isEmpty == false ? ImportOptions.word("prefix", prefix) : " --all"
        let undo = stored.server.keyCommand(
            "undo\(range) --to \(TextTable.printable(version)) --dry-run",
            because: "if that was a mistake; it also takes back the writes of others")
        return [line, "  undo: \(undo)"]
    }

    /// A value differs too if only one side expires, because one of them would end unexpectedly.
    private func compare(
        _ entries: [ImportEntry]
    ) async throws(CommandFailure) -> (differing: [ImportEntry], equal: Int, version: String?) {
        var found = (differing: [ImportEntry](), equal: 0, version: String?.none)
        try await stored.read(entries.map(\.key)) { index, result throws(CommandFailure) in
            let entry = entries[index]
            try result.check(line: entry.line)
            found.version = found.version ?? result.text("version")
            guard let old = result.object("entry") else { return }
            if old.bytes("value") == entry.value,
                (old["expires_at"] == nil) == (entry.expiry == .never)
            {
                found.equal += 1
            } else {
                found.differing.append(entry)
            }
        }
        return found
    }

    private func refusal(_ entry: ImportEntry) -> CommandFailure {
        let fact =
            "line \(entry.line), with the key \(CSVReader.shown(entry.key)), would replace another "
            + "value; that needs --replace"
        // Every file has a first row, so equal row numbers do not mean the same row.
        let reason =
            "keeps both; for a new version of the same file, keep the prefix and add --replace "
            + "--prune"
        let command =
            advice.options.rowNumbers
            ? advice.command(because: reason) { $0.keyPrefix = advice.ownPrefix }
            : advice.command(because: "overwrites such values; or another --prefix") {
                $0.replace = true
            }
        return CommandFailure(
            Diagnosis(.error, Self.refusalCode, fact, advice: command),
            .dataWrong)
    }
}
