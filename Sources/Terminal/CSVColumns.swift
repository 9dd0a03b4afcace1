/// Turns a row of a table into an entry, by the names in the header.
///
/// Cells are text and stay text: `007` and `1,5` are stored as they are, also in a JSON object.
internal import Base

/// Why a table cannot be imported.
package struct CSVMistake: Error, Hashable, Sendable {
    package enum Remedy: Hashable, Sendable {
        /// The fact says what to change in the file.
        case edit
        case convertEncoding
        /// The input may be a table with other columns, such as this one.
        case nameKeyColumn(String)
    }

    package var line: Int
    package var fact: String
    package var remedy = Remedy.edit
}

struct CSVColumns {
    private struct Source {
        var column: Int
        var isBase64 = false
    }

    /// A column without a name, such as the index that pandas saves, is named by its number.
    let members: [(name: String, isNamed: Bool)]
    private let names: [String]
    private let key: Source
    /// Nil if the value is the whole row as a JSON object.
    private let value: Source?
    private var timeToLive: Int?
    private var expiresAt: Int?
    /// The number of cells up to the last named column. Further cells have to be empty.
    private let width: Int
    /// The number of cells up to the last column that is required.
    private let widthMin: Int

    /// The named columns that are not imported.
    var ignored: [String] {
        guard let value else { return [] }
        let used = [key.column, value.column, timeToLive, expiresAt]
        return names.indices.filter { !used.contains($0) && !names[$0].isEmpty }.map { names[$0] }
    }

    /// - Parameter header: one that `CSVHeader.find` has returned for this `keyColumn`.
    init(_ header: CSVHeader, keyColumn: String?) throws(CSVMistake) {
        func source(_ name: String) throws(CSVMistake) -> Source {
            let spellings = [name, "\(name)_base64"]
            let found = header.names.indices.filter {
                spellings.contains(header.names[$0].lowercased())
            }
            guard found.count == 1 else {
                throw CSVMistake(
                    line: header.line, fact: "\(found.count) columns contain the \(name); keep one")
            }
            return Source(column: found[0], isBase64: header.names[found[0]].lowercased() != name)
        }
        width = (header.names.lastIndex { !$0.isEmpty } ?? 0) + 1
        members = zip(1...width, header.names).map {
            ($1.isEmpty ? "column_\($0)" : $1, !$1.isEmpty)
        }
        guard let column = keyColumn.flatMap(header.column) else {
            let (key, value) = (try source("key"), try source("value"))
            (self.key, self.value, names) = (key, value, header.names)
            widthMin = max(key.column, value.column) + 1
            (timeToLive, expiresAt) = (header.column("ttl_seconds"), header.column("expires_at"))
            return
        }
        (key, value, names, widthMin) = (Source(column: column), nil, header.names, width)
        var seen = Set<String>()
        if let name = header.names.first(where: { !$0.isEmpty && !seen.insert($0).inserted }) {
            throw CSVMistake(
                line: header.line,
                fact: "two columns have the name \"\(TextTable.printable(name))\"; rename one")
        }
    }

    /// - Parameter cells: UTF-8 text.
    func entry(_ cells: [Bytes], line: Int, withObject: Bool) throws(CSVMistake) -> ImportEntry {
        func refused(_ fact: String) -> CSVMistake { CSVMistake(line: line, fact: fact) }
        func bytes(_ source: Source) throws(CSVMistake) -> Bytes {
            guard source.isBase64 else { return cells[source.column] }
            do throws(DecodeError) {
                return try Base64.decode(cells[source.column])
            } catch {
                throw refused("its \"\(names[source.column])\" is not base64")
            }
        }
        guard cells.count >= widthMin else {
            throw refused(
                "it has only \(cells.count) of the header's \(width) cells; complete or remove it")
        }
        guard cells.dropFirst(width).allSatisfy({ CSVRow.Cell(bytes: $0).isBlank }) else {
            throw refused(
                "it has more cells than the header's \(width); put quotes around a cell that "
                    + "contains the separator, or name the column")
        }
        let key = try bytes(key)
        guard !key.isEmpty else {
            let name = TextTable.printable(names[self.key.column])
            throw refused("its \"\(name)\" is empty; fill it in or remove the row")
        }
        let value = if let value { try bytes(value) } else { withObject ? object(cells) : Bytes() }
        do throws(TimeMistake) {
            return ImportEntry(key: key, value: value, expiry: try expiry(cells), line: line)
        } catch {
            throw refused(error.cause ?? "its expiry is invalid")
        }
    }

    private func expiry(_ cells: [Bytes]) throws(TimeMistake) -> ImportEntry.Expiry {
        func text(_ column: Int?) -> String? {
            guard let column, column < cells.count else { return nil }
            let text = CSVRow.Cell(bytes: cells[column]).trimmed
            return text.isEmpty ? nil : String(decoding: text, as: UTF8.self)
        }
        if let seconds = text(timeToLive) {
            // A column of numbers with empty cells is saved as 60.0 by pandas.
            let whole = seconds.hasSuffix(".0") ? seconds.dropLast(2) : seconds[...]
            return try .init(seconds: UInt64(whole))
        }
        guard let time = text(expiresAt) else { return .never }
        return try .init(time: time)
    }

    private func object(_ cells: [Bytes]) -> Bytes {
        var object = JSONObject()
        for (member, cell) in zip(members, cells) where member.isNamed || !cell.isEmpty {
            object.add(member.name, String(decoding: cell, as: UTF8.self))
        }
        return Bytes(object.text.utf8)
    }
}
