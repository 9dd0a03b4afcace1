/// A table with one version of its description: where its rows and index entries are stored, and
/// how a row is written.
package import Base
internal import JSONBytes

package final class Table: Sendable {
    /// A way to find rows: the row key, or an index. Each written key refers to one.
    package final class Path: Sendable {
        package let name: Bytes
        /// Positions in the columns of the description. A computed index has none.
        package let columns: [Int]
        package let isUnique: Bool
        package let isReady: Bool
        let prefix: Key
        package let clauses: IndexClauses
        /// The positions of the columns on which the entries of an index depend.
        package let inputs: [Int]
        /// Whether it has the second `EntryFormat`, and whether a `REINDEX` would give it that.
        package let sortsNumbers: Bool
        package let isOutdated: Bool

        init(
            name: Bytes, columns: [Int], isUnique: Bool, isReady: Bool, prefix: Key,
            clauses: IndexClauses = IndexClauses(), inputs: [Int] = [],
            sortsNumbers: Bool = false, isOutdated: Bool = false
        ) {
            (self.name, self.columns, self.prefix) = (name, columns, prefix)
            (self.isUnique, self.isReady) = (isUnique, isReady)
            (self.clauses, self.inputs) = (clauses, inputs)
            (self.sortsNumbers, self.isOutdated) = (sortsNumbers, isOutdated)
        }

        /// Whether a unique index has entries for its rows with a NULL. They end with the row key.
        package var hasNullRows: Bool { sortsNumbers && isUnique && !clauses.hasEqualNulls }
        var omitsNulls: Bool { isUnique && !clauses.hasEqualNulls && !hasNullRows }

        /// Whether no other row may have the values of this key, or of a key with this beginning.
        func isUnique(at key: Key) -> Bool {
            guard hasNullRows else { return isUnique }
            // Any other tilde than that of a NULL is followed by hexadecimal digits.
            return !zip(key.bytes, key.bytes.dropFirst()).contains {
                $0 == (ascii("~"), ascii("/"))
            }
        }

        /// Whether a foreign key can refer to it.
        var isKey: Bool { isUnique && !clauses.isPartial && !clauses.isComputed }
        /// The number of values in a key.
        var width: Int { clauses.isComputed ? clauses.encodings.count : columns.count }
    }

    package let schema: Bytes
    package let description: TableDescription
    /// The description as it is stored. Every read and every commit compares it with the cluster's.
    package let text: Bytes
    package let descriptionKey: Key
    let fingerprint: Fingerprint
    /// The row key, which may have no columns, and then the indexes.
    package let paths: [Path]
    /// The common prefix of the entries of all indexes.
    let indexesPrefix: Key
    /// The member of each column in a stored row, and its value in a row without that member.
    let memberNames: [Bytes]
    let initialValues: [JSON?]
    /// The name of each member as JSON, with its colon.
    private let memberHeads: [Bytes]
    /// Room for a number or for the quotes of a text, and for a comma.
    private static let usualValueBytes = 12
    /// Room for two integers in a key, as in the entry of an index.
    private static let usualKeyBytes = 40
    /// The positions of the columns by their names, and by those of their members.
    private let positions: [ArraySlice<UInt8>: Int]
    private let memberPositions: [ArraySlice<UInt8>: Int]
    private let evaluator: Evaluator?

    var rowPrefix: Key { paths[0].prefix }
    var indexes: ArraySlice<Path> { paths.dropFirst() }

    package init(schema: Bytes, text: Bytes, evaluator: Evaluator? = nil) throws(SQLError) {
        let invalid = SQLError(
            .dataCorrupted, "a table description in schema \(quoted(schema)) cannot be read",
            detail: "It begins with \(quoted(Bytes(text.prefix(100)))).",
            hint: "Update the extension if a newer one has written it. Otherwise restore its key.")
        guard let description = TableDescription(text) else { throw invalid }
        let positions = Dictionary(
            uniqueKeysWithValues: description.columns.enumerated().map { ($1.name[...], $0) })
        memberNames = description.members
        memberHeads = memberNames.map { Bytes(JSON(string: $0).text) + [ascii(":")] }
        memberPositions = Dictionary(
            uniqueKeysWithValues: memberNames.enumerated().map { ($1[...], $0) })
        initialValues = description.columns.map { description.layout.initialValues[$0.name] }
        let storage = description.layout.storage ?? description.name
        let base = Encoding.segment(name: schema) + "/".utf8 + Encoding.segment(name: storage)
        func resolve(_ names: [Bytes]) throws(SQLError) -> [Int] {
            let found = names.compactMap { positions[$0[...]] }
            guard found.count == names.count else { throw invalid }
            return found
        }
        var paths = [
            Path(
                name: description.keyName ?? [], columns: try resolve(description.key),
                isUnique: !description.key.isEmpty, isReady: true, prefix: Key(base + "/".utf8))
        ]
        indexesPrefix = Key(base + ".".utf8)
        for index in description.indexes {
            let prefix = Self.prefix(of: index, under: indexesPrefix)
            let columns = index.clauses.isComputed ? [] : try resolve(index.columns)
            paths.append(
                Path(
                    name: index.name, columns: columns, isUnique: index.isUnique,
                    isReady: index.isReady, prefix: prefix, clauses: index.clauses,
                    inputs: index.clauses.isDeclared ? [] : try resolve(index.inputs),
                    sortsNumbers: index.entryFormat == .second,
                    isOutdated: index.entryFormat == .first
                        && description.bestFormat(for: index) == .second))
        }
        self.schema = schema
        self.text = text
        fingerprint = Fingerprint(of: text)
        self.description = description
        self.positions = positions
        self.paths = paths
        self.evaluator = evaluator
        descriptionKey = Self.descriptionKey(schema, description.name)
    }

    static func prefix(of index: TableDescription.Index, under indexes: Key) -> Key {
        Key(indexes.bytes + Encoding.segment(name: index.segment) + "/".utf8)
    }

    static func descriptionKey(_ schema: Bytes, _ name: Bytes) -> Key {
        Key(descriptionsPrefix(schema).bytes + Encoding.segment(name: name))
    }

    static func descriptionsPrefix(_ schema: Bytes) -> Key {
        Key(Encoding.segment(name: schema) + "/.tables/".utf8)
    }

    func position(of column: Bytes) -> Int? { positions[column[...]] }

    func with(_ description: TableDescription) throws(SQLError) -> Table {
        try Table(schema: schema, text: description.text, evaluator: evaluator)
    }

    /// The same table after all its rows were rewritten.
    func withPlainRows(storage: Bytes?) throws(SQLError) -> Table {
        var plain = description
        plain.layout = RowLayout(storage: storage)
        plain.dropped.removeAll { position(of: $0) != nil }
        return try with(plain)
    }

    // MARK: Keys

    /// The prefix of a path and the segments of its first columns, without a final slash.
    func key(_ path: Path, leading values: some Sequence<SQLCell>) -> Key {
        var key = Bytes(capacity: path.prefix.bytes.count + Self.usualKeyBytes)
        key += path.prefix.bytes
        for (number, value) in zip(0..<path.width, values) {
            if number > 0 { key.append(ascii("/")) }
            let encoding = encoding(of: number, in: path)
            if encoding.isNumber {
                key += segment(value, of: number, in: path)
            } else {
                encoding.append(value, toKey: &key)
            }
        }
        return Key(key)
    }

    func segment(_ value: SQLCell, of element: Int, in path: Path) -> Bytes {
        let encoding = encoding(of: element, in: path)
        return path.sortsNumbers ? encoding.sortedSegment(value) : encoding.segment(value)
    }

    func encoding(of element: Int, in path: Path) -> Encoding {
        path.clauses.isComputed
            ? path.clauses.encodings[element] : description.columns[path.columns[element]].encoding
    }

    private func evaluate(
        _ text: Bytes, isPredicate: Bool = false, of index: Path, on cells: [SQLCell]
    ) throws(SQLError) -> SQLCell {
        guard let evaluator else { throw SQLError(.internalError, "no evaluator for an index") }
        return try evaluator(
            IndexFormula(table: self, index: index, text: text, isPredicate: isPredicate), cells)
    }

    /// The values that a row has in the elements of a path.
    private func values(in path: Path, of cells: [SQLCell]) throws(SQLError) -> [SQLCell] {
        guard path.clauses.isComputed else { return path.columns.map { cells[$0] } }
        return try path.clauses.expressions.map { text throws(SQLError) in
            try evaluate(text, of: path, on: cells)
        }
    }

    func key(_ path: Path, of cells: [SQLCell]) -> Key {
        key(path, leading: path.columns.lazy.map { cells[$0] })
    }

    /// The key of a row's entry in an index. It ends with the row key, unless it is unique.
    func entry(in index: Path, of cells: [SQLCell], rowKey: Key) throws(SQLError) -> Key? {
        if index.clauses.isDeclared { return nil }
        if let predicate = index.clauses.predicate,
            try evaluate(predicate, isPredicate: true, of: index, on: cells) != .integer(1)
        {
            return nil
        }
        var entry: Key
        if index.isUnique {
            let values = try values(in: index, of: cells)
            entry = key(index, leading: values)
            if index.clauses.hasEqualNulls || !values.contains(.null) { return entry }
            guard index.hasNullRows else { return nil }
        } else {
            entry = key(index, of: cells)
        }
        entry.bytes.append(ascii("/"))
        entry.bytes += rowKey.bytes.dropFirst(rowPrefix.bytes.count)
        return entry
    }

    func entry(in index: Path, of row: StoredRow) throws(SQLError) -> Key? {
        try entry(in: index, of: decode(row, columns: index.inputs), rowKey: row.key)
    }

    func pathEntry(in index: Path, of cells: [SQLCell], rowKey: Key) throws(SQLError) -> PathEntry?
    {
        try entry(in: index, of: cells, rowKey: rowKey).map {
            PathEntry(key: $0, value: rowKey.bytes, path: index, cells: cells)
        }
    }

    /// A row and its entries in all indexes.
    func entries(ofRow key: Key, value: Bytes, cells: [SQLCell]) throws(SQLError) -> [PathEntry] {
        var entries = [PathEntry(key: key, value: value, path: paths[0], cells: cells)]
        for index in indexes {
            if let entry = try pathEntry(in: index, of: cells, rowKey: key) {
                entries.append(entry)
            }
        }
        return entries
    }

    /// The columns whose values are part of a key; nil for a key of another table.
    package func columns(in key: Key) -> [Bytes]? {
        paths.first { key.bytes.starts(with: $0.prefix.bytes) }.map { path in
            let own = path.clauses.isComputed ? path.inputs : path.columns
            return (own + (path.isUnique(at: key) ? [] : paths[0].columns)).map {
                description.columns[$0].name
            }
        }
    }

    // MARK: Rows

    /// The cells of all columns, of which only the given ones and the key are filled.
    package func decode(_ row: StoredRow, columns wanted: [Int]) throws(SQLError) -> [SQLCell] {
        let members = columnValues(in: try object(of: row))
        var cells = [SQLCell](repeating: .null, count: members.count)
        for position in wanted + paths[0].columns where cells[position] == .null {
            let column = description.columns[position]
            guard let cell = members[position].map(column.encoding.cell) ?? .null else {
                throw mismatch(row, "has a value that does not fit column \(quoted(column.name))")
            }
            guard cell != .null || !column.isNotNull else {
                var error = mismatch(row, "has no value for NOT NULL column \(quoted(column.name))")
                error.state = .notNullViolation
                throw error
            }
            cells[position] = cell
        }
        // A lookup would miss such a row, and a scan would return it out of order.
        guard !paths[0].isUnique || key(paths[0], of: cells) == row.key else {
            throw mismatch(row, "belongs under the key \(quoted(key(paths[0], of: cells).bytes))")
        }
        return cells
    }

    /// The members of an old row that are not columns are kept.
    package func encode(_ cells: [SQLCell], replacing old: StoredRow?) throws(SQLError) -> Bytes {
        encode(cells, beside: try old.map(extraMembers) ?? [])
    }

    // Hot path: once for each written row.
    func encode(_ cells: [SQLCell], beside extra: [JSON.Member]) -> Bytes {
        var size = memberHeads.reduce(2) { $0 + $1.count + Self.usualValueBytes }
        for case .bytes(let bytes) in cells { size += bytes.count }
        var text = Bytes(capacity: size)
        text.append(ascii("{"))
        for position in 0..<min(cells.count, memberHeads.count) {
            if case .null = cells[position], initialValues[position] == nil { continue }
            if text.count > 1 { text.append(ascii(",")) }
            text += memberHeads[position]
            description.columns[position].encoding.append(cells[position], toRow: &text)
        }
        for (name, value) in extra {
            if text.count > 1 { text.append(ascii(",")) }
            text += JSON(string: Bytes(name)).text + [ascii(":")] + value.text
        }
        text.append(ascii("}"))
        return text
    }

    /// The members that a client has written beside the columns.
    func extraMembers(of row: StoredRow) throws(SQLError) -> [JSON.Member] {
        try object(of: row).members.filter {
            memberPositions[$0.name] == nil && positions[$0.name] == nil
                && !description.dropped.contains(Bytes($0.name))
        }
    }

    /// A row as it is stored without a layout.
    func plainValue(of row: StoredRow) throws(SQLError) -> Bytes {
        let stored = try object(of: row)
        var plain = JSONMembers()
        for case (let column, let value?) in zip(description.columns, columnValues(in: stored))
        where column.encoding == .json || !value.isNull {
            plain.members.append((column.name[...], value))
        }
        plain.members += try extraMembers(of: row)
        return Bytes(plain.json.text)
    }

    private func columnValues(in row: JSONMembers) -> [JSON?] {
        var (values, expected) = (initialValues, 0)
        for (name, value) in row.members {
            // Hot path: the members of most rows are in the order of the columns.
            let isExpected = expected < values.count && memberNames[expected][...] == name
            guard let position = isExpected ? expected : memberPositions[name] else { continue }
            values[position] = value
            expected = position + 1
        }
        return values
    }

    func object(of row: StoredRow) throws(SQLError) -> JSONMembers {
        guard let object = JSON(row.value).object else {
            throw mismatch(row, "is not a JSON object")
        }
        return object
    }

    func duplicate(in path: Path, _ cells: [SQLCell]) -> SQLError {
        let values: [SQLCell]
        do { values = try self.values(in: path, of: cells) } catch { return error }
        func list(_ texts: [Bytes]) -> String {
            texts.map { String(decoding: $0, as: UTF8.self) }.joined(separator: ", ")
        }
        let names =
            path.clauses.isComputed
            ? path.clauses.expressions : path.columns.map { description.columns[$0].name }
        let texts = values.enumerated().map { number, value in
            let member = encoding(of: number, in: path).member(value) ?? JSON(literal: "null")
            return member.string ?? Bytes(member.text)
        }
        var error = SQLError(
            .uniqueViolation, "duplicate key value violates unique constraint \(quoted(path.name))",
            detail: "Key (\(list(names)))=(\(list(texts))) already exists.",
            showing: path.prefix)
        error.constraint = path.name
        return error
    }

    private func mismatch(_ row: StoredRow, _ problem: String) -> SQLError {
        SQLError(
            .dataException, "the row with key \(quoted(row.key.bytes)) \(problem)",
            hint: "Correct or delete the value of this key through Martlet's HTTP interface.")
    }
}

/// A key with its value: a row, an index entry or a description.
package struct StoredRow: Equatable, Sendable {
    package var key: Key
    package var value: Bytes
    /// The version in the cluster; nil for a write of this transaction.
    package var version: UInt64?

    package init(key: Key, value: Bytes, version: UInt64?) {
        self.key = key
        self.value = value
        self.version = version
    }
}
