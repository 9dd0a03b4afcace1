/// Turns a row of a table into an entry, by the names in the header.
///
/// The value of a whole row stays empty, because `TableTypes` makes it.
internal import Base
internal import Terminal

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
    private let widthMin: Int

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

    /// Checks the number of cells, and leaves at least one for each of `members`.
    func fit(_ row: inout CSVRow, hasShortRows: Bool) throws(CSVMistake) {
        let (count, line) = (row.cells.count, row.line)
        guard count >= widthMin || hasShortRows else {
            throw CSVMistake(
                line: line, fact: "it has only \(count) of the table's \(width) cells",
                remedy: .allowShortRows)
        }
        guard count > width || count < members.count else { return }
        for index in row.cells.indices.dropFirst(width) where row.cells[index].isBlank {
            row.cells[index].bytes = []
        }
        // A longer row than the header has a separator within a cell, which shifts the next cells.
        if let index = row.cells.dropFirst(width).firstIndex(where: { !$0.isBlank }),
            value != nil || count > names.count
        {
            let fact =
                count > names.count
                ? "it has more cells than the header's \(names.count)"
                : "it has text in column \(index + 1), which has no name"
            throw CSVMistake(
                line: line,
                fact: fact + "; put quotes around a cell that contains the separator, or name the "
                    + "column")
        }
        row.cells += repeatElement(CSVRow.Cell(), count: max(0, members.count - count))
    }

    /// Returns nil for a row without a key.
    /// - Parameter row: one that `fit` has checked.
    mutating func entry(_ row: CSVRow) throws(CSVMistake) -> ImportEntry? {
        let (cells, line) = (row.cells, row.line)
        func refused(_ fact: String) -> CSVMistake { CSVMistake(line: line, fact: fact) }
        func bytes(_ source: Source) throws(CSVMistake) -> Bytes {
            guard source.isBase64 else { return cells[source.column].bytes }
            do throws(DecodeError) {
                return try Base64.decode(cells[source.column].bytes)
            } catch {
                throw refused("its \"\(names[source.column])\" is not base64")
            }
        }
        var keyCells: [Bytes] = []
        for source in keySources { keyCells.append(try bytes(source)) }
        guard let key = keys.next(keyCells) else { return nil }
        let value = if let value { try bytes(value) } else { Bytes() }
        do throws(TimeMistake) {
            return ImportEntry(key: key, value: value, expiry: try expiry(cells), line: line)
        } catch {
            throw refused(error.cause ?? "its expiry is invalid")
        }
    }

    private func expiry(_ cells: [CSVRow.Cell]) throws(TimeMistake) -> ImportEntry.Expiry {
        func text(_ column: Int?) -> String? {
            guard let column, column < cells.count else { return nil }
            let text = cells[column].trimmed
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
}
