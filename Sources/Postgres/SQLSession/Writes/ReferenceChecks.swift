/// What a commit checks for its foreign keys: the parents of its rows still exist, and the keys
/// that it removes have no new children. The protocol is in docs/dev/foreign-keys.md.
internal import Base

struct ReferenceChecks {
    private(set) var parents: [Comparison] = []
    private var parentPaths: Set<KeyRange> = []
    private var removals: [(link: TableLink, references: [[SQLCell]])] = []
    private let reader: SQLTransaction

    /// Also makes the transaction rely on the descriptions of the tables that were checked.
    init(of transaction: SQLTransaction) throws(SQLError) {
        reader = transaction.reader()
        let buffer = transaction.buffer
        var (tables, seen) = ([Table](), Set<ObjectIdentifier>())
        func isRedefined(_ table: Table) -> Bool {
            buffer.change(of: table.descriptionKey).map { $0.value != table.text } ?? false
        }
        for entry in buffer.entries {
            switch entry {
            case .parent(let link, let key):
                parents.append(Comparison(key: key, expectation: .present))
                parentPaths.insert(KeyRange(prefix: link.parentPath.prefix))
                tables.append(link.parent)
            case .removal(let link, _, let since)
            where isRedefined(link.child) || isRedefined(link.parent):
                if transaction.original(of: link.child) != nil {
                    try transaction.buffer.append(
                        .watch(link.child.rowPrefix, since: since), at: Stamp())
                }
                tables.append(link.child)
            case .removal(let link, let values, _)
            where buffer.change(of: link.parentKey(values))?.value == nil:
                if let position = removals.firstIndex(where: { $0.link == link }) {
                    removals[position].references.append(values)
                } else {
                    removals.append((link, [values]))
                    tables.append(link.child)
                }
            default: break
            }
        }
        for table in tables
        where seen.insert(ObjectIdentifier(table)).inserted && !transaction.hasDefined(table) {
            try transaction.rely(on: table, at: Stamp())
        }
    }

    var isEmpty: Bool { parents.isEmpty && removals.isEmpty }
    var hasRemovals: Bool { !removals.isEmpty }

    /// The advice for a commit that has met a conflict at each attempt.
    var hint: String? {
        removals.first { !$0.link.isIndexed }.map {
            "Create an index on the columns of foreign key \(quoted($0.link.key.name)), "
                + "and repeat the transaction."
        }
    }

    /// Throws a conflict unless the checks hold. They then keep holding as long as the returned
    /// keys and ranges are as at the version of the view.
    func confirm(in view: ReadView) throws(SQLError) -> (keys: [Key], ranges: Set<KeyRange>) {
        try reader.confirm(parents)
        let hasManyParents = parents.count > Limits.sqlReferencesPerCommit
        var ranges = hasManyParents ? parentPaths : []
        for (link, references) in removals {
            let found = try link.findChild(of: references, in: reader, view: view)
            if let row = found.row { throw .conflict(on: row.key) }
            let fits = ranges.count + found.ranges.count <= Limits.sqlReferencesPerCommit
            ranges.formUnion(fits ? found.ranges : [KeyRange(prefix: link.child.rowPrefix)])
        }
        return (hasManyParents ? [] : parents.map(\.key), ranges)
    }
}
