/// An index as its user has declared it. Its coding is stored and sent, and is frozen.
package import Base
package import QueryEngine
package import QuerySyntax

package struct IndexDefinition: Hashable, Sendable {
    /// An index that is declared again under its name has another id.
    package var id: Timestamp
    package let name: String
    package let prefix: Key
    package let columns: IndexColumns
    package let isUnique: Bool

    package init(
        id: Timestamp = .zero, name: String, prefix: Key, columns: [IndexColumn],
        isUnique: Bool = false
    ) throws(QueryMistake) {
        self.id = id
        self.name = name
        self.prefix = prefix
        self.columns = try IndexColumns(columns)
        self.isUnique = isUnique
        if isUnique, let list = self.columns.list {
            throw QueryMistake(
                .columns, list,
                "A unique index has no json column. Give the member an ordered type such as text, "
                    + "or leave unique out.")
        }
    }

    package var keys: KeyRange { KeyRange(prefix: prefix) }

    /// Whether the two differ at most in their ids.
    package func isSame(as other: IndexDefinition) -> Bool {
        var other = other
        other.id = id
        return other == self
    }

    package var encoded: Bytes {
        var bytes = Bytes()
        bytes.appendUInt64(id.rawValue)
        bytes.appendPrefixed(Bytes(name.utf8))
        bytes.appendPrefixed(prefix.bytes)
        bytes.append(flag: isUnique)
        bytes.appendVarint(UInt64(columns.declared.count))
        for column in columns.declared {
            bytes.appendPrefixed(column.name)
            bytes.appendPrefixed(Bytes(column.type.utf8))
            bytes.append(optional: column.path.map { Key($0) })
            bytes.append(flag: column.isDescending)
        }
        return bytes
    }

    package init(decoding bytes: Bytes) throws(DecodeError) {
        self = try UncheckedDefinition(decoding: bytes).checked()
    }
}

/// A decoded definition. Checking its columns takes most of the time, so a query may skip that.
struct UncheckedDefinition {
    private let id: Timestamp
    private let name: String
    private let prefix: Key
    private let isUnique: Bool
    private var columns: [IndexColumn] = []

    init(decoding bytes: Bytes) throws(DecodeError) {
        var cursor = ByteCursor(bytes)
        id = Timestamp(rawValue: try cursor.readUInt64())
        name = String(decoding: try cursor.readPrefixed(), as: UTF8.self)
        prefix = Key(try cursor.readPrefixed())
        isUnique = try cursor.readFlag()
        for _ in 0..<(try cursor.readVarint()) {
            columns.append(
                IndexColumn(
                    name: try cursor.readPrefixed(),
                    type: String(decoding: try cursor.readPrefixed(), as: UTF8.self),
                    path: try cursor.readOptionalKey()?.bytes, isDescending: try cursor.readFlag()))
        }
        try cursor.expectEnd()
    }

    func checked() throws(DecodeError) -> IndexDefinition {
        do throws(QueryMistake) {
            return try IndexDefinition(
                id: id, name: name, prefix: prefix, columns: columns, isUnique: isUnique)
        } catch {
            throw DecodeError(expected: "the columns of an index", offset: 0)
        }
    }
}

extension Bytes {
    mutating func append(flag: Bool) { append(flag ? 1 : 0) }

    mutating func append(optional key: Key?) {
        append(flag: key != nil)
        if let key { appendPrefixed(key.bytes) }
    }
}

extension ByteCursor {
    mutating func readFlag() throws(DecodeError) -> Bool {
        let byte = try readByte()
        guard byte <= 1 else { throw DecodeError(expected: "0 or 1", offset: offset) }
        return byte == 1
    }

    mutating func readOptionalKey() throws(DecodeError) -> Key? {
        try readFlag() ? Key(readPrefixed()) : nil
    }
}
