/// Turns a row of a table into an entry, by the names in the header.
///
/// Cells are text and stay text: `007` and `1,5` are stored as they are, also in a JSON object.
internal import Base
internal import Terminal

/// Why a table cannot be imported.
package struct CSVMistake: Error, Hashable, Sendable {
    package enum Remedy: Hashable, Sendable {
        /// The fact says what to change in the file.
        case edit
        /// The file may have this encoding. Nil if its lines have different ones.
        case convertEncoding(from: String?)
        /// The header lacks the wanted columns. These ones may have been meant.
        case nameKeyColumns([String])
        /// Not every row has a key.
        case numberRows
        case ignoreQuotes
        case allowShortRows
        /// The header may lack its first cell.
        case addRowNames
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
    private(set) var members: [(name: String, isNamed: Bool)]
    /// The new names of the columns whose name an earlier column has.
    private(set) var renamed: [String] = []
    private(set) var keys: RowKeys
    private let names: [String]
    private let keySources: [Source]
    /// Nil if the value is the whole row as a JSON object.
    private let value: Source?
    private var timeToLive: Int?
    private var expiresAt: Int?
    /// The number of cells up to the last named column.
    private let width: Int
    /// The number of cells up to the last column that is required.
    let widthMin: Int

    /// The named columns that are not imported.
    var ignored: [String] {
        guard let value else { return [] }
        let used = [keySources[0].column, value.column, timeToLive, expiresAt]
        return names.indices.filter { !used.contains($0) && !names[$0].isEmpty }.map { names[$0] }
    }

    /// - Parameter header: one that `CSVHeader.find` has returned for these `keys`.
    init(_ header: CSVHeader, keys: RowKeys?) throws(CSVMistake) {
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
        members = zip(1..., header.names.prefix(keys == nil ? width : .max)).map {
            ($1.isEmpty ? "column_\($0)" : $1, !$1.isEmpty)
        }
        self.keys = keys ?? RowKeys(columns: ["key"])
        guard let keys else {
            let (key, value) = (try source("key"), try source("value"))
            (keySources, self.value, names) = ([key], value, header.names)
            widthMin = max(key.column, value.column) + 1
            (timeToLive, expiresAt) = (header.column("ttl_seconds"), header.column("expires_at"))
            return
        }
        keySources = keys.columns.compactMap(header.column).map { Source(column: $0) }
        (value, names, widthMin) = (nil, header.names, width)
        var (seen, taken) = (Set<String>(), Set(members.map(\.name)))
        // A column without a name yields to one that is called like its number.
        let named = members.indices.filter { members[$0].isNamed }
        for index in named + members.indices.filter({ !members[$0].isNamed }) {
            guard !seen.insert(members[index].name).inserted else { continue }
            repeat {
                members[index].name += "_\(index + 1)"
            } while !taken.insert(members[index].name).inserted
            renamed.append(members[index].name)
        }
    }

    /// Checks the number of cells, and returns at least one for each of `members`.
    func fitted(_ cells: [Bytes], line: Int) throws(CSVMistake) -> [Bytes] {
        guard cells.count >= widthMin else {
            throw CSVMistake(
                line: line, fact: "it has only \(cells.count) of the table's \(width) cells",
                remedy: .allowShortRows)
        }
        guard cells.count > width || cells.count < members.count else { return cells }
        var cells = cells
        for index in cells.indices.dropFirst(width) where CSVRow.Cell(bytes: cells[index]).isBlank {
            cells[index] = []
        }
        // A longer row than the header has a separator within a cell, which shifts the next cells.
        if let index = cells.dropFirst(width).firstIndex(where: { !$0.isEmpty }),
            value != nil || cells.count > names.count
        {
            let fact =
                cells.count > names.count
                ? "it has more cells than the header's \(names.count)"
                : "it has text in column \(index + 1), which has no name"
            throw CSVMistake(
                line: line,
                fact: fact + "; put quotes around a cell that contains the separator, or name the "
                    + "column")
        }
        return cells + repeatElement([], count: max(0, members.count - cells.count))
    }

    /// Returns nil for a row without a key.
    /// - Parameter cells: UTF-8 text that `fitted` has returned.
    mutating func entry(_ cells: [Bytes], line: Int, withObject: Bool) throws(CSVMistake)
        -> ImportEntry?
    {
        func refused(_ fact: String) -> CSVMistake { CSVMistake(line: line, fact: fact) }
        func bytes(_ source: Source) throws(CSVMistake) -> Bytes {
            guard source.isBase64 else { return cells[source.column] }
            do throws(DecodeError) {
                return try Base64.decode(cells[source.column])
            } catch {
                throw refused("its \"\(names[source.column])\" is not base64")
            }
        }
        var keyCells: [Bytes] = []
        for source in keySources { keyCells.append(try bytes(source)) }
        guard let key = keys.next(keyCells) else { return nil }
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
