/// One moment of an archive as a backup of format 1.
///
/// It first verifies every needed object, and sorts the changes. Then it reads the backups again,
/// and merges the changes into each block. So a damaged archive is refused before the first byte.
package import API
package import Base
package import CommandSupport
package import Replication
internal import Settings
package import Terminal
internal import Transactions

package final class ArchiveExport: BackupSource {
    private let archive: Archive
    private let plan: ArchivePlan
    private let changes: SortedChanges
    /// Its `history_seconds` is that of the raw backup.
    package private(set) var header = BackupHeader()
    package private(set) var configuration = MomentConfiguration()
    /// Whether the stream lacks the versioned keys, from the next `rewind` on.
    package var hasOnlyRawKeys = false
    /// The exported key spaces: both, unless one is damaged and the caller can do without it.
    private var spaces: [KeySpace]
    /// The indexes of the full backup, if the archive lacks those of the moment.
    private var indexesOfBackup: [SavedIndex] = []
    /// The entries of both backups and the changes, of which some replace each other.
    private var entryCount = 0

    private var writer: BackupWriter?
    /// The backups that are not read to their end.
    private var readers: [BackupPartReader] = []
    /// A block whose range has further changes.
    private var unfinished: (block: BackupReader.Block, rest: KeyRange)?
    private var mergedCount = 0
    /// The members to add to the first line; nil once that line is written.
    private var unwrittenMembers: JSONObject?

    /// - Parameters:
    ///   - skipsDamagedRaw: accepts earlier raw keys if their backup is damaged.
    ///   - spare: a space that is left out if its objects are damaged.
    package init(
        of archive: Archive, cluster: String?, at moment: Moment?, skipsDamagedRaw: Bool,
        spare: KeySpace?, in folder: ScratchFolder
    ) throws(CommandFailure) {
        let catalog = try ArchiveCatalog(
            of: archive, cluster: cluster, earlier: [], needsAllKeys: false)
        var (timeline, version) = try ArchivePlan.locate(moment, in: catalog, now: .current)
        changes = try SortedChanges(in: folder, isEncrypted: archive.keys != nil)
        var (intact, bases) = (BackupHeader.allSpaces, [BackupReader.Progress]())
        for space in [KeySpace.raw, .versioned] {
            do throws(CommandFailure) {
                bases.append(
                    try archive.verifyBase(
                        of: space, at: version, in: &timeline, of: catalog,
                        skipsDamage: skipsDamagedRaw || space == .versioned))
            } catch {
                try Self.leaveOut(space, of: &intact, ifIs: spare, after: error)
            }
        }
        plan = try ArchivePlan(timeline, of: catalog, at: version, spaces: intact)
        (self.archive, spaces) = (archive, intact)
        (header, entryCount) = (bases[0].header ?? header, bases.map(\.entryCount).reduce(0, +))
        if moment == nil, let head = catalog.timelines.map(\.head).max(), head > plan.version {
            report(
                Diagnosis(
                    .warning, "archive_gap",
                    "later commits up to \(head.wall.text) lack their backups, and are left out",
                    advice: "martlet archive list \(shellQuoted(archive.location))"), format: .text)
        }
        do { try load(from: catalog) } catch {
            try Self.leaveOut(.versioned, of: &spaces, ifIs: spare, after: error)
        }
        (header.version, header.spaces) = (plan.version, spaces)
        try configuration.load(plan, of: archive, into: &header)
        if configuration.saved == nil, spaces.contains(.versioned) {
            indexesOfBackup = try archive.firstLine(of: plan.kv)?.indexes ?? []
        }
        rewind()
    }

    private static func leaveOut(
        _ space: KeySpace, of spaces: inout [KeySpace], ifIs spare: KeySpace?,
        after failure: CommandFailure
    ) throws(CommandFailure) {
        guard space == spare, failure.isDamage, var warning = failure.diagnosis else {
            throw failure
        }
        (warning.severity, warning.advice) = (.warning, nil)
        warning.fact += "; this restore does not need that object"
        report(warning, format: .text)
        spaces.removeAll { $0 == space }
    }

    private func load(from catalog: ArchiveCatalog) throws(CommandFailure) {
        let (archive, timeline) = (archive, plan.timeline)
        var bar = ProgressBar("sorting", total: plan.chain.count)
        defer { bar.clear() }
        // The moments up to this one do not need the object that is being read.
        var unaffected = plan.kv.completedAt.predecessor
        do throws(CommandFailure) {
            try BlockingCall<Bytes?>.forEach(plan.chain) { (link) throws(CommandFailure) in
                try archive.store.get(link.segment.name(in: timeline.folder))
            } take: { (link, stored) throws(CommandFailure) in
                unaffected = link.segment.from
                let wanted = plan.kv.version.successor...link.through
                let found = try archive.read(link.segment, of: timeline, stored: stored) {
                    [changes] in
                    if wanted.contains($0.position.version) { changes.add($0) }
                }
                configuration.note(found.mark, for: plan.version)
                try changes.write()
                bar.show(bar.done + 1)
            }
            entryCount += changes.count
        } catch {
            throw catalog.explain(error, of: timeline.cluster, after: unaffected)
        }
    }

    package var name: String { TextTable.printable(archive.location) }

    /// The times of the result, for the user.
    package var times: String {
        let versioned = "versioned keys are from version \(plan.version.dated)"
        let raw = "from their backup of \(plan.raw.version.wall.text)"
        guard spaces.contains(.raw) else { return versioned }
        return spaces.count == 1 ? "raw keys are \(raw)" : "\(versioned), and raw keys \(raw)"
    }

    package var beginning: BackupBeginning {
        var header = header
        header.needsTokens = header.needsTokens || configuration.saved?.needsTokens == true
        var writer = BackupWriter(header)
        writer.add(VersionedPage(), count: 0, end: nil)
        guard case .part(let lines)? = writer.next(),
            let line = FirstLine(of: FirstLine.adding(addedMembers, to: lines))
        else { preconditionFailure("a writer with a page begins with a line of JSON") }
        return BackupBeginning(header: header, line: line)
    }

    private var addedMembers: JSONObject {
        var members = configuration.saved?.members ?? JSONObject()
        members.add("raw_time", plan.raw.version.wall.text)
        if !indexesOfBackup.isEmpty {
            members.add(indexes: indexesOfBackup)
            members.add("indexes_time", plan.kv.version.wall.text)
        }
        return members
    }

    // MARK: The stream

    package func rewind() {
        let backups =
            hasOnlyRawKeys ? [plan.raw] : [plan.kv, plan.raw].filter { spaces.contains($0.space) }
        var header = header
        header.spaces = backups.map(\.space)
        readers = backups.map { BackupPartReader($0, of: archive) }
        unwrittenMembers = addedMembers
        (writer, unfinished, mergedCount) = (BackupWriter(header), nil, 0)
    }

    /// `nextPiece` returns no bytes while a part is on its way. History with a blocking read: (1) a
    /// part takes half a minute, (2) the node ends the silent request, (3) so does each repetition.
    package func isReadable(before deadline: ContinuousClock.Instant) -> Bool { .now < deadline }

    package func progress(_ verb: String, _ done: Int) -> String {
        ProgressBar.text("restoring", writer == nil ? entryCount : mergedCount, of: entryCount)
            + ", \(ByteSize(bytes: done)) \(verb)"
    }

    package func nextPiece() throws(CommandFailure) -> Bytes? {
        while writer != nil {
            switch writer?.next() {
            case nil: guard try addPage() else { return [] }
            case .part(let lines):
                return unwrittenMembers.take().map { FirstLine.adding($0, to: lines) } ?? lines
            case .complete(let line):
                writer = nil
                return line
            }
        }
        return nil
    }

    /// - Returns: false if it has to wait for a part.
    private func addPage() throws(CommandFailure) -> Bool {
        if unfinished == nil {
            switch try readers[0].next() {
            case .block(let block): unfinished = (block, block.range)
            case .waiting: return false
            case .end: readers.removeFirst()
            }
        }
        guard let (block, rest) = unfinished else { return true }
        let newer = block.space == .raw ? VersionedPage() : try changes.page(of: rest)
        let end = newer.rest?.start ?? rest.end
        let older = block.content.count(before: rest.start)..<block.content.count(before: end)
        let page = merge(newer, into: block, older)
        unfinished = newer.rest.map { (block, $0) }
        mergedCount += older.count + newer.count
        writer?.add(page, count: page.count, end: end)
        return true
    }

    /// A versioned value that has expired by the moment is left out, although the record of its
    /// expiry may follow later.
    // Hot path: once per key.
    private func merge(
        _ newer: VersionedPage, into block: BackupReader.Block, _ indices: Range<Int>
    ) -> VersionedPage {
        var (page, older) = (VersionedPage(), indices)
        let time = block.space == .raw ? WallTime(milliseconds: 0) : plan.version.wall
        func keep(
            _ key: Range<Int>, _ value: Range<Int>, of arena: Bytes, _ version: Timestamp,
            _ expiresAt: WallTime?
        ) {
            if let expiresAt, expiresAt <= time { return }
            arena.withUnsafeBytes {
                page.append(
                    key: UnsafeRawBufferPointer(rebasing: $0[key]),
                    value: UnsafeRawBufferPointer(rebasing: $0[value]), version: version,
                    expiresAt: expiresAt)
            }
        }
        func keepOlder(_ index: Int) {
            let entry = block.content.entries[index]
            keep(
                entry.key, entry.value ?? 0..<0, of: block.content.arena, block.versions[index],
                entry.expiresAt)
        }
        for change in newer.entries {
            while let index = older.first {
                let order = newer.arena.withUnsafeBytes {
                    block.content.compare(
                        block.content.entries[index].key,
                        with: UnsafeRawBufferPointer(rebasing: $0[change.key]))
                }
                if order > 0 { break }
                if order < 0 { keepOlder(index) }
                older.removeFirst()
            }
            guard change.version != .zero else { continue }
            keep(change.key, change.value, of: newer.arena, change.version, change.expiresAt)
        }
        older.forEach(keepOlder)
        return page
    }
}
