/// Finds nested members by paths such as `user.name` or `tags.0`.
///
/// A dot may also belong to a name, so `{"a.b":1}` and `{"a":{"b":1}}` both have the path `a.b`. If
/// a value has both, the longer last name counts. Each object on a path is scanned once per row.
internal import Base
internal import JSONBytes

struct PathReader {
    /// A path, or its beginning up to a dot.
    private struct Node {
        let path: Bytes
        var token: JSONScanner.Token?
        /// The node in which the token was found; nil for the whole value.
        var parent: Int?
    }

    static let dot = UInt8(ascii: ".")

    /// In ascending order, so that each node follows its parents.
    private var nodes: [Node]
    private let parents: [Int]
    private let table: MemberTable
    let targets: [(column: Int, node: Int)]
    /// The path of the current member. Its memory is reused.
    private var path = Bytes()

    /// nil without columns.
    init?(_ columns: [(path: Bytes, column: Int)]) {
        guard !columns.isEmpty else { return nil }
        var beginnings = Set<Bytes>()
        for (path, _) in columns {
            for end in path.indices where path[end] == Self.dot {
                beginnings.insert(Bytes(path[..<end]))
            }
        }
        let paths = beginnings.union(columns.map(\.path)).sorted { Key($0) < Key($1) }
        let table = MemberTable(paths.enumerated().map { ($1, $0) })
        self.table = table
        nodes = paths.map { Node(path: $0) }
        parents = paths.indices.filter { beginnings.contains(paths[$0]) }
        targets = columns.compactMap { path, column in
            path.withUnsafeBytes { table.column(named: $0) }.map { (column, $0) }
        }
    }

    /// - Parameter value: a well-formed JSON object.
    mutating func read(_ value: UnsafeRawBufferPointer) {
        for index in nodes.indices { nodes[index].token = nil }
        scan(value, at: 0, of: nil)
        for parent in parents {
            guard let token = nodes[parent].token else { continue }
            scan(UnsafeRawBufferPointer(rebasing: value[token.range]), at: token.start, of: parent)
        }
    }

    func token(of node: Int) -> JSONScanner.Token? { nodes[node].token }

    private mutating func scan(_ text: UnsafeRawBufferPointer, at offset: Int, of parent: Int?) {
        guard let scanner = JSONScanner(text) else { return }
        path.removeAll(keepingCapacity: true)
        if let parent {
            path += nodes[parent].path
            path.append(Self.dot)
        }
        let stem = path.count
        func note(_ token: JSONScanner.Token) {
            defer { path.removeLast(path.count - stem) }
            guard let node = path.withUnsafeBytes({ table.column(named: $0) }),
                nodes[node].token == nil || nodes[node].parent == parent
            else { return }
            nodes[node].parent = parent
            nodes[node].token = .init(
                start: offset + token.start, end: offset + token.end, hasEscapes: token.hasEscapes)
        }
        var index: UInt64 = 0
        _ = scanner.forEachElement { element in
            path.appendDecimal(index)
            index += 1
            note(element)
        }
        _ = scanner.forEachMember { name, token in
            if path.append(name, of: text) { note(token) }
        }
    }
}
