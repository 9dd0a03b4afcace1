/// Keeps a command from changing a SQL table apart from its indexes and foreign keys.
///
/// The rows are below `shop/users/`, the index entries below `shop/users.`, and only the table's
/// description connects them. History: (1) an undo restores the rows, (2) the index keeps its later
/// entries, (3) a lookup misses a row, and a unique column accepts a duplicate.
internal import API
package import Base
internal import HTTPCore
internal import JSONBytes
internal import Settings
internal import Terminal

package struct SQLTables {
    private struct Table {
        let descriptionKey: Key
        let version: UInt64
        let name: String
        /// The rows and the index entries.
        let ranges: [KeyRange]
        /// Whether it has an index with entries, or a foreign key from or to it.
        let isLinked: Bool
    }

    /// The number of schemas that a command looks up, with a request each. A file with more first
    /// folders has an id there, and would otherwise cost a request for each key.
    private static let schemasMax = 100
    private static let slash = UInt8(ascii: "/")

    private let server: NodeClient
    /// The tables that the import must not write, by the prefix of their schema.
    private var protected: [ArraySlice<UInt8>: [Table]] = [:]

    package init(at server: NodeClient) { self.server = server }

    /// Fails if a change of this range would concern such a table, and not its whole schema.
    /// - Parameters:
    ///   - version: the state that an undo restores. Its rows may not fit a later definition.
    ///   - advice: returns the command that works, for the prefix of the schema.
    package func refuseSeparation(
        in range: KeyRange, version: UInt64? = nil, advice: (String) -> String
    ) async throws(CommandFailure) {
        let schemas = Self.schemas(atEndsOf: range).filter {
            !range.covers(KeyRange(prefix: Key(Bytes($0))))
        }
        try await refuseSeparation(in: range, of: schemas, version: version, advice: advice)
    }

    /// Fails if a change of some rows of this range could concern such a table. That also separates
    /// them within a whole schema, so the first folders of a wider range are examined too.
    package func refuseSeparation(ofRowsIn range: KeyRange, advice: String)
        async throws(CommandFailure)
    {
        var schemas = Self.schemas(atEndsOf: range)
        if !schemas.contains(where: { KeyRange(prefix: Key(Bytes($0))).covers(range) }) {
            let query = "delimiter=/&keys_only=true&limit=\(Self.schemasMax)"
            let folders = try await server.page(of: range, query).objects("common_prefixes")
            schemas.formUnion(folders.compactMap { $0.bytes("prefix")?[...] })
        }
        try await refuseSeparation(in: range, of: schemas, version: nil) { _ in advice }
    }

    private static func schemas(atEndsOf range: KeyRange) -> Set<ArraySlice<UInt8>> {
        Set([range.start, range.end].compactMap { $0.flatMap(schema) })
    }

    private func refuseSeparation(
        in range: KeyRange, of schemas: Set<ArraySlice<UInt8>>, version: UInt64?,
        advice: (String) -> String
    ) async throws(CommandFailure) {
        for schema in schemas where range.overlaps(KeyRange(prefix: Key(Bytes(schema)))) {
            for table in try await tables(in: schema) {
                // One damaged description has to be repairable.
                let hasDescription =
                    range.contains(table.descriptionKey)
                    && range != KeyRange(only: table.descriptionKey)
                guard hasDescription || table.ranges.contains(where: range.overlaps),
                    table.isLinked || table.version > version ?? .max
                else { continue }
                throw refusal(table, advice: advice(String(decoding: schema, as: UTF8.self)))
            }
        }
    }

    /// Fails if an import would write such a table. The export of a whole schema has each
    /// description before its rows, and may add what is missing unless it `replaces` values.
    package mutating func refuseSeparation(
        byImportOf keys: [Bytes], replaces: Bool
    ) async throws(CommandFailure) {
        for key in keys.lazy.map({ Key($0) }) {
            guard let schema = Self.schema(of: key),
                key.bytes[schema.endIndex...].contains(Self.slash)
            else { continue }
            if protected[schema] == nil, protected.count < Self.schemasMax {
                protected[schema] = try await tables(in: schema).filter(\.isLinked)
            }
            for table in protected[schema] ?? [] {
                if key == table.descriptionKey, !replaces {
                    protected[schema]?.removeAll { $0.descriptionKey == key }
                } else if key == table.descriptionKey
                    || table.ranges.contains(where: { $0.contains(key) })
                {
                    throw refusal(table, advice: "load the rows in PostgreSQL, with \\copy")
                }
            }
        }
    }

    private func refusal(_ table: Table, advice: String) -> CommandFailure {
        let rest = table.isLinked ? "its indexes or foreign keys" : "its newer definition"
        return CommandFailure(
            .usage, "sql_table", "this would separate the SQL table \(table.name) from \(rest)",
            advice: advice)
    }

    /// The first folder of a key, with its slash.
    private static func schema(of key: Key) -> ArraySlice<UInt8>? {
        key.bytes.firstIndex(of: slash).map { key.bytes[...$0] }
    }

    private func tables(in schema: ArraySlice<UInt8>) async throws(CommandFailure) -> [Table] {
        guard server.space == .versioned else { return [] }
        let folder = Base64.encodeForURL(Bytes(schema) + ".tables/".utf8)
        let query = "prefix_base64=" + String(decoding: folder, as: UTF8.self)
        let response = try await server.exchange("GET", server.target("scan", [query]))
        // A token for one folder cannot tell, and a restore that continues has been checked.
        if response.status == 403 || ServerProblem(response).code == ProblemCode.restoring.rawValue
        {
            return []
        }
        var page = try server.answer(server.success(response, changes: .nothing).body)
        var entries = page.objects("entries")
        while let cursor = page.text("next_cursor") {
            page = try await server.page(from: cursor)
            entries += page.objects("entries")
        }
        return entries.compactMap { Self.table(describedBy: $0, in: Bytes(schema)) }
    }

    private static func table(describedBy entry: AnswerObject, in schema: Bytes) -> Table? {
        // A value that is no description has no table to protect, because SQL cannot use it. An
        // `AnswerObject` would also refuse a valid one in which a default exceeds 64 bits.
        guard let description = JSON(entry.bytes("value") ?? []).object,
            let key = entry.bytes("key"), let version = UInt64(entry.text("version") ?? ""),
            let name = description.text("name")
        else { return nil }
        let foreignKeys = description["foreign_keys"]?.array ?? []
        let indexes = description["indexes"]?.array ?? []
        let stem = schema + segment(description["layout"]?.object?.text("storage") ?? name)
        return Table(
            descriptionKey: Key(key), version: version,
            name: String(decoding: schema.dropLast(), as: UTF8.self) + "." + name,
            ranges: ["/", "."].map { KeyRange(prefix: Key(stem + $0.utf8)) },
            // A foreign key that is not enforced is stored as its name alone.
            isLinked: foreignKeys.contains { $0.object != nil }
                || indexes.contains { $0.object?.text("state") != "declared" })
    }

    /// A name as it is written in keys; see "Keys" in docs/reference/sql.md.
    private static func segment(_ name: String) -> Bytes {
        name.utf8.flatMap { byte -> Bytes in
            let isLetter = (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte | 0x20)
            if isLetter || byte >= 0x80 || "0123456789-_@:".utf8.contains(byte) { return [byte] }
            return Bytes("~\(byte < 16 ? "0" : "")\(String(byte, radix: 16, uppercase: true))".utf8)
        }
    }
}
