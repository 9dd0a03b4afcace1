/// The index entries of a transaction's writes.
///
/// They are made with the decision, before it has a version. So their size is known when space is
/// taken for the commit, and a reader thread can parse the large values.
internal import Base
internal import Storage

struct PendingEntries: Hashable, Sendable {
    let sections: IndexSections
    /// The entries of indexes that are not unique. Every key ends with the version of intents,
    /// which the commit replaces.
    private(set) var plain = WriteBatch()
    /// The entries of unique indexes, which a prewrite stores as they are.
    private(set) var unique = WriteBatch()
    /// The bytes of the values, once for each section.
    private(set) var parsedBytes = 0
    var claims: [IndexClaims] = []

    var byteCount: Int { plain.byteCount + unique.byteCount }

    /// nil if no section has the key of a written value.
    /// - Parameter check: gets the entries so far and the size of the value that is parsed next.
    init?<Failure>(
        of writes: PendingWrites, in sections: IndexSections,
        check: (borrowing PendingEntries, Int) throws(Failure) -> Void
    ) throws(Failure) {
        self.sections = sections
        for case (let key, .put(let value, _)) in zip(writes.order, writes.values) {
            for place in sections.all.indices where sections.all[place].covers(key) {
                try check(self, value.count)
                value.withUnsafeBytes { add(key, $0, in: sections.all[place]) }
            }
        }
        guard byteCount + parsedBytes > 0 else { return nil }
        try check(self, 0)
    }

    private mutating func add(
        _ key: Key, _ value: UnsafeRawBufferPointer, in section: borrowing IndexSection
    ) {
        parsedBytes += value.count
        if section.definition.isUnique {
            section.addEntries(of: key, value, at: .newest, to: &unique)
        } else {
            section.addEntries(of: key, value, at: .newest, to: &plain)
        }
    }
}

extension Evaluation {
    /// Ends the decision of a transaction under these sections.
    mutating func addEntries(in sections: IndexSections) throws(Interruption) {
        let reader = reader
        var looks = 0
        writes.entries = try PendingEntries(of: writes, in: sections) {
            (entries, valueBytes) throws(Interruption) in
            let byteCount = entries.parsedBytes + entries.byteCount + valueBytes
            guard reader.tier == .disk || byteCount <= Limits.indexedBytesInline else {
                throw .ruling(.notCached)
            }
            guard entries.byteCount <= reader.limits.indexEntryBytesPerPart else {
                throw .ruling(.failed(.entriesTooLarge))
            }
            while looks < byteCount / Limits.writtenBytesPerWork {
                looks += 1
                guard reader.isWanted() else { throw .ruling(.unwanted) }
            }
        }
    }
}

extension PendingWrites {
    /// The work that the entries have taken, in bytes.
    package var indexedBytes: Int {
        entries.map {
            $0.parsedBytes + $0.byteCount
                + ($0.plain.count + $0.unique.count) * Limits.bytesPerIndexEntry
        } ?? 0
    }

    /// Gives prewritten values their entries in the present sections, which a split may have
    /// changed since. No limit applies, because a part that is locked must be able to commit.
    mutating func updateEntries(in records: RegionRecords) {
        guard entries?.sections != records.sections else { return }
        entries = records.sections.flatMap { PendingEntries(of: self, in: $0) { _, _ in } }
    }

    /// Lets the probes of other transactions find the intents of a prewrite.
    /// - Returns: the bytes that the finish needs to remove these entries.
    @discardableResult
    func storeIntentEntries(into batch: inout WriteBatch) -> Int {
        guard let unique = entries?.unique else { return 0 }
        batch.append(unique)
        return unique.byteCount
    }

    func removeIntentEntries(from batch: inout WriteBatch) {
        guard let unique = entries?.unique else { return }
        for key in unique.storedKeys { batch.delete(.raw, key) }
    }
}

extension WriteBatch {
    var storedKeys: [Key] { operations.map { Key(Bytes(arena[$0.key])) } }
}
