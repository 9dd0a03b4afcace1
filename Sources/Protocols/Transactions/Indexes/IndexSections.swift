/// All sections of a region. They are one of its own records, so that a query finds them with one
/// read. A region that has never had an index has no record. Frozen.
package import Base
package import Storage

package struct IndexSections: Hashable, Sendable {
    package var all: [IndexSection] = []
    /// The highest revision of the cluster's definitions that the region has followed.
    package var revision = Timestamp.zero
    /// The border of the split for which sections are being built.
    package var border: Key?
    package var isBorderAutomatic = false

    package init() {}

    package var isEmpty: Bool { all.isEmpty }
    var hasUnique: Bool { all.indices.contains { all[$0].definition.isUnique } }

    /// Whether a version of this key gets entries.
    package func covers(_ key: Key) -> Bool {
        // Hot path: a write beside all sections copies none of them.
        all.indices.contains { all[$0].keys.contains(key) && all[$0].stage != .removing }
    }

    /// The entries of one version in all sections.
    package func entries(
        of row: Key, _ value: UnsafeRawBufferPointer, at version: Timestamp
    ) -> WriteBatch {
        var batch = WriteBatch()
        for place in all.indices where all[place].covers(row) {
            all[place].addEntries(of: row, value, at: version, to: &batch)
        }
        return batch
    }

    /// The size of the entries that a write of this value adds.
    func entryBytes(of row: Key, _ value: Bytes) -> Int {
        value.withUnsafeBytes { entries(of: row, $0, at: .zero).byteCount }
    }

    /// - Returns: false if the section has changed since the step began, which is then void.
    package mutating func advance(by step: SectionStep) -> Bool {
        guard let place = all.firstIndex(of: step.before) else { return false }
        if let after = step.after { all[place] = after } else { all.remove(at: place) }
        return true
    }

    // MARK: The record

    /// Reads the sections that have some of these keys; nil if memory does not have the record.
    init?(
        of records: RegionRecords, overlapping keys: KeyRange, in view: any EngineView,
        tier: ReadTier
    ) throws(StorageError) {
        let found = try view.get(.raw, records.sectionsKey, tier: tier)
        guard found != .notCached else { return nil }
        guard let known = records.known, case .found(let record) = found,
            Key(record) == known.record
        else {
            try self.init(found, overlapping: keys)
            return
        }
        self = known.sections
        if all.indices.contains(where: { !all[$0].keys.overlaps(keys) }) {
            all.removeAll { !$0.keys.overlaps(keys) }
        }
    }

    /// - Parameter found: the result of a read that may use the disk.
    package init(_ found: Lookup, overlapping keys: KeyRange = .all) throws(StorageError) {
        invariant(found != .notCached, "unknown sections are not taken for none")
        switch found {
        case .missing, .notCached: self.init()
        case .found(let record):
            do throws(DecodeError) {
                try self.init(decoding: record, overlapping: keys)
            } catch {
                throw .corrupt("the sections of a region's indexes: \(error)")
            }
        }
    }

    package static func stored(
        of records: RegionRecords, in view: any EngineView
    ) throws(StorageError) -> IndexSections {
        try IndexSections(view.get(.raw, records.sectionsKey, tier: .disk))
    }

    package func store(in records: RegionRecords, into batch: inout WriteBatch) {
        batch.put(.raw, records.sectionsKey, encoded)
    }

    package var encoded: Bytes {
        var bytes = Bytes()
        bytes.appendUInt64(revision.rawValue)
        bytes.append(optional: border)
        bytes.append(flag: isBorderAutomatic)
        bytes.appendVarint(UInt64(all.count))
        for section in all {
            bytes.appendPrefixed(section.keys.start.bytes)
            bytes.append(optional: section.keys.end)
            bytes.appendPrefixed(section.definition.encoded)
            bytes.appendVarint(section.stage.rawValue)
            bytes.append(optional: section.backlog)
            bytes.append(optional: section.sweep)
            bytes.append(optional: section.extent?.end)
            guard let extent = section.extent else { continue }
            bytes.appendVarint(extent.byteCount)
            bytes.appendVarint(extent.passedBytes)
        }
        return SystemSpace.record(bytes)
    }

    package init(decoding record: Bytes, overlapping wanted: KeyRange = .all) throws(DecodeError) {
        var cursor = ByteCursor(try SystemSpace.content(of: record))
        revision = Timestamp(rawValue: try cursor.readUInt64())
        border = try cursor.readOptionalKey()
        isBorderAutomatic = try cursor.readFlag()
        for _ in 0..<(try cursor.readVarint()) {
            let start = Key(try cursor.readPrefixed())
            let keys = KeyRange(start: start, end: try cursor.readOptionalKey())
            let definition = try cursor.readPrefixed()
            guard let stage = IndexStage(rawValue: try cursor.readVarint()) else {
                throw DecodeError(expected: "the stage of an index", offset: cursor.offset)
            }
            let progress = (try cursor.readOptionalKey(), try cursor.readOptionalKey())
            let extent = try cursor.readOptionalKey().map { end throws(DecodeError) in
                try BuildExtent(
                    end: end, byteCount: cursor.readVarint(), passedBytes: cursor.readVarint())
            }
            guard wanted == .all || keys.overlaps(wanted) else { continue }
            var section = IndexSection(try .init(decoding: definition), keys: keys, stage: stage)
            (section.backlog, section.sweep) = progress
            section.extent = extent
            all.append(section)
        }
        try cursor.expectEnd()
    }
}

/// The sections of a leader with their record. A query whose view has exactly that record need not
/// decode it, and any other view may be from before or after a change.
package final class KnownSections: Hashable, Sendable {
    fileprivate let sections: IndexSections
    fileprivate let record: Key

    package init(_ sections: IndexSections, record: Bytes? = nil) {
        (self.sections, self.record) = (sections, Key(record ?? sections.encoded))
    }

    package static func == (a: KnownSections, b: KnownSections) -> Bool { a.record == b.record }
    package func hash(into hasher: inout Hasher) { hasher.combine(record) }
}

extension RegionRecords {
    /// The records for rules that write under these sections.
    package func with(_ sections: IndexSections) -> RegionRecords {
        var records = self
        records.sections = sections.isEmpty ? nil : sections
        return records
    }

    /// The records with the stored sections, for a reader thread, which cannot ask the leader.
    package func withSections(in view: any EngineView) throws(StorageError) -> RegionRecords {
        with(try .stored(of: self, in: view))
    }
}
