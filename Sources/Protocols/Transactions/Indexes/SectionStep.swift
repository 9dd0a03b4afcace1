/// The bounded steps in which a leader builds a section, and deletes entries that it has given up.
///
/// A build indexes every stored version, because a query may read at one that predates the index.
/// It leaves intents alone: their prewrites and finishes maintain the entries.
internal import Base
package import Storage

package struct SectionStep: Hashable, Sendable {
    /// The changes of entries. They belong into one log entry with the record of `after`.
    package var batch = WriteBatch()
    package let before: IndexSection
    /// nil once a removed section has no entries any more.
    package var after: IndexSection?
    /// The rows whose newest version the step has indexed.
    package var fit = IndexFit()

    package var freesSpace: Bool { !before.isBuilding }
}

/// The versions that were stored when a build began.
struct BuildExtent: Hashable, Sendable {
    /// The stored key behind the last of these versions. History without it: (1) an import appends
    /// keys faster than the build reads them, (2) the build never ends, although these keys have
    /// their entries.
    let end: Key
    /// The estimated size of the versions.
    let byteCount: UInt64
    var passedBytes: UInt64 = 0
}

extension IndexSection {
    fileprivate var isBuilding: Bool { backlog != nil && stage != .removing }

    /// The progress of the build in thousandths. Only a finished build reports 1,000.
    package var builtPermille: UInt64 {
        guard backlog != nil else { return 1_000 }
        return extent.map { min(999, $0.passedBytes * 1_000 / max($0.byteCount, 1)) } ?? 0
    }

    /// Continues the build, or else the sweep. A step that is no longer wanted is only shorter.
    package func step(
        over view: any EngineView, limits: RuleLimits = RuleLimits(),
        isWanted: () -> Bool = { true }
    ) throws(StorageError) -> SectionStep {
        var step = SectionStep(before: self, after: self)
        guard hasWork else { return step }
        var rest = stored.intersection(KeyRange(start: sweep ?? .least))
        if isBuilding, let backlog {
            if extent == nil { step.after?.extent = try measure(in: view) }
            rest = VersionedSpace.range(keys)
                .intersection(KeyRange(start: backlog, end: step.after?.extent?.end))
        }
        let next = try work(on: rest, of: view, limits, isWanted, into: &step)
        if isBuilding { step.after?.backlog = next } else { step.after?.sweep = next }
        if next == nil { step.after?.extent = nil }
        if next == nil, stage == .removing { step.after = nil }
        return step
    }

    /// - Returns: the stored key at which the next step begins; nil at the end of the range.
    private func work(
        on range: KeyRange, of view: any EngineView, _ limits: RuleLimits, _ isWanted: () -> Bool,
        into step: inout SectionStep
    ) throws(StorageError) -> Key? {
        guard !range.isEmpty else { return nil }
        var meter = ReadMeter()
        var next: Key?
        var damage: DecodeError?
        var counted = isBuilding && extent != nil ? try begunRow(at: range.start, in: view) : []
        try view.scanOnce(range) { key, record in
            guard meter.weight < limits.visitsPerSectionStep, !meter.isUnwanted,
                step.batch.byteCount < Limits.indexEntryBytesPerStep
            else {
                next = Key(Bytes(key))
                return .stop
            }
            meter.pass(key, record, isWanted)
            do throws(DecodeError) {
                if isBuilding {
                    try addEntries(ofStored: key, record, counted: &counted, to: &step)
                } else if try !covers(entry(key, record).row) {
                    step.batch.delete(.raw, Key(Bytes(key)))
                }
                return .more
            } catch {
                damage = error
                return .stop
            }
        }
        if let damage { throw .corrupt("a record under the index \(definition.name): \(damage)") }
        step.after?.extent?.passedBytes += UInt64(meter.byteCount)
        return next
    }

    /// The stored prefix of the row at which a step begins, if an earlier step has passed its
    /// newest version.
    private func begunRow(at start: Key, in view: any EngineView) throws(StorageError) -> Bytes {
        let row = Bytes(start.bytes.dropLast(VersionGroup.orderCount))
        let passed = KeyRange(start: VersionedSpace.key(row, at: .newest).successor, end: start)
        guard !passed.isEmpty else { return [] }
        var isBegun = false
        _ = try view.scan(.raw, passed, reverse: false, tier: .disk) { _, _ in
            isBegun = true
            return .stop
        }
        return isBegun ? row : []
    }

    /// - Parameter counted: the stored prefix of the last row whose newest version was passed.
    private func addEntries(
        ofStored key: UnsafeRawBufferPointer, _ record: UnsafeRawBufferPointer,
        counted: inout Bytes, to step: inout SectionStep
    ) throws(DecodeError) {
        let content = try VersionRecord.decode(record)
        guard !content.isIntent else { return }
        let parts = try VersionedSpace.parts(of: key)
        let isNewest = !counted.elementsEqual(parts.prefix)
        if isNewest { counted.replaceSubrange(counted.indices, with: parts.prefix) }
        guard let count = content.valueCount else { return }
        var row = Key.least
        try VersionedSpace.decode(parts.prefix, into: &row.bytes)
        let value = UnsafeRawBufferPointer(rebasing: record[..<count])
        let cells = cellsAfterAddingEntries(of: row, value, at: parts.version, to: &step.batch)
        if isNewest { step.fit.add(cells, of: row, value, in: definition.columns) }
    }

    private func measure(in view: any EngineView) throws(StorageError) -> BuildExtent {
        let versions = VersionedSpace.range(keys)
        var end = versions.start
        guard !versions.isEmpty else { return BuildExtent(end: end, byteCount: 0) }
        _ = try view.scan(.raw, versions, reverse: true, tier: .disk) { key, _ in
            end = Key(Bytes(key)).successor
            return .stop
        }
        let sizes = try SizeEstimate(of: versions, in: view) { true }
        return BuildExtent(end: end, byteCount: try sizes.bytes(below: versions.end))
    }
}
