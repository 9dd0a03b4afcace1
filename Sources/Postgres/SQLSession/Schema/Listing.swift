/// The tables, sequences or types of a schema. One that is damaged, or has the format of a later
/// extension, does not hide the others.
package import Base

package struct Listing<Item> {
    package fileprivate(set) var items: [Item] = []
    package fileprivate(set) var unreadable: [(name: Bytes, text: Bytes, error: SQLError)] = []
}

extension SQLTransaction {
    /// Reads the newest state at every isolation level, as PostgreSQL reads its catalog.
    /// - Parameter name: the name for the rest of a key, or nil if such a key defines nothing.
    /// - Parameter parse: returns the item, and the key that it should have.
    func list<Item>(
        under prefix: Key, name: (Bytes) -> Bytes? = Encoding.name(ofSegment:),
        parse: (StoredRow) throws(SQLError) -> (Item, Key)
    ) throws(SQLError) -> Listing<Item> {
        var found = Listing<Item>()
        try forEach(under: prefix, of: nil, in: ReadView()) { page throws(SQLError) in
            for row in page {
                guard let name = name(Bytes(row.key.bytes.dropFirst(prefix.bytes.count))) else {
                    continue
                }
                do throws(SQLError) {
                    let (item, key) = try parse(row)
                    guard key == row.key, TextScan.isUTF8(row.value), !row.value.contains(0) else {
                        throw SQLError(
                            .dataCorrupted, "key \(quoted(row.key.bytes)) has a wrong definition",
                            hint: "Restore or delete it through Martlet's HTTP interface.")
                    }
                    found.items.append(item)
                } catch { found.unreadable.append((name, row.value, error)) }
            }
        }
        return found
    }

    package func descriptions(in schema: Bytes) throws(SQLError) -> Listing<Table> {
        try list(under: Table.descriptionsPrefix(schema)) { row throws(SQLError) in
            let table = try Table(schema: schema, text: row.value)
            return (table, table.descriptionKey)
        }
    }
}
