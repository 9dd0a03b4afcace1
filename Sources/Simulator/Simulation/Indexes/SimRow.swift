/// The rows and the indexes of worlds with indexes. The model shares only the JSON parser with the
/// node.
internal import API
internal import Base
internal import JSONBytes
internal import QueryEngine

/// A member of a row, or a cell of a result. NULL is above all others.
enum SimCell: Hashable, Comparable, CustomStringConvertible {
    case number(tenths: Int)
    case text(String)
    case null

    init(_ value: JSONValue) {
        if let text = value.text {
            self = .text(String(decoding: text, as: UTF8.self))
        } else if let tenths = value.fraction.map({ Int64($0 * 10) })
            ?? value.signed.map({ $0 * 10 })
        {
            self = .number(tenths: Int(tenths))
        } else {
            self = .null
        }
    }

    /// A constant with at most one decimal place; nil if it is no number.
    init?(number text: String) {
        guard let digits = Int(text.filter { $0 != "." }) else { return nil }
        self = .number(tenths: text.contains(".") ? digits : digits * 10)
    }

    var tenths: Int? { if case .number(let tenths) = self { tenths } else { nil } }
    var text: String? { if case .text(let text) = self { text } else { nil } }

    var description: String {
        tenths.map { "\($0 / 10)" } ?? text.map { String($0.prefix(24)) } ?? "null"
    }
}

enum SimColumn: String, CaseIterable {
    case city, n, tags, mail
    /// `mail` with its capitals, which an index of `mail` must not serve.
    case exact
    case key = "_key"

    var member: String { self == .exact ? Self.mail.rawValue : rawValue }

    var declared: SimFields {
        let type: SimJSON =
            switch self {
            case .city, .exact, .key: "text"
            case .n: "int64"
            case .tags: "json"
            case .mail: "text_lower"
            }
        return ["name": .text(rawValue), "type": type]
            + (self == .exact ? ["path": .text(member)] : [:])
    }
}

struct SimOrder: Equatable {
    var column: SimColumn
    var isDescending = false

    static func up(_ column: SimColumn) -> SimOrder { SimOrder(column: column) }
    static func down(_ column: SimColumn) -> SimOrder { .init(column: column, isDescending: true) }
}

struct SimRow {
    /// The range of all rows. Other clients have no keys in it.
    static let keys = KeyRange(prefix: Key(utf8: "x"))

    let key: String
    let version: UInt64
    private(set) var members: [String: SimCell] = [:]
    /// The elements of the row's only list.
    private(set) var elements: [SimCell] = []
    private var isObject = false

    init(_ key: Key, version: UInt64, _ value: Bytes) {
        (self.key, self.version) = (String(decoding: key.bytes, as: UTF8.self), version)
        do throws(Problem) {
            try JSONValue.read(value) { (object) throws(Problem) in try read(object) }
        } catch {
            // A scenario may write any bytes.
            isObject = false
        }
    }

    private mutating func read(_ object: JSONValue) throws(Problem) {
        guard object.kind == .object else { return }
        isObject = true
        try object.forEachMember { (name, member) throws(Problem) in
            members[String(decoding: name, as: UTF8.self)] = SimCell(member)
            guard member.kind == .array else { return }
            try member.forEachElement { elements.append(SimCell($0)) }
        }
    }

    /// nil if the member has another type.
    subscript(column: SimColumn) -> SimCell? {
        guard column != .key else { return .text(key) }
        guard isObject else { return nil }
        let cell = members[column.member] ?? .null
        return switch (column, cell) {
        case (_, .null), (.tags, _), (.n, .number), (.city, .text), (.exact, .text): cell
        case (.mail, .text(let text)): .text(text.lowercased())
        default: nil
        }
    }
}

struct SimIndex {
    static let plain = [
        SimIndex(name: "city", columns: [.up(.city)]),
        SimIndex(name: "best", columns: [.up(.city), .down(.n)]),
        SimIndex(name: "rank", columns: [.up(.n), .down(.city)]),
        SimIndex(name: "tags", columns: [.up(.tags), .down(.n)]),
        SimIndex(name: "local", columns: [.up(.city), .up(.tags)]),
        SimIndex(name: "part", prefix: "x/b", columns: [.down(.n)]),
        // This index also covers the keys of all other clients, and those of restores.
        SimIndex(name: "all", prefix: "", columns: [.up(.n)]),
    ]
    static let unique = [
        SimIndex(name: "mail", columns: [.up(.mail)], isUnique: true),
        SimIndex(name: "pair", columns: [.down(.mail), .up(.city)], isUnique: true),
        SimIndex(name: "tenant", prefix: "x/b", columns: [.up(.mail)], isUnique: true),
    ]
    static let plainWithScopes = [
        SimIndex(name: "open", columns: [.up(.city)], conditions: [positive]),
        SimIndex(name: "own", columns: [.down(.n)], isPerFolder: true),
        SimIndex(
            name: "marked", columns: [.up(.n), .down(.city)],
            conditions: [
                SimCondition(column: .tags, test: .contains, constants: ["p"]),
                SimCondition(column: .city, test: .notNull),
            ], isPerFolder: true),
    ]
    static let uniqueWithScopes = [
        SimIndex(name: "live", columns: [.up(.mail)], conditions: [positive], isUnique: true),
        SimIndex(name: "folder", columns: [.up(.mail)], isPerFolder: true, isUnique: true),
        // Nearly all rows are in the folder `/`, so that every split divides it.
        SimIndex(
            name: "both", prefix: "x", columns: [.up(.mail)], conditions: [positive],
            isPerFolder: true, isUnique: true),
    ]
    private static let positive = SimCondition(column: .n, test: .gt, constants: ["0"])

    var name: String
    var prefix = "x/"
    var columns: [SimOrder]
    var conditions: [SimCondition] = []
    var isPerFolder = false
    var isUnique = false

    var keys: KeyRange { KeyRange(prefix: Key(utf8: prefix)) }

    /// Rows can be duplicates only if this is equal.
    func folder(of key: String) -> String {
        let rest = key.dropFirst(prefix.count)
        return isPerFolder ? rest.firstIndex(of: "/").map { String(rest[...$0]) } ?? "" : ""
    }

    func selects(_ row: SimRow) -> Bool { conditions.allSatisfy { $0.holds(for: row) } }

    var body: SimFields {
        let declared = columns.map { $0.column.declared + ["descending": .flag($0.isDescending)] }
        return [
            "prefix": .text(prefix), "columns": .objects(declared), "unique": .flag(isUnique),
            "where": .objects(conditions.map { $0.column.declared + $0.comparison }),
            "per_folder": .flag(isPerFolder),
        ]
    }

    /// The keys of the rows that are odd, or have the cells of another row.
    func offenders(among rows: [SimRow]) -> [String] {
        var odd: [String] = []
        var holders: [[SimCell]: [String]] = [:]
        for row in rows {
            let cells = columns.compactMap { row[$0.column] }
            let isLong = cells.contains { $0.text?.utf8.count ?? 0 > Limits.indexCellBytes }
            if conditions.contains(where: { row[$0.column] == nil }) {
                odd.append(row.key)
            } else if !selects(row) {
                continue
            } else if cells.count < columns.count || isLong {
                odd.append(row.key)
            } else if !cells.contains(.null) {
                holders[cells + [.text(folder(of: row.key))], default: []].append(row.key)
            }
        }
        return (odd + holders.values.filter { $0.count > 1 }.joined()).sorted()
    }
}
