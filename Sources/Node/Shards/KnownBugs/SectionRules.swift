/// The rules of a region's sections that a known bug switches off, and the values that it
/// falsifies.
internal import Base
internal import Commands
internal import KnownBugs
internal import Messages
internal import Replication
internal import Storage
internal import Transactions

extension RegionRules {
    var builderWaitsForCleanup: Bool { !mutations.has(.builderRacesCleanup) }
    var refusesOldRevisions: Bool { !mutations.has(.oldRevisionIsAccepted) }

    func injectBug(inKeysOfSections keys: inout KeyRange?) {
        if mutations.has(.writeSpansSectionChange) { keys = nil }
    }

    func injectBug(in step: inout SectionStep) {
        guard mutations.has(.builderSkipsOldVersions), !step.freesSpace else { return }
        let (batch, section) = (step.batch, step.before)
        var newest: [Key: Timestamp] = [:]
        let kept = batch.arena.withUnsafeBytes { bytes in
            batch.operations.filter { put in
                let key = UnsafeRawBufferPointer(rebasing: bytes[put.key])
                let record = UnsafeRawBufferPointer(rebasing: bytes[put.value])
                let found = Result { try section.entry(key, record) }
                guard case .success(let entry) = found else { return true }
                newest[entry.row] = newest[entry.row] ?? entry.version
                return newest[entry.row] == entry.version
            }
        }
        step.batch = WriteBatch(operations: kept, arena: batch.arena)
    }

    func injectBug(inPrepared sections: inout IndexSections) {
        guard mutations.has(.splitSkipsSections) else { return }
        for place in sections.all.indices where sections.all[place].keys.start == sections.border {
            sections.all[place].backlog = nil
        }
    }

    func injectBug(inSeed data: inout WriteBatch, of group: GroupID) throws(StorageError) {
        guard mutations.has(.mergedSectionIsComplete) else { return }
        let copy = MemoryEngine()
        try copy.write(data, sync: false)
        var sections = try IndexSections.stored(of: group.records, in: copy.view())
        for place in sections.all.indices { sections.all[place].backlog = nil }
        if !sections.isEmpty { sections.store(in: group.records, into: &data) }
    }
}

extension Region {
    @inline(__always)
    mutating func injectBug(inSectionsOf time: inout ReadTime, on shard: inout ShardState) {
        if settings.mutations.has(.sectionsAreAheadOfView) {
            var built = sections
            for place in built.all.indices { built.all[place].backlog = nil }
            time.sections = KnownSections(built, record: sections.encoded)
        }
        guard settings.mutations.has(.oddEntryKeepsMark), let runs = shard.view().deletedRuns
        else { return }
        for odd in sections.all.map({ $0.entries(cells: IndexSection.oddCells) }) {
            let mark = DeletedRun(start: odd.start, end: odd.end ?? odd.start, version: 0)
            runs.shared.use { $0.report(mark, in: runs.state) }
        }
    }
}
