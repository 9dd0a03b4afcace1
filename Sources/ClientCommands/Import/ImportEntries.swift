/// The entries of the input of `martlet import`, which is JSON or a table.
///
/// The content decides, because a pipe has no file name: JSON begins with a bracket.
internal import Base
internal import Settings
internal import Terminal

struct ImportEntries {
    private(set) var input: ImportInput
    private let keyColumn: String?
    private let keyPrefix: Bytes
    /// One of the two readers exists once the start of the input has been read.
    private var documents: ImportDocuments?
    private var table: CSVReader?
    private var looksLikeAssignments = false

    /// White space and the bytes of a byte-order mark.
    private static let blanks: Set<UInt8> = [0x20, 0x09, 0x0A, 0x0D, 0xEF, 0xBB, 0xBF]

    init(_ input: ImportInput, keyColumn: String?, keyPrefix: Bytes) {
        self.input = input
        self.keyColumn = keyColumn
        self.keyPrefix = keyPrefix
    }

    var warnings: [Diagnosis] {
        (table?.warnings ?? []).map { warning in
            let more = warning.count > 1 ? " (\(warning.count) such lines)" : ""
            return Diagnosis(
                .warning, warning.kind.rawValue, warning.fact + more,
                advice: warning.kind == .encoding ? conversion(because: "if that is wrong") : nil)
        }
    }

    /// Returns nil at the end of complete input.
    mutating func next() throws(CommandFailure) -> ImportEntry? {
        if documents == nil, table == nil { try begin() }
        guard var entry = try table == nil ? documents?.next(from: &input) : nextRow() else {
            return nil
        }
        if !entry.key.isEmpty { entry.key.insert(contentsOf: keyPrefix, at: 0) }
        guard 1...Limits.keyBytes ~= entry.key.count else {
            let fact = "a key has 1 to \(Limits.keyBytes) bytes, and not \(entry.key.count)"
            throw refused(entry.line, fact, "correct the line and repeat the command")
        }
        guard entry.value.count <= Limits.valueBytes else {
            let fact = "its value is larger than \(ByteSize(bytes: Limits.valueBytes))"
            throw refused(entry.line, fact, "divide it among several keys")
        }
        return entry
    }

    private mutating func begin() throws(CommandFailure) {
        var start = Bytes()
        var first: UInt8?
        var isJSON: Bool { first.map { keyColumn == nil && "{[".utf8.contains($0) } ?? false }
        while !isJSON, start.count < CSVReader.startBytes, let more = try input.next() {
            start += more
            first = first ?? more.first { !Self.blanks.contains($0) }
        }
        guard first != nil, !isJSON else {
            documents = ImportDocuments(start: start, source: input.source)
            return
        }
        if let (fact, advice) = input.source.wrapping(of: start) { throw refused(1, fact, advice) }
        looksLikeAssignments = keyColumn == nil && Self.isAssignments(start)
        do throws(CSVMistake) {
            table = try CSVReader(start: start, keyColumn: keyColumn)
        } catch {
            throw refused(error)
        }
    }

    /// Whether the first line that is not a comment is `NAME=value`.
    private static func isAssignments(_ start: Bytes) -> Bool {
        let lines = String(decoding: start, as: UTF8.self).split(whereSeparator: \.isNewline)
        let first = lines.first { !$0.contains(/^\u{FEFF}?\s*(#|$)/) }
        return first?.contains(/^\u{FEFF}?(export +)?[A-Za-z_][A-Za-z0-9_.]*=/) ?? false
    }

    private mutating func nextRow() throws(CommandFailure) -> ImportEntry? {
        while true {
            do throws(CSVMistake) {
                if let entry = try table?.next() { return entry }
            } catch { throw refused(error) }
            guard let text = try input.next() else { break }
            table?.append(text)
        }
        do throws(CSVMistake) { return try table?.last() } catch { throw refused(error) }
    }

    private func refused(_ mistake: CSVMistake) -> CommandFailure {
        let source = input.source
        if looksLikeAssignments {
            // The rules for quotes and variables differ between the programs that read such files.
            let filter = #"capture("^(export +)?(?<key>[\\w.]+)=(?<value>[^\r]*)") | {key, value}"#
            return refused(
                1, "the input has lines of NAME=value, as a .env file does",
                source.command(after: "jq -Rc \(shellQuoted(filter))", because: "keeps the quotes"))
        }
        let advice =
            switch mistake.remedy {
            case .edit: "correct the line and repeat the command"
            case .convertEncoding: conversion(because: "with the encoding of the file")
            case .nameKeyColumn(let name):
                "\(source.plainCommand) --key-column \(shellQuoted(name)) \(source.operand)   "
                    + "# stores rows as JSON; or add the first line key,value"
            }
        return refused(mistake.line, mistake.fact, advice)
    }

    private func conversion(because reason: String) -> String {
        input.source.command(after: "iconv -t UTF-8 -f WINDOWS-1251", because: reason)
    }

    private func refused(_ line: Int, _ fact: String, _ advice: String) -> CommandFailure {
        CommandFailure(
            Diagnosis(.error, "invalid_line", "line \(line): \(fact)", advice: advice), .dataWrong)
    }
}

extension ImportInput.Source {
    /// Recognizes text inside of an archive or an HTTP response.
    fileprivate func wrapping(of start: Bytes) -> (fact: String, advice: String)? {
        // The header of a tar archive has this at its end.
        if start.dropFirst(257).starts(with: "ustar".utf8), start.prefix(257).contains(0) {
            return ("the input is a tar archive", command(after: "tar -xOf"))
        }
        guard start.starts(with: "HTTP/".utf8) else { return nil }
        return (
            "the input begins with the header of an HTTP response",
            command(after: "sed '1,/^\\r*$/d'", because: "or curl without -i")
        )
    }
}
