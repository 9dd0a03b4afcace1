/// The long runs of deleted versioned keys, and of replaced entries of indexes, that scans have
/// found, so that later scans skip them.
///
/// A deleted key remains a record for as long as the history, and a queue has all its finished jobs
/// in front of the first open one. An engine tells this table of each write before it happens, so
/// the table is right for every view, whichever region or replica has written. It is only a cache.
///
/// A scan proves a run only for its own view. History: (1) a scan takes its view, (2) a job is put
/// into the run, (3) the scan reports the run, and later scans miss the job. So after any write
/// the run is only *watched* for writes, and the report of a later view confirms it.
package import Base

/// Stored keys among which the newest record of every group is a deletion or an expiry record, or
/// entries of an index whose rows all have later versions.
package struct DeletedRun: Hashable, Sendable {
    /// Both lie between two groups.
    package var start: Key
    package var end: Key
    /// Reads at this version and at later ones find nothing in the run. A transaction that finds
    /// replaced entries has no version yet, and reports the highest. The next query lowers that.
    package var version: UInt64

    package init(start: Key, end: Key, version: UInt64) {
        self.start = start
        self.end = end
        self.version = version
    }
}

package struct DeletedRuns: Sendable {
    private struct Piece: Sendable {
        var run: DeletedRun
        /// Otherwise the keys are only watched, and the run has no version.
        var isConfirmed: Bool
        /// Views of earlier states can neither use nor confirm it. History: (1) a view is taken,
        /// (2) the cleanup removes a key that was deleted at 10, (3) a run without that version is
        /// found, (4) a read of the view at 7 skips the key.
        var since: UInt64
        var usedAt: UInt64
        /// The groups that were written since, and do not belong to the run.
        var written = GroupCover(capacity: Limits.writesPerDeletedRun)

        /// The pieces between the written groups.
        var parts: [Piece] {
            guard !written.isEmpty else { return [self] }
            let holes = written.ranges
            return zip(
                [run.start] + holes.map { $0.end ?? run.end }, holes.map(\.start) + [run.end]
            )
            .compactMap(part)
        }

        /// Only for keys that were not written.
        func part(from start: Key, to end: Key) -> Piece? {
            let (start, end) = (max(start, run.start), min(end, run.end))
            guard start < end else { return nil }
            return Piece(
                run: DeletedRun(start: start, end: end, version: run.version),
                isConfirmed: isConfirmed, since: since, usedAt: usedAt)
        }
    }

    /// The first byte of the entries of indexes. Frozen.
    package static let entryPrefix: UInt8 = 0x69
    private static let entries = KeyRange(prefix: Key([entryPrefix]))

    /// The number of records from which on a scan reports a run.
    package let recordsPerRun: Int
    /// Incremented before and after each write of versions, so it is odd during one. A view has the
    /// state from before it was taken.
    package private(set) var state: UInt64 = 0
    /// Sorted and disjoint.
    private var pieces: [Piece] = []
    private var useCount: UInt64 = 0
    private var floors = RowFloors()

    package init(recordsPerRun: Int = Limits.recordsPerDeletedRun) {
        self.recordsPerRun = recordsPerRun
    }

    package var count: Int { pieces.count }
    /// Whether a run that saves only one seek would displace no longer one.
    package var hasSpareRoom: Bool { count < Limits.deletedRuns / 2 }

    // MARK: Writes

    /// Whether a batch needs `beginWrite` and `endWrite`.
    package static func isChanged(by batch: WriteBatch) -> Bool {
        batch.operations.contains { operation in
            guard operation.family == .raw else { return false }
            if operation.kind == .deleteRange {
                let range = batch.range(of: operation)
                return range.overlaps(VersionGroup.all) || range.overlaps(entries)
            }
            return hasRuns(batch.arena[operation.key].first)
        }
    }

    private static func hasRuns(_ firstByte: UInt8?) -> Bool {
        firstByte == VersionGroup.prefix || firstByte == entryPrefix
    }

    /// A single deletion leaves a run intact, because the cleanup removes the newest record of a
    /// deleted key last.
    /// - Parameter batch: nil for a write that may change any key.
    // Hot path: every versioned write.
    package mutating func beginWrite(_ batch: WriteBatch?) {
        invariant(state.isMultiple(of: 2), "an engine makes one write at a time")
        state += 1
        if !floors.isEmpty { floors.lower(by: batch) }
        guard !pieces.isEmpty else { return }
        guard let batch else { return pieces.removeAll() }
        batch.arena.withUnsafeBytes { arena in
            for operation in batch.operations where operation.family == .raw {
                let key = UnsafeRawBufferPointer(rebasing: arena[operation.key])
                switch operation.kind {
                case .put where Self.hasRuns(key.first): note(VersionGroup.shared(by: key))
                case .put, .delete: break
                case .deleteRange:
                    let range = batch.range(of: operation)
                    pieces.removeAll {
                        range.overlaps(KeyRange(start: $0.run.start, end: $0.run.end))
                    }
                }
            }
        }
    }

    package mutating func endWrite() { state += 1 }

    private mutating func note(_ group: UnsafeRawBufferPointer) {
        func isReached(_ key: Key) -> Bool {
            key.bytes.withUnsafeBytes { compareBytes($0, group) <= 0 }
        }
        let index = pieces.partitionPoint { isReached($0.run.end) }
        guard index < pieces.count, isReached(pieces[index].run.start) else { return }
        pieces[index].written.insert(group, through: group)
    }

    // MARK: Floors

    /// The rows that a scan of these stored keys is known to pass.
    package func leastRows(in stored: KeyRange) -> Int {
        guard let floor = floors[stored] else { return 0 }
        let first = pieces.partitionPoint { $0.run.end <= stored.start }
        let inside = pieces[first...].prefix { stored.contains(max($0.run.start, stored.start)) }
        return inside.contains { $0.run.version > floor.version } ? 0 : floor.rowCount
    }

    package mutating func report(_ floor: RowFloor, of stored: KeyRange) {
        // No deletion could ever outdate a floor of the highest version.
        if floor.version < .max { floors.set(floor, of: stored) }
    }

    // MARK: Scans

    /// The keys that a scan may skip from `border` on; nil if there are none.
    /// - Parameters:
    ///   - version: the scan reads at this version.
    ///   - view: the state of its view.
    package mutating func run(
        from border: Key, reverse: Bool, at version: UInt64, in view: UInt64
    ) -> DeletedRun? {
        var run = DeletedRun(start: border, end: border, version: 0)
        // Hot path: every seek of a query. A search by elements would copy them.
        var index = pieces.indices.partitionPoint {
            reverse ? pieces[$0].run.end < border : pieces[$0].run.end <= border
        }
        useCount += 1
        while pieces.indices.contains(index) {
            func continues(_ next: DeletedRun) -> Bool {
                reverse
                    ? next.start < run.start && run.start <= next.end
                    : next.start <= run.end && run.end < next.end
            }
            guard pieces[index].isConfirmed, pieces[index].since <= view,
                case var next = pieces[index].run, next.version <= version, continues(next)
            else { break }
            if !pieces[index].written.isEmpty {
                guard let part = pieces[index].parts.first(where: { continues($0.run) }) else {
                    break
                }
                next = part.run
            }
            if reverse { run.start = next.start } else { run.end = next.end }
            run.version = max(run.version, next.version)
            pieces[index].usedAt = useCount
            index += reverse ? -1 : 1
        }
        return run.start < run.end ? run : nil
    }

    /// Whether a part of this run is known, so that reporting it only lengthens another.
    package func overlaps(_ run: DeletedRun) -> Bool {
        let first = pieces.indices.partitionPoint { pieces[$0].run.end <= run.start }
        return first < pieces.count && pieces[first].run.start < run.end
    }

    /// Takes a run that a scan has found in a view of that state.
    package mutating func report(_ run: DeletedRun, in view: UInt64) {
        guard run.start < run.end else { return }
        useCount += 1
        let settled = state + state % 2
        let found = Piece(run: run, isConfirmed: true, since: settled, usedAt: useCount)
        var unknown = found
        unknown.isConfirmed = view == settled
        let first = pieces.partitionPoint { $0.run.end <= run.start }
        let last = pieces.partitionPoint { $0.run.start < run.end }
        let known = pieces[first..<last].flatMap(\.parts)
        var inside: [Piece] = []
        var border = run.start
        for var piece in known.compactMap({ $0.part(from: run.start, to: run.end) }) {
            if let gap = unknown.part(from: border, to: piece.run.start) { inside.append(gap) }
            if !piece.isConfirmed || piece.run.version == .max, piece.since <= view {
                (piece.isConfirmed, piece.since, piece.run.version) = (true, settled, run.version)
            }
            piece.usedAt = useCount
            inside.append(piece)
            border = piece.run.end
        }
        if let gap = unknown.part(from: border, to: run.end) { inside.append(gap) }
        Self.joinOldest(of: &inside)
        let before = known.compactMap { $0.part(from: $0.run.start, to: run.start) }
        let after = known.compactMap { $0.part(from: run.end, to: $0.run.end) }
        pieces.replaceSubrange(first..<last, with: before + inside + after)
        while pieces.count > Limits.deletedRuns,
            let index = pieces.indices.min(by: { pieces[$0].usedAt < pieces[$1].usedAt })
        {
            pieces.remove(at: index)
        }
    }

    /// The newest pieces remain apart, so that a slightly older read can skip the rest. Those of
    /// the highest version are always joined, because no query can skip any of them.
    /// - Parameter pieces: adjacent, and without written groups.
    private static func joinOldest(of pieces: inout [Piece]) {
        while pieces.count > 1 {
            let isCrowded = pieces.count > Limits.piecesPerDeletedRun
            let pairs = pieces.indices.dropLast().lazy
                .filter { [pieces] in pieces[$0].isConfirmed && pieces[$0 + 1].isConfirmed }
                .map { [pieces] in (pieces[$0].run.version, pieces[$0 + 1].run.version, $0) }
            let highest = pairs.first { min($0.0, $0.1) == .max }.map { ($0.0, $0.2) }
            let oldest = isCrowded ? pairs.map { (max($0.0, $0.1), $0.2) }.min(by: <) : nil
            guard let (version, index) = highest ?? oldest else { return }
            let next = pieces.remove(at: index + 1)
            (pieces[index].run.end, pieces[index].run.version) = (next.run.end, version)
            pieces[index].since = max(pieces[index].since, next.since)
        }
    }
}

/// The `DeletedRuns` of an engine, which its views share.
package protocol SharedRuns: AnyObject, Sendable {
    func use<Result: Sendable>(_ body: (inout DeletedRuns) -> Result) -> Result
}

/// What a view needs to use them.
package struct RunsOfView: Sendable {
    package let shared: any SharedRuns
    /// `DeletedRuns.state` before the view was taken.
    package let state: UInt64

    package init(_ shared: any SharedRuns, state: UInt64) {
        self.shared = shared
        self.state = state
    }
}

extension Limits {
    /// Number of records of deleted keys from which on a run is remembered. A scan steps over them
    /// in less than 0.1 ms.
    package static let recordsPerDeletedRun = 256
    /// Number of pieces of runs that an engine remembers: enough for a hundred busy queues, and
    /// about 20 MiB with the longest keys.
    package static let deletedRuns = 1_024
    /// Number of pieces from which on those of one run are joined.
    static let piecesPerDeletedRun = 8
    /// The places in one piece at which writes are told apart.
    static let writesPerDeletedRun = GroupCover.Capacity(rangeCount: 16, byteCount: 4 << 10)
}
