/// The guards of a table: keys that stand in for its description in a commit.
///
/// Nodes up to 0.4.0 hold a compared key exclusively until the commit is on disk. If all commits
/// compared the description, a table would take one commit per sync. So every change of the
/// description also writes its hash to each guard, and a commit compares one of them.
internal import Base

extension Table {
    static let guardsFolder = Bytes("/.guards/".utf8)

    var guardKeys: [Key] { (0..<Limits.sqlGuardsPerTable).map(guardKey) }

    var guardValue: Bytes { Bytes((fingerprint.high.hex + fingerprint.low.hex).utf8) }

    func guardKey(_ number: Int) -> Key {
        var key = Encoding.segment(name: schema) + Self.guardsFolder
        key += Encoding.segment(name: description.name) + "/".utf8
        key.append(UInt64(number), digits: 2)
        return Key(key)
    }
}

/// The guards that one commit compares in place of descriptions.
struct GuardChoice {
    /// The comparison of a guard, by the key of its description.
    private var replacements: [Key: (original: Comparison, guard: Comparison)] = [:]

    /// Replaces nothing.
    init() {}

    /// - Parameter seed: differs between commits, so that they spread over the guards.
    init(_ tables: some Sequence<Table>, seed: Bytes, written: WrittenTables) {
        let number = Int(Fingerprint(of: seed).low % UInt64(Limits.sqlGuardsPerTable))
        for table in tables {
            let demand = written.guardVersion(of: table).map(KeyDemand.version)
            replacements[table.descriptionKey] = (
                table.comparison,
                Comparison(
                    key: table.guardKey(number), expectation: demand ?? .value(table.guardValue))
            )
        }
    }

    func replace(_ comparison: Comparison) -> Comparison {
        guard case .value = comparison.expectation, let known = replacements[comparison.key],
            known.original == comparison
        else {
            return comparison
        }
        return known.guard
    }

    /// The key of the description if this is a guard, and otherwise the key itself.
    func original(of key: Key) -> Key {
        replacements.first { $0.value.guard.key == key }?.key ?? key
    }
}
