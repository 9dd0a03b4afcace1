/// Copies values from and to C. Results go into PostgreSQL's current memory context.
internal import Base
internal import CPostgres
private import Glibc
internal import SQLSession

extension Bytes {
    init(c text: UnsafePointer<CChar>) {
        self.init(UnsafeRawBufferPointer(start: text, count: strlen(text)))
    }
}

extension ClusterAccess {
    init(_ cluster: UnsafePointer<MartletCluster>) {
        func file(_ path: UnsafePointer<CChar>) -> Bytes? { path[0] == 0 ? nil : Bytes(c: path) }
        self.init(
            urls: Bytes(c: cluster.pointee.urls), tokenFile: file(cluster.pointee.token_file),
            authorityFile: file(cluster.pointee.tls_ca),
            copiedSchema: cluster.pointee.copied_schema.map(Bytes.init(c:)))
    }
}

extension SQLCell {
    init(_ cell: MartletCell) {
        switch cell.kind {
        case CELL_INTEGER: self = .integer(cell.integer)
        case CELL_BYTES:
            self = .bytes(Bytes(UnsafeRawBufferPointer(start: cell.bytes, count: cell.length)))
        default: self = .null
        }
    }
}

func allocate<Element>(_: Element.Type, count: Int) throws(SQLError) -> UnsafeMutablePointer<
    Element
> {
    guard let memory = martlet_host_allocate(MemoryLayout<Element>.stride * count) else {
        throw SQLError(.outOfMemory, "out of memory", hint: "Read fewer or smaller rows at once.")
    }
    return memory.bindMemory(to: Element.self, capacity: count)
}

func exported<Element, Result>(
    _ elements: [Element], _ convert: (Element) throws(SQLError) -> Result
) throws(SQLError) -> UnsafeMutablePointer<Result> {
    let result = try allocate(Result.self, count: elements.count)
    for (offset, element) in elements.enumerated() {
        (result + offset).initialize(to: try convert(element))
    }
    return result
}

/// The bytes, followed by a zero.
func exported(_ bytes: Bytes) throws(SQLError) -> UnsafePointer<CChar> {
    let result = try allocate(CChar.self, count: bytes.count + 1)
    UnsafeMutableRawBufferPointer(start: result, count: bytes.count).copyBytes(from: bytes)
    result[bytes.count] = 0
    return UnsafePointer(result)
}

/// A key as valid text, for a message.
func printable(_ key: Key) -> Bytes {
    if TextScan.isUTF8(key.bytes), !key.bytes.contains(0) { return key.bytes }
    return Bytes(String(decoding: key.bytes.map { $0 == 0 ? 0xFF : $0 }, as: UTF8.self).utf8)
}

func exported(_ texts: [Bytes]) throws(SQLError) -> MartletTexts {
    let pointers = try exported(texts) { text throws(SQLError) -> UnsafePointer<CChar>? in
        try exported(text)
    }
    return MartletTexts(texts: pointers, count: Int32(clamping: texts.count))
}

func exported(_ row: StoredRow, of table: Table, columns: [Int]) throws(SQLError) -> MartletRow {
    MartletRow(
        key: try exported(printable(row.key)),
        cells: try exported(cells: try table.decode(row, columns: columns)))
}

func exported(cells: [SQLCell]) throws(SQLError) -> UnsafeMutablePointer<MartletCell> {
    try exported(cells) { cell throws(SQLError) in
        switch cell {
        case .null: MartletCell()
        case .integer(let value):
            MartletCell(kind: CELL_INTEGER, integer: value, bytes: nil, length: 0)
        case .bytes(let bytes):
            MartletCell(
                kind: CELL_BYTES, integer: 0, bytes: try exported(bytes), length: bytes.count)
        }
    }
}

func exported(_ table: Table, number: Int64) throws(SQLError) -> MartletDescription {
    let description = table.description
    let columns = try exported(description.columns) { column throws(SQLError) in
        MartletColumn(
            name: try exported(column.name),
            encoding: try exported(Bytes(column.encoding.rawValue.utf8)),
            is_comparable: column.comparableType != nil)
    }
    let constraints = [.primary] + description.indexes.map(\.constraint)
    let paths = try exported(Array(zip(table.paths, constraints))) { pair throws(SQLError) in
        let (path, constraint) = pair
        return MartletPath(
            name: try exported(path.name), column_count: Int32(path.columns.count),
            columns: try exported(path.columns) { Int32($0) }, is_unique: path.isUnique,
            is_ready: path.isReady, sorts_numbers: path.sortsNumbers,
            has_null_rows: path.hasNullRows, is_outdated: path.isOutdated,
            constraint: constraint.map { $0 == .primary ? FOR_PRIMARY_KEY : FOR_UNIQUE }
                ?? FOR_NO_CONSTRAINT, clauses: try exported(path.clauses))
    }
    return MartletDescription(
        id: number, name: try exported(description.name),
        generation: try exported(description.generation),
        identity: try exported(description.id ?? []),
        column_count: Int32(description.columns.count), path_count: Int32(table.paths.count),
        foreign_key_count: Int32(description.foreignKeys.count), columns: columns, paths: paths,
        unenforced_keys: try exported(description.unenforcedKeys),
        unvalidated_checks: try exported(description.unvalidatedChecks),
        triggers: try exported(description.triggers), is_plain: description.isPlain)
}

func positions(_ values: UnsafePointer<Int32>, count: Int32) -> [Int] {
    UnsafeBufferPointer(start: values, count: Int(count)).map { Int($0) }
}

extension Listing {
    /// Exports the name and the problem of each unreadable item, and returns the others.
    func items(reporting result: UnsafeMutablePointer<MartletTexts>) throws(SQLError) -> [Item] {
        result.pointee = try exported(
            unreadable.flatMap { name, _, error in
                let problem = [error.message, error.hint].compactMap { $0 }.joined(separator: ". ")
                return [printable(Key(name)), Bytes(problem.utf8)]
            })
        return items
    }
}
