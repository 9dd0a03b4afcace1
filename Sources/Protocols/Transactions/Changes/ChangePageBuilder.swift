/// Reads the versions at the positions that a search finds, until their page is full.
///
/// Each takes one point read. Recent versions are in the newest tables, where such a read ends,
/// whereas an iterator would seek in all levels.
internal import Base
internal import Storage

struct ChangePageBuilder {
    private let query: ChangeQuery
    private let reader: VersionReader
    /// The bytes read after which a page ends. This bounds a page whose changes leave out their
    /// values, which are read all the same.
    private let readBytesMax: Int
    private var meter = ReadMeter()
    private var stored = Key.least
    private var lastByteCount = 0
    private(set) var byteCount = 0
    private(set) var changes: [Change] = []
    /// The position that did not fit.
    private(set) var next: ChangePosition?

    init(_ query: ChangeQuery, with reader: VersionReader, readBytesMax: Int) {
        (self.query, self.reader, self.readBytesMax) = (query, reader, readBytesMax)
    }

    var room: Int { max(0, query.byteLimit - byteCount) }

    /// The positions to find next: as many as fill the page, once the size of a change is known.
    var wantedCount: Int {
        1 + (changes.isEmpty ? Limits.changesReadInline : room * changes.count / byteCount)
    }

    /// - Returns: `stopped` if the page is full.
    mutating func read(_ positions: [ChangePosition]) throws(StorageError) -> VersionReader.Ending {
        guard reader.tier == .disk || changes.count + positions.count <= Limits.changesReadInline
        else { return .notCached }
        for (index, position) in positions.enumerated() {
            // A change that does not fit is read again for the next page, so its size is guessed.
            guard changes.isEmpty || lastByteCount <= room && meter.byteCount <= readBytesMax else {
                return end(at: position)
            }
            // An event loop gives up at once, because a thread will read the same values again.
            let expected = byteCount + min(room, lastByteCount * (positions.count - index))
            if reader.tier == .cached, expected > Limits.changesReadInline * Limits.bytesPerLook {
                return .notCached
            }
            guard meter.seek(reader.isWanted) else { return .unwanted }
            stored.bytes.removeAll(keepingCapacity: true)
            VersionedSpace.append(position.key, at: position.version, to: &stored.bytes)
            var change: Change
            switch try reader.view.get(.raw, stored, tier: reader.tier) {
            case .notCached: return .notCached
            case .missing: continue
            case .found(let record): change = try decode(consume record, at: position)
            }
            if query.detail.hasPrevious, try !addPrevious(to: &change) { return .notCached }
            lastByteCount = change.byteCount
            guard lastByteCount <= room || changes.isEmpty && query.needsProgress else {
                return end(at: position)
            }
            byteCount += lastByteCount
            changes.append(change)
        }
        return .complete
    }

    private mutating func end(at position: ChangePosition) -> VersionReader.Ending {
        next = position
        return .stopped
    }

    /// - Returns: false if memory does not have the version before the change.
    private mutating func addPrevious(to change: inout Change) throws(StorageError) -> Bool {
        var older = change.position
        var record: Bytes?
        let start = VersionedSpace.key(older.key, at: older.version.predecessor)
        let outcome = try reader.view.scanGroup(from: start, tier: reader.tier) { stored, found in
            older.version = VersionedSpace.version(
                .init(rebasing: stored.suffix(VersionGroup.orderCount)))
            record = Bytes(found)
            return .stop
        }
        guard let record = record.take() else { return outcome != .notCached }
        let before = try decode(consume record, at: older)
        if before.kind == .put {
            change.previous = VersionedValue(
                value: before.value, version: older.version, expiresAt: before.expiresAt)
        }
        return true
    }

    /// - Parameter record: consumed, because only its sole owner can shorten it without a copy.
    private mutating func decode(
        _ record: consuming Bytes, at position: ChangePosition
    ) throws(StorageError) -> Change {
        meter.pass(byteCount: record.count, reader.isWanted)
        let content = try record.withUnsafeBytes { record in
            Result { () throws(DecodeError) in try VersionRecord.decode(record) }
        }.mapError {
            StorageError.corrupt("versioned key \(Fingerprint(of: position.key.bytes)): \($0)")
        }.get()
        guard let count = content.valueCount else {
            return Change(content.isExpiry ? .expire : .delete, at: position)
        }
        var change = Change(.put, at: position)
        change.expiresAt = content.expiresAt
        if query.detail.hasValues {
            record.removeLast(record.count - count)
            change.value = record
        }
        return change
    }
}
