/// Chooses the options for a table that is imported without any.
///
/// The choice loses no row and overwrites no key: the prefix has to be empty, and a column becomes
/// the key only after a trial with the whole file. Entries need no options and get none. A file
/// with two readings gets none either, so that the import refuses it with advice.
internal import Base
internal import CommandSupport
internal import JSONBytes
internal import Settings

struct ImportChoice {
    private var advice: ImportAdvice
    /// The column whose name suggests a key, if there is one.
    private var columns: [String] = []

    static let usedPrefixCode = "prefix_not_empty"
    /// Members of entries, pages, backups and the exports of etcd. Such files are no tables.
    private static let reservedNames = [
        "key_base64", "value_base64", "entries", "next_cursor", "prefix", "kvs", "martlet_backup",
    ]

    /// Returns nil unless the source is a file with an ordinary table.
    init?(for source: ImportInput.Source, given options: ImportOptions) throws(CommandFailure) {
        var plain = options
        plain.types = false
        guard plain.words.isEmpty, source.file != nil, source.isFile else { return nil }
        let start = try source.rewinding { () throws(CommandFailure) in
            var input = ImportInput(trusting: source)
            return try input.sample()
        }
        advice = ImportAdvice(source: source, options: options)
        guard source.wrapping(of: start) == nil,
            ImportStart(start).isBracketed ? readRecords(start) : readTable(start)
        else { return nil }
    }

    /// Returns nil if the token may not look at the prefix.
    func options(at stored: StoredKeys) async throws(CommandFailure) -> ImportOptions? {
        let prefix = advice.ownPrefix
        var options = advice.options
        options.keyPrefix = prefix
        options.useKey(columns)
        if !columns.isEmpty {
            var keys = try ImportEntries.trial(
                of: advice.source, options, until: \.hasUnevenNumbers)
            if keys?.hasUnevenNumbers == true {
                // With zeros, the number 1 gets the key of the code 0000000001.
                options.padKeys = RowKeys.digitsDefault
                keys = try ImportEntries.trial(of: advice.source, options)
            }
            if keys == nil { options.useKey([]) }
        }
        let isEmpty = try await stored.repeating { () async throws(CommandFailure) -> Bool? in
            try await stored.mayRead(prefix) ? try await stored.isEmpty(prefix) : nil
        }
        guard isEmpty == false else { return isEmpty == nil ? nil : options }
        throw await refusal(of: options, at: stored.forReport)
    }

    private func refusal(of chosen: ImportOptions, at stored: StoredKeys) async -> CommandFailure {
        let prefix = advice.ownPrefix
        var fitting: ImportOptions?
        var update = "to update that table, delete it first, because its keys may have another form"
        do throws(CommandFailure) {
            fitting = try await StoredTable(below: prefix, in: stored)
                .options(toUpdateFrom: advice.source, chosen: chosen)
        } catch {
            // A failed request must neither hide the refusal nor make the user delete a table.
            update = "whether this file can update that table is unknown\(error.codeNote)"
        }
        if let fitting {
            let more = fitting.rowNumbers ? " --replace --prune" : ""
            update = "or\(ImportOptions.word("prefix", prefix))\(more), to update that table"
        }
        let command = advice.command(because: "keeps both; \(update)") { $0 = fitting ?? chosen }
        return CommandFailure(
            Diagnosis(
                .error, Self.usedPrefixCode,
                "\(CSVReader.shown([prefix])), the prefix from the file's name, already has keys",
                advice: command), .dataWrong)
    }

    /// Whether the input is CSV or TSV without the columns of entries.
    private mutating func readTable(_ start: Bytes) -> Bool {
        do throws(CSVMistake) {
            guard try CSVReader(start: start, layout: CSVLayout()).headerPlace == .data else {
                return false
            }
            let table = try CSVReader(start: start, layout: CSVLayout(keys: RowKeys(columns: [])))
            columns = RowKeys.likelyColumns(for: [], among: table.members.map(\.name))
        } catch {
            guard case .nameKeyColumns(let likely) = error.remedy else { return false }
            columns = likely
        }
        let text = ImportStart(start)
        guard !text.isAssignments, !text.hasLaterJSON, !start.contains(0),
            let table = CSVReader.sample(start, layout: CSVLayout()), table.isOrdinary
        else { return false }
        advice.options.types = true
        if table.hasHeader == false { (advice.options.noHeader, columns) = (true, []) }
        return true
    }

    /// Whether the input is an array or a sequence of objects, of which none resembles an entry. A
    /// single object may also be a list of names and values.
    private mutating func readRecords(_ start: Bytes) -> Bool {
        var splitter = DocumentSplitter(bytesMax: start.count, recordsIn: nil)
        splitter.append(start)
        guard let first = splitter.next(), let names = JSONText.members(of: first.text)?.names,
            !names.contains(where: Self.isReserved)
        else { return false }
        columns = RowKeys.likelyColumns(for: [], among: names)
        guard let second = splitter.next() else { return ImportStart(start).isArray }
        let others = JSONText.members(of: second.text)?.names ?? []
        return others.contains(where: names.contains) && !others.contains(where: Self.isReserved)
    }

    /// A misspelt `key` counts too, because the refusal of that entry names the right spelling.
    private static func isReserved(_ name: String) -> Bool {
        reservedNames.contains(name)
            || (name.count <= "keys".count && NearestName.find(name, among: ["key"]) != nil)
    }
}
