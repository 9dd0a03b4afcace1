/// Reads one page of the changes of a range, in the order of their versions.
///
/// It first finds their positions, and then reads each version. The `ChangeIndex` has the
/// positions, unless the page begins below it. A small range is also scanned if the page begins
/// long ago, because the index has the changes of the whole region.
///
/// The leader has made sure that the view has every commit up to the query's last version.
internal import Base
package import Storage

package struct ChangeSearch {
    package enum Finding: Hashable, Sendable {
        case page(ChangePage)
        /// The cleanup may have removed changes of the page.
        case lost(oldest: Timestamp)
        case notCached
        case unwanted
    }

    /// The rules that a known bug leaves out.
    package struct Checks: Hashable, Sendable {
        package var ofSafePoint = true
        package var ofMark = true

        package init() {}
    }

    private let query: ChangeQuery
    private let reader: VersionReader
    private let limits: FeedLimits
    private let checks: Checks

    /// - Parameter reader: the view, the tier and the records of the region.
    package init(
        _ query: ChangeQuery, with reader: VersionReader, limits: FeedLimits = FeedLimits(),
        checks: Checks = Checks()
    ) {
        self.query = query
        self.reader = reader
        self.limits = limits
        self.checks = checks
    }

    /// - Parameter known: an earlier scan that covers the query.
    package func run(after known: ScannedChanges? = nil) throws(StorageError) -> Finding {
        let (view, records, first) = (reader.view, reader.records, query.from.version)
        guard let oldest = try SafePoint.read(view.get(.raw, records.safePoint, tier: reader.tier)),
            let mark = try ChangeIndex.mark(of: records, in: view, tier: reader.tier)
        else { return .notCached }
        guard first > oldest || !checks.ofSafePoint else { return .lost(oldest: oldest) }
        guard first <= query.through else { return .page(ChangePage()) }

        let hasIndex = first > query.indexedFrom ?? .newest && (first > mark || !checks.ofMark)
        guard hasIndex else { return try readWithoutIndex(after: known) }
        let age = query.through.wall.milliseconds - first.wall.milliseconds
        let isOld = Duration.milliseconds(age) > limits.oldAfter
        var positions = ChangePositions(query)
        var ending = ChangePositions.Ending.tooLong
        if isOld {
            ending = try positions.scan(
                query.range, for: first...query.through, in: reader,
                visitLimit: limits.recordsScanned)
        }
        let isFromIndex = ending == .tooLong
        if isFromIndex {
            positions = ChangePositions(query)
            ending = try lookUp(&positions)
        }
        guard ending == .complete else { return ending == .notCached ? .notCached : .unwanted }
        let found = positions.sorted()
        var page = ChangePage(next: positions.next)
        page.isFromIndex = isFromIndex
        return try read(found, into: page)
    }

    private func readWithoutIndex(after known: ScannedChanges?) throws(StorageError) -> Finding {
        var scan = known
        if scan == nil {
            var wide = query
            wide.byteLimit = max(query.byteLimit, limits.roundBytes)
            var all = ChangePositions(wide)
            let versions = query.from.version...query.through
            let ending = try all.scan(query.range, for: versions, in: reader)
            guard ending == .complete else { return ending == .notCached ? .notCached : .unwanted }
            let sorted = all.sorted()
            let end = all.next ?? ChangePosition(query.through.successor)
            scan = ScannedChanges(
                range: query.range, span: query.from..<max(end, query.from), positions: sorted,
                byteCount: all.byteCount)
        }
        var positions = scan?.positions(for: query) ?? ChangePositions(query)
        let found = positions.sorted()
        var page = ChangePage(next: positions.next)
        if known == nil, reader.tier == .disk { page.scan = scan }
        return try read(found, into: page)
    }

    // MARK: The index

    /// The records of a millisecond have no order, so a page ends only between two of those.
    private func lookUp(
        _ positions: inout ChangePositions
    ) throws(StorageError) -> ChangePositions.Ending {
        let range = KeyRange(
            start: ChangeIndex.start(of: query.from.version.wall, in: reader.records),
            end: ChangeIndex.start(
                of: WallTime(milliseconds: query.through.wall.milliseconds + 1), in: reader.records)
        )
        var (wall, itemCount) = (query.from.version.wall, 0)
        var spans: [ChangeIndex.Item] = []
        var damage: DecodeError?
        var isWanted = true
        let outcome = try reader.view.scan(.raw, range, reverse: false, tier: reader.tier) {
            key, value in
            do throws(DecodeError) {
                let record = try ChangeIndex.Record(key: key, value: value, in: reader.records)
                let isFull = positions.isFull || !spans.isEmpty || itemCount > limits.indexedPerPage
                if record.wall > wall, isFull {
                    positions.end(at: ChangePosition(Timestamp(record.wall)))
                    return .stop
                }
                wall = record.wall
                try record.forEachItem { item in
                    itemCount += 1
                    if itemCount.isMultiple(of: Limits.visitsPerLook), isWanted {
                        isWanted = reader.isWanted()
                    }
                    if item.end != nil {
                        if !keys(of: item).isEmpty { spans.append(item) }
                    } else if query.range.contains(item.key) {
                        positions.add(ChangePosition(item.version, item.key))
                    }
                }
                return isWanted ? .more : .stop
            } catch {
                damage = error
                return .stop
            }
        }
        if let damage { throw .corrupt("the index of changes: \(damage)") }
        guard isWanted else { return .unwanted }
        guard outcome != .notCached else { return .notCached }
        for span in spans {
            let ending = try positions.scan(
                keys(of: span), for: span.version...span.version, in: reader)
            guard ending == .complete else { return ending }
        }
        return .complete
    }

    /// The keys of a span that belong into the page; the range may be empty.
    private func keys(of span: ChangeIndex.Item) -> KeyRange {
        guard span.version >= query.from.version, span.version <= query.through else {
            return KeyRange(end: .least)
        }
        let start = span.version == query.from.version ? max(span.key, query.from.key) : span.key
        return KeyRange(start: start, end: span.end).intersection(query.range)
    }

    // MARK: The versions

    private func read(
        _ positions: [ChangePosition], into empty: ChangePage
    ) throws(StorageError) -> Finding {
        if reader.tier == .cached, positions.count > Limits.changesReadInline { return .notCached }
        var page = empty
        var byteCount = 0
        for position in positions {
            guard reader.isWanted() else { return .unwanted }
            let stored = VersionedSpace.key(position.key, at: position.version)
            let found = try reader.view.get(.raw, stored, tier: reader.tier)
            guard found != .notCached else { return .notCached }
            guard case .found(let record) = found else { continue }
            var change = try record.withUnsafeBytes { decode($0, at: position) }.get()
            let isComplete = query.detail.hasPrevious ? try addPrevious(to: &change) : true
            // The whole record was copied, also if the change leaves out its value.
            let copied = record.count + (change.previous?.value.count ?? 0)
            if reader.tier == .cached { noteDiscarded(byteCount: copied, reader.isWanted) }
            guard isComplete else { return .notCached }
            byteCount += change.byteCount
            guard byteCount <= query.byteLimit || page.changes.isEmpty && query.needsProgress else {
                page.next = position
                break
            }
            page.changes.append(change)
        }
        return .page(page)
    }

    /// - Returns: false if memory does not have the version before the change.
    private func addPrevious(to change: inout Change) throws(StorageError) -> Bool {
        let key = change.position.key
        let older = VersionedSpace.key(key, at: change.position.version.predecessor)
        var found: Result<Change, StorageError>?
        let outcome = try reader.view.scanGroup(from: older, tier: reader.tier) { stored, record in
            let order = UnsafeRawBufferPointer(rebasing: stored.suffix(VersionGroup.orderCount))
            found = decode(record, at: ChangePosition(VersionedSpace.version(order), key))
            return .stop
        }
        if let before = try found?.get(), before.kind == .put {
            change.previous = VersionedValue(
                value: before.value, version: before.position.version, expiresAt: before.expiresAt)
        }
        return outcome != .notCached
    }

    private func decode(
        _ record: UnsafeRawBufferPointer, at position: ChangePosition
    ) -> Result<Change, StorageError> {
        do throws(DecodeError) {
            let content = try VersionRecord.decode(record)
            guard let count = content.valueCount else {
                return .success(Change(content.isExpiry ? .expire : .delete, at: position))
            }
            var change = Change(.put, at: position)
            if query.detail.hasValues { change.value = Bytes(record[..<count]) }
            change.expiresAt = content.expiresAt
            return .success(change)
        } catch {
            return .failure(
                .corrupt("versioned key \(Fingerprint(of: position.key.bytes)): \(error)"))
        }
    }
}
