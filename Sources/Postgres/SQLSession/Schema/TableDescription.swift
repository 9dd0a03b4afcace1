/// The definition of a table as it is stored under `SCHEMA/.tables/NAME`; see docs/tables/sql.md.
///
/// PostgreSQL's catalog supplies the columns and checks, which are kept as it wrote them. The key
/// and the indexes exist only here, because a foreign table cannot have any.
package import Base
internal import JSONBytes

package struct TableDescription: Sendable {
    package struct Column: Sendable {
        package let name: Bytes
        package let encoding: Encoding
        package let isNotNull: Bool
        /// The type under which a node compares and groups the values as PostgreSQL does.
        package private(set) var comparableType: Bytes?
        fileprivate let json: JSON

        fileprivate init?(_ json: JSON) {
            guard let object = json.object, let name = object["name"]?.string,
                let encoding: Encoding = object["encoding"]?.word()
            else { return nil }
            self.name = name
            self.encoding = encoding
            self.json = json
            isNotNull = object["not_null"]?.bool == true
            let type = object["type"]?.string
            switch encoding {
            case .integer, .boolean, .date, .timestamp, .text, .padded, .bytes:
                comparableType = type
            // A node needs a precision.
            case .decimal: comparableType = type?.last == ascii(")") ? type : nil
            case .float32, .float64, .json, .label, .other: break
            }
        }
    }

    package enum Constraint: String, Sendable { case unique, primary }

    /// The second format sorts `numeric` and floats, and gives a unique index entries for its rows
    /// with a NULL. An index has it only where that makes a difference.
    ///
    /// An extension that knows only the first must not write such a table. It refuses an index
    /// without the member `segment`, so the second format has that inside `entries`. The format of
    /// the description stays, because the readers of rows outside SQL check it too.
    enum EntryFormat: Int64, Sendable { case first = 1, second }

    package struct Index: Sendable {
        package var name: Bytes
        /// The part of its keys after the name of the table and a dot.
        var segment: Bytes
        var entryFormat = EntryFormat.first
        var columns: [Bytes]
        package var isUnique: Bool
        /// The constraint that the index implements, if it was not made by `CREATE INDEX`.
        package var constraint: Constraint?
        /// An index that is not ready is maintained by writes and not used by reads.
        package var isReady = true
        package var clauses = IndexClauses()

        /// The columns on which its entries depend.
        var inputs: [Bytes] { columns + clauses.usedColumns }

        package init(name: Bytes, columns: [Bytes], isUnique: Bool, constraint: Constraint?) {
            self.name = name
            self.columns = columns
            self.isUnique = isUnique
            self.constraint = constraint
            segment = name
        }

        fileprivate init?(_ json: JSON) {
            guard let object = json.object, let name = object["name"]?.string,
                let segment = (object["entries"]?.object ?? object)["segment"]?.string,
                let columns = object["columns"]?.strings,
                let isUnique = object["unique"]?.bool, let clauses = IndexClauses(index: object),
                clauses.isDeclared ? !isUnique : clauses.isComputed ? isUnique : !columns.isEmpty
            else { return nil }
            self.init(
                name: name, columns: columns, isUnique: isUnique,
                constraint: object["constraint"]?.word())
            if let entries = object["entries"] {
                guard entries.object?["format"]?.integer == EntryFormat.second.rawValue,
                    object["segment"] == nil
                else { return nil }
                entryFormat = .second
            }
            self.segment = segment
            self.clauses = clauses
            isReady = object["state"]?.string == Bytes("ready".utf8) && !clauses.isDeclared
        }

        fileprivate var json: JSON {
            var object = JSONMembers()
            object.add("name", JSON(string: name))
            if entryFormat == .first {
                object.add("segment", JSON(string: segment))
            } else {
                var entries = JSONMembers()
                entries.add("format", JSON(literal: entryFormat.rawValue))
                entries.add("segment", JSON(string: segment))
                object.add("entries", entries.json)
            }
            object.add("columns", JSON(strings: columns))
            object.add("unique", JSON(literal: isUnique))
            if let constraint { object.add("constraint", JSON(string: constraint.rawValue)) }
            clauses.add(to: &object)
            let state = clauses.isDeclared ? "declared" : isReady ? "ready" : "building"
            object.add("state", JSON(string: state))
            return object.json
        }
    }

    package var name: Bytes
    /// Random, and new whenever the sequences start again, so that sessions drop cached numbers.
    package var generation: Bytes
    /// The first generation. Other servers recognize the table by it. A table that an early
    /// extension has stored lacks it, and the next two members.
    package var id: Bytes?
    /// nil until a column is added or renamed.
    var columnIDs: MemberIDs?
    /// Random, and new whenever a type of the table changes.
    var typesVersion: Bytes?
    /// True while the rows of a large table are deleted in batches. It cannot be used meanwhile.
    var isClearing = false
    package private(set) var columns: [Column] = []
    private var checks = JSON(array: [])
    /// The names of the checks that are `NOT VALID`.
    package private(set) var unvalidatedChecks: [Bytes] = []
    /// The columns of the row key. Without any, rows get generated keys.
    var key: [Bytes] = []
    package var keyName: Bytes?
    package var indexes: [Index] = []
    /// The foreign keys from and to this table, in the order in which they were added.
    package var foreignKeys: [ForeignKey] = []
    /// The names of foreign keys that were accepted with a warning. Both kinds share one stored
    /// list.
    package var unenforcedKeys: [Bytes] = []
    /// The names of the triggers that a server needs to write the table. They have no format of
    /// their own, so that the servers can be updated one by one.
    package var triggers: [Bytes] = []
    /// The names of dropped columns, whose members may remain in old rows.
    var dropped: [Bytes] = []
    var layout = RowLayout()

    /// Whether the keys and members have the names of the table and its columns.
    package var isPlain: Bool { layout.isPlain }
    /// The oldest format that can express the description; older readers refuse it. Format 2 adds
    /// layouts, and 3 and 4 add kinds of indexes. Format 5 adds `NOT VALID` checks, which an older
    /// reader would take for valid.
    private var format: Int64 {
        guard unvalidatedChecks.isEmpty else { return 5 }
        return indexes.map(\.clauses.format).reduce(isPlain ? 1 : 2, max)
    }

    init(name: Bytes, generation: Bytes) {
        self.name = name
        self.generation = generation
    }

    init?(_ text: Bytes) {
        guard let object = JSON(text).object,
            let layout = object["layout"].map(RowLayout.init) ?? RowLayout(),
            let name = object["name"]?.string, let generation = object["generation"]?.string,
            let key = object["key"]?.strings, let indexes = object["indexes"]?.array,
            let foreignKeys = object["foreign_keys"]?.array,
            let dropped = object["dropped"]?.strings
        else { return nil }
        self.init(name: name, generation: generation)
        self.key = key
        self.indexes = indexes.compactMap(Index.init)
        self.foreignKeys = foreignKeys.compactMap(ForeignKey.init)
        unenforcedKeys = foreignKeys.compactMap(\.string)
        self.dropped = dropped
        self.layout = layout
        (id, typesVersion) = (object["id"]?.string, object["types_version"]?.string)
        columnIDs = object["column_ids"].flatMap(MemberIDs.init)
        triggers = object["triggers"]?.strings ?? []
        keyName = object["key_name"]?.string
        isClearing = object["state"]?.string != Bytes("ready".utf8)
        guard self.indexes.count == indexes.count, adopt(catalog: text),
            object["format"]?.integer == format, Set(members).count == columns.count,
            self.foreignKeys.count + unenforcedKeys.count == foreignKeys.count
        else { return nil }
    }

    /// Takes the members `columns`, `checks` and `unvalidated` of a JSON object. Returns false if
    /// they are invalid.
    mutating func adopt(catalog: Bytes) -> Bool {
        guard let object = JSON(catalog).object, let columns = object["columns"]?.array,
            let checks = object["checks"], checks.array != nil
        else { return false }
        self.columns = columns.compactMap(Column.init)
        self.checks = checks
        unvalidatedChecks = object["unvalidated"]?.strings ?? []
        return Set(self.columns.map(\.name)).count == columns.count
    }

    /// The format in which an index is built: the second, if its entries could differ in that.
    func bestFormat(for index: Index) -> EntryFormat {
        guard !index.clauses.isDeclared else { return .first }
        let own = columns.filter { index.columns.contains($0.name) }
        let encodings = index.clauses.isComputed ? index.clauses.encodings : own.map(\.encoding)
        let allowsNulls = index.clauses.isComputed || own.contains { !$0.isNotNull }
        let omitsNulls = index.isUnique && !index.clauses.hasEqualNulls && allowsNulls
        return omitsNulls || encodings.contains(where: \.isNumber) ? .second : .first
    }

    /// The member of each column in a stored row.
    var members: [Bytes] { columns.map { layout.member(of: $0.name) } }

    var text: Bytes {
        var object = JSONMembers()
        object.add("format", JSON(literal: format))
        object.add("name", JSON(string: name))
        object.add("generation", JSON(string: generation))
        object.add("state", JSON(string: isClearing ? "clearing" : "ready"))
        object.add("columns", JSON(array: columns.map(\.json)))
        object.add("checks", checks)
        if !unvalidatedChecks.isEmpty {
            object.add("unvalidated", JSON(strings: unvalidatedChecks))
        }
        object.add("key", JSON(strings: key))
        if let keyName { object.add("key_name", JSON(string: keyName)) }
        object.add("indexes", JSON(array: indexes.map(\.json)))
        let names = unenforcedKeys.map { JSON(string: $0) }
        object.add("foreign_keys", JSON(array: names + foreignKeys.map(\.json)))
        object.add("dropped", JSON(strings: dropped))
        if !isPlain { object.add("layout", layout.json) }
        if let id { object.add("id", JSON(string: id)) }
        if let columnIDs { object.add("column_ids", columnIDs.json) }
        if let typesVersion { object.add("types_version", JSON(string: typesVersion)) }
        if !triggers.isEmpty { object.add("triggers", JSON(strings: triggers)) }
        return Bytes(object.json.text)
    }
}

extension JSON {
    func word<Word: RawRepresentable<String>>() -> Word? {
        string.flatMap { Word(rawValue: String(decoding: $0, as: UTF8.self)) }
    }
}
