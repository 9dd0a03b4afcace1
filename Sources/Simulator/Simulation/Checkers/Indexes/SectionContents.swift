/// A complete section has exactly the entries of its stored versions, an incomplete one has no
/// others, and no entry is outside of the sections.
///
/// The cells of a value come from the node's code. `QueryResults` checks them against the model.
package import Base
package import Storage
package import Transactions

package enum SectionContents {
    /// - Parameter keys: the versioned keys of the region.
    package static func fault(
        of sections: IndexSections, in keys: KeyRange, _ view: any EngineView
    ) throws(StorageError) -> String? {
        guard !keys.isEmpty else { return nil }
        let entries = try records(in: VersionedSpace.range(keys, under: IndexSection.space), view)
        let stray = entries.first { entry in
            !sections.all.contains { entry.key.starts(with: $0.prefix) }
        }
        if let stray { return "no section has the entry \(Key(stray.key).shown)" }
        for section in sections.all where section.stage != .removing {
            guard keys.covers(section.keys) else {
                return "\(section.shown) exceeds its region"
            }
            let own = entries.filter { $0.key.starts(with: section.prefix) }
            let versions = try records(in: VersionedSpace.range(section.keys), view)
            do {
                guard let found = try fault(of: section, own, versions) else { continue }
                return "\(section.shown) \(found)"
            } catch {
                throw .corrupt("\(section.shown): \(error)")
            }
        }
        return nil
    }

    private typealias Record = (key: Bytes, value: Bytes)

    private static func fault(of section: IndexSection, _ entries: [Record], _ versions: [Record])
        throws -> String?
    {
        var (batch, intents) = (WriteBatch(), Set<Key>())
        for record in versions {
            let (key, version) = try VersionedChange.name(record.key)
            guard version != .max else {
                intents.insert(key)
                continue
            }
            try VersionedChange.write(key, version, record.value).value?.withUnsafeBytes {
                section.addEntries(of: key, $0, at: Timestamp(rawValue: version), to: &batch)
            }
        }
        var missing: [Bytes: Bytes] = [:]
        for put in batch.operations {
            missing[Bytes(batch.arena[put.key])] = Bytes(batch.arena[put.value])
        }
        for entry in entries where missing.removeValue(forKey: entry.key) != entry.value {
            let (row, version) = try subject(of: entry, in: section)
            let awaitsSweep =
                !section.keys.contains(row) && section.sweep.map { $0 <= Key(entry.key) } == true
            if awaitsSweep || version == .max && intents.contains(row) { continue }
            return "has an entry of \(row.shown) at \(version) without such a version"
        }
        guard section.isComplete, let first = missing.min(by: { Key($0.key) < Key($1.key) }) else {
            return nil
        }
        let (row, version) = try subject(of: first, in: section)
        return "lacks an entry of \(row.shown) at \(version)"
    }

    private static func subject(of record: Record, in section: IndexSection) throws -> (Key, UInt64)
    {
        try record.key.withUnsafeBytes { key in
            let entry = try record.value.withUnsafeBytes { try section.entry(key, $0) }
            return (entry.row, entry.version.rawValue)
        }
    }

    private static func records(in range: KeyRange, _ view: any EngineView) throws(StorageError)
        -> [Record]
    {
        var records: [Record] = []
        _ = try view.scan(.raw, range, reverse: false, tier: .disk) {
            records.append((Bytes($0), Bytes($1)))
            return .more
        }
        return records
    }
}

extension IndexSection {
    var shown: String {
        let work = backlog != nil ? ", building" : sweep != nil ? ", sweeping" : ""
        return "\(definition.name) \(keys.shown) \(stage)\(work)"
    }
}

extension IndexSections {
    var shown: String {
        (isEmpty ? "no section" : all.map(\.shown).joined(separator: "; "))
            + (border.map { "; to split at \($0.shown)" } ?? "")
    }
}
