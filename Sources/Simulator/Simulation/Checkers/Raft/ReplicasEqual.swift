/// Replicas that have applied the same entries hold the same data, byte for byte, except for values
/// that expire.
internal import Base
internal import Raw
package import Replication
package import Storage

package struct ReplicasEqual {
    /// Describes a difference between the first engine and any other; nil if all are equal.
    /// - Parameter spans: the keys to compare; nil for all.
    package static func difference(
        _ engines: [any KeyValueEngine], in spans: [KeySpan]? = nil
    ) throws(StorageError) -> String? {
        guard let first = engines.first else { return nil }
        let spans = spans ?? ColumnFamily.allCases.map { KeySpan($0, .all) }
        let wanted = try content(of: first, in: spans)
        for (number, engine) in engines.enumerated().dropFirst() {
            let found = try content(of: engine, in: spans)
            if found == wanted { continue }
            let keys = Set(wanted.keys).union(found.keys).sorted { $0 < $1 }
            let differing = keys.filter { wanted[$0] != found[$0] }.map(\.shown)
            return "node \(number) differs from node 0 at \(differing.joined(separator: " "))"
        }
        return nil
    }

    static func content(
        of engine: any KeyValueEngine, in spans: [KeySpan]
    ) throws(StorageError) -> [Key: Bytes] {
        var content: [Key: Bytes] = [:]
        for span in spans {
            let (family, range) = (span.family, span.range)
            let name = Bytes("\(family) ".utf8)
            _ = try engine.view().scan(family, range, reverse: false, tier: .disk) { key, value in
                // A replica that installed a snapshot keeps this marker until its next apply.
                if family == .meta, key.starts(with: Bytes("staged/".utf8)) { return .more }
                // Replicas drop expired values at different times.
                if family == .raw, RawRecord.isExpired(value, at: .latest) { return .more }
                content[Key(name + Bytes(key))] = Bytes(value)
                return .more
            }
        }
        return content
    }
}

extension WallTime {
    fileprivate static let latest = WallTime(milliseconds: .max)
}
