/// Finds versions that no read can see any more.
///
/// For each key, reads at the safe point or above see its newest version up to the safe point and
/// the later ones. Everything older can go; the newest one too, if it is a deletion or has expired
/// by then, but never before the values that it hides.
package import Base
package import Storage

package struct GarbageSearch {
    /// Reads below it are refused.
    package let safePoint: Timestamp
    /// Bytes of stored keys that one step may find: what their deletes add to a log entry.
    package let byteLimit: Int
    /// Versions that one step may look at, so that a step over data without garbage ends too.
    package let visitLimit: Int
    /// The keys of the region.
    package var keys = KeyRange.all
    package var records = RegionRecords.first

    package struct Finding: Hashable, Sendable {
        /// Stored keys, to be deleted together, with the entries of their expiries.
        package var keys: [Key] = []
        /// Number of versions among them.
        package var versionCount = 0
        /// Where the next step begins; nil at the end of the space.
        package var next: Key?
        package var visits = 0
        /// When the newest version was written that was seen, or when the last one expires: nothing
        /// of it can become garbage later than that.
        package var latest = WallTime(milliseconds: 0)
        /// Recorded outcomes were seen.
        package var hasOutcomes = false

        package init() {}
    }

    package init(
        safePoint: Timestamp, byteLimit: Int = Limits.garbageBytesPerEntry,
        visitLimit: Int = Limits.garbageVisitsPerStep
    ) {
        self.safePoint = safePoint
        self.byteLimit = byteLimit
        self.visitLimit = visitLimit
    }

    /// - Parameter start: the `next` of the step before; nil for the beginning.
    package func step(
        from start: Key?, over view: any EngineView, isWanted: () -> Bool = { true }
    ) throws(StorageError) -> Finding {
        if let start, OutcomeSpace.all.contains(start) {
            return try outcomeStep(from: start, over: view, isWanted: isWanted)
        }
        var walk = GarbageWalk(self)
        var range = VersionedSpace.range(keys)
        if let start { range.start = max(range.start, start) }
        let outcome = try view.scan(.raw, range, reverse: false, tier: .disk) { key, record in
            walk.step(key, record, isWanted: isWanted)
        }
        if let error = walk.error { throw .corrupt("a version: \(error)") }
        if outcome == .complete { walk.finish() }
        return walk.finding
    }

    /// Finds recorded outcomes that are older than the safe point.
    private func outcomeStep(
        from start: Key, over view: any EngineView, isWanted: () -> Bool
    ) throws(StorageError) -> Finding {
        var finding = Finding()
        var byteCount = 0
        var damage: DecodeError?
        let range = VersionedSpace.range(keys, under: OutcomeSpace.prefix).intersection(
            KeyRange(start: start))
        // A lock in any region needs the verdict of its primary, however old that is.
        let starts = try PartLock.all(in: view, tier: .disk)?.map(\.id.start) ?? []
        let limit = min(safePoint, starts.min() ?? .newest)
        _ = try view.scan(.raw, range, reverse: false, tier: .disk) { key, _ in
            let isFull = byteCount >= byteLimit || finding.visits >= visitLimit
            if isFull || finding.visits.isMultiple(of: 1_024) && !isWanted() {
                finding.next = Key(Bytes(key))
                return .stop
            }
            finding.visits += 1
            finding.hasOutcomes = true
            do throws(DecodeError) {
                guard try OutcomeSpace.version(of: key) < limit else { return .more }
            } catch {
                damage = error
                return .stop
            }
            finding.keys.append(Key(Bytes(key)))
            byteCount += key.count
            return .more
        }
        if let damage { throw .corrupt("a recorded outcome: \(damage)") }
        return finding
    }
}

private struct GarbageWalk {
    private let search: GarbageSearch
    private(set) var finding = GarbageSearch.Finding()
    private(set) var error: DecodeError?

    private var bytes = 0
    /// What the versions of the present key share.
    private var prefix: Bytes = []
    /// The newest version of the present key that is not above the safe point was seen.
    private var hasVisible = false
    /// That version, if it is a deletion or has expired: it goes after all older ones.
    private var hidden: (key: Key, expiresAt: WallTime?)?

    init(_ search: GarbageSearch) { self.search = search }

    mutating func step(
        _ stored: UnsafeRawBufferPointer, _ record: UnsafeRawBufferPointer, isWanted: () -> Bool
    ) -> ScanStep {
        do throws(DecodeError) {
            let parts = try VersionedSpace.parts(of: stored)
            let isSameKey = prefix.withUnsafeBytes { compareBytes($0, parts.prefix) == 0 }
            if !isSameKey {
                finish()
                prefix = Bytes(parts.prefix)
                hasVisible = false
                if isFull || finding.visits.isMultiple(of: 1_024) && !isWanted() {
                    finding.next = Key(Bytes(stored))
                    return .stop
                }
            } else if bytes > search.byteLimit {
                // A key with very many versions: the next step begins with its newest one again.
                hidden = nil
                finding.next = Key(prefix)
                return .stop
            }
            finding.visits += 1
            let content = try VersionRecord.decode(record)
            guard !content.isIntent else { return .more }
            finding.latest = max(
                finding.latest, parts.version.wall, content.expiresAt ?? finding.latest)
            guard parts.version <= search.safePoint else {
                guard finding.visits > search.visitLimit else { return .more }
                finding.next = VersionedSpace.key(prefix, at: search.safePoint)
                return .stop
            }
            if hasVisible {
                add(Key(Bytes(stored)), content.expiresAt)
            } else {
                hasVisible = true
                if !content.isVisible(at: search.safePoint.wall) {
                    hidden = (Key(Bytes(stored)), content.expiresAt)
                }
            }
            return .more
        } catch {
            self.error = error
            return .stop
        }
    }

    /// The present key has no more versions.
    mutating func finish() {
        if let (key, expiresAt) = hidden { add(key, expiresAt) }
        hidden = nil
    }

    private var isFull: Bool { bytes >= search.byteLimit || finding.visits >= search.visitLimit }

    private mutating func add(_ key: Key, _ expiresAt: WallTime?) {
        finding.versionCount += 1
        finding.keys.append(key)
        bytes += key.bytes.count
        guard let expiresAt else { return }
        let entry = ExpiryIndex.key(key.bytes, expiresAt: expiresAt, in: search.records)
        finding.keys.append(entry)
        bytes += entry.bytes.count
    }
}
