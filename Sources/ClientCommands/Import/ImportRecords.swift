/// Turns JSON objects that are not entries into entries: each record under the key in one of its
/// members, or each member under its name. Numbers are copied as text, so they keep all digits.
internal import API
internal import Base
internal import Rows
internal import Settings
internal import Terminal

struct ImportRecords {
    private let options: ImportOptions
    private var splitter: DocumentSplitter
    /// The rest of an object whose names are keys.
    private var pending: ArraySlice<ImportEntry> = []
    private var keys = SeenKeys()
    private(set) var warning: CSVReader.Warning?

    /// - Parameter start: the input that has been read already.
    init(start: Bytes, options: ImportOptions) {
        self.options = options
        splitter = DocumentSplitter(bytesMax: ImportEntry.textBytesMax, recordsIn: options.records)
        splitter.append(start)
    }

    /// Whether the input begins with records. A table may begin with `[id]`, or have one line of
    /// JSON as its title.
    static func areFirst(in start: Bytes, keyColumn: String?) -> Bool {
        var splitter = DocumentSplitter(bytesMax: start.count, recordsIn: nil)
        splitter.append(start)
        guard let first = splitter.next() else { return true }
        guard JSONText.members(of: first.text) != nil else { return false }
        guard let second = splitter.next(), second.text.first != UInt8(ascii: "{") else {
            return true
        }
        // A record with the array ["a","id","b"] looks like a header, so the search skips it.
        let rest = Bytes(start.drop { $0 != 0x0A })
        // The mistake only says that no table follows.
        return (try? CSVReader(start: rest, keyColumn: keyColumn)) == nil
    }

    /// Returns nil at the end of complete input.
    mutating func next(from input: inout ImportInput) throws(CommandFailure) -> ImportEntry? {
        while pending.isEmpty, let document = try splitter.next(from: &input) {
            pending = try entries(ImportMistake(document: document, source: input.source))[...]
        }
        guard let entry = pending.popFirst() else { return nil }
        if !keys.insert(entry.key) {
            warning?.count += 1
            warning = warning ?? CSVReader.Warning(repeating: entry)
        }
        return entry
    }

    private func entries(_ mistake: ImportMistake) throws(CommandFailure) -> [ImportEntry] {
        func entry(_ key: Bytes, _ value: Bytes) -> ImportEntry {
            ImportEntry(key: key, value: value, expiry: .never, line: mistake.document.line)
        }
        let members = try Self.members(mistake)
        guard let column = options.keyColumn else {
            return members.map { entry($0.name, $0.value.string ?? $0.value.bytes) }
        }
        if let name = options.records, !splitter.isInPage {
            // The splitter has emptied the array, and returned its records before.
            let array = members.last { $0.name.elementsEqual(name.utf8) }
            guard array?.value.bytes != Bytes("[]".utf8) else { return [] }
            throw mistake.refused(
                "it has no array \(CSVReader.shown([name]))",
                options.command(for: mistake.source) { $0.records = members.recordsName })
        }
        guard let value = members.value(at: ArraySlice(column.utf8)) else {
            throw missing(column, in: members, mistake)
        }
        guard let key = value.isNumber ? value.bytes : value.string, !key.isEmpty else {
            let inner = JSONText.members(of: value.bytes).map { "\(column).\($0.keyName)" }
            throw mistake.refused(
                "its \(CSVReader.shown([column])) is empty, or neither a text nor a number",
                inner.map { path in options.command(for: mistake.source) { $0.keyColumn = path } }
                    ?? "fill it in or remove the record")
        }
        return [entry(key, JSONText(members: members).bytes)]
    }

    private static func members(_ mistake: ImportMistake) throws(CommandFailure) -> [JSONText
        .Member]
    {
        let text = mistake.document.text
        if let members = JSONText.members(of: text) { return members }
        let advice = "correct it to an object such as {\"id\":1,\"name\":\"Ada\"}, in UTF-8"
        do throws(Problem) {
            // Only this parser says what is wrong.
            if text.first == UInt8(ascii: "{") { _ = try AnswerObject(text) }
        } catch  where error.detail.contains("nested deeper") {
            // That parser has the lower limit of requests.
            throw mistake.refused(
                "it is malformed, or nested deeper than \(Limits.rowDepth) levels", advice)
        } catch {
            throw mistake.malformed(error.detail, advice)
        }
        throw mistake.refused("it is not a JSON object", advice)
    }

    private func missing(
        _ column: String, in members: [JSONText.Member], _ mistake: ImportMistake
    ) -> CommandFailure {
        let names = members.names
        let command = options.command(for: mistake.source) { options in
            let nearest = NearestName.find(column, among: names)
            if options.records == nil, nearest == nil, let name = members.recordsName {
                options.records = name
            } else {
                options.keyColumn = nearest ?? members.keyName
            }
        }
        let others = names.isEmpty ? "" : ", but \(CSVReader.shown(names))"
        return mistake.refused(
            "it has no member \(CSVReader.shown([column]))\(others)",
            keys.isEmpty ? command : "add the member or remove the record")
    }
}

extension [JSONText.Member] {
    /// The beginnings of the names, for messages.
    fileprivate var names: [String] {
        map { TextTable.printable(Bytes($0.name.prefix(Limits.columnNameBytes))) }
    }

    /// The likeliest member for `--key-column`.
    var keyName: String {
        names.first { ["id", "_id", "key"].contains($0.lowercased()) } ?? names.first ?? "NAME"
    }

    /// The likeliest member for `--records`.
    fileprivate var recordsName: String? {
        firstIndex { $0.value.bytes.starts(with: "[{".utf8) }.map { names[$0] }
    }

    /// Finds a member by its name, or else by a path such as `user.id`.
    fileprivate func value(at path: ArraySlice<UInt8>) -> JSONText? {
        if let member = last(where: { $0.name[...] == path }) { return member.value }
        guard let dot = path.firstIndex(of: UInt8(ascii: ".")), let parent = value(at: path[..<dot])
        else { return nil }
        return JSONText.members(of: parent.bytes)?.value(at: path[(dot + 1)...])
    }
}
