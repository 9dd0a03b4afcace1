/// Restores an earlier state of a range of keys (`POST /v1/undo`).
///
/// An undo is a transaction: it writes the earlier values as new versions, so it can be undone too.
/// It compares the newest state of each key with the state to restore and writes only differences.
/// No other write to the range can be ordered between the comparison and the commit, so the range
/// has exactly the earlier state. If one transaction cannot contain all changes, the result names
/// the range that is left, and the client sends another request for it.
///
/// History that `until` prevents: (1) the first request restores `a` to `m`, (2) a client puts `x`
/// and gets an acknowledgement, (3) the second request restores `n` to `z` and replaces this `x`.
/// The second request therefore names the version of the first one, and leaves keys alone that were
/// changed later. A repeated request with `until` changes nothing for the same reason.
///
/// History that the safe point prevents: (1) the version to restore becomes older than the kept
/// history, (2) the deletion of the last old value of `k` is collected, (3) the undo finds no value
/// of `k` at this version and deletes the key. The rule finds the safe point in the same view as
/// the values, so it refuses the undo, or sees everything that existed.
internal import Base
package import Storage

package struct UndoRule {
    /// The limits of one transaction.
    package struct Limit: Sendable {
        package var keys = Limits.keysPerUndo
        package var bytes = Limits.undoBytes
        package var versions = Limits.versionsPerUndo

        package init() {}
    }

    package enum Finding: Hashable, Sendable {
        case changes(UndoResult, PendingWrites)
        /// The version is below this safe point.
        case expired(oldest: Timestamp)
        /// No client waits for the response any more.
        case unwanted
    }

    private let undo: Transaction.Undo
    private let target: Timestamp
    private let limit: Limit

    /// - Parameter target: The version of the state to restore.
    package init(_ undo: Transaction.Undo, to target: Timestamp, limit: Limit = Limit()) {
        self.undo = undo
        self.target = target
        self.limit = limit
    }

    package func compare(with reader: VersionReader) throws(StorageError) -> Finding {
        let found = try reader.view.get(.raw, reader.records.safePoint, tier: .disk)
        let oldest = try SafePoint.read(found) ?? .zero
        guard target >= oldest else { return .expired(oldest: oldest) }
        var walk = UndoWalk(undo, to: target, limit: limit, reader)
        var stored = VersionedSpace.range(undo.range)
        while !stored.isEmpty {
            guard walk.meter.seek(reader.isWanted) else { return .unwanted }
            let outcome = try reader.view.scan(
                .raw, stored, reverse: false, tier: .disk
            ) { walk.step($0, $1, isWanted: reader.isWanted) }
            if let error = walk.error { throw .corrupt("a version: \(error)") }
            if walk.meter.isUnwanted { return .unwanted }
            guard outcome == .stopped, let next = walk.next else { break }
            stored.start = next
        }
        do throws(DecodeError) {
            try walk.endKey()
        } catch {
            throw .corrupt("a version: \(error)")
        }
        return .changes(walk.result, undo.dryRun ? PendingWrites() : walk.writes)
    }
}

/// The comparison of one key after the other. The versions of a key arrive newest first.
private struct UndoWalk {
    /// Versions of one key that the walk steps over before it seeks. A seek costs about as much.
    private static let versionsSteppedOver = 32

    private let undo: Transaction.Undo
    private let target: Timestamp
    private let limit: UndoRule.Limit
    private let wall: WallTime
    private let sections: IndexSections?
    private var entryBytesLeft: Int

    private(set) var result: UndoResult
    private(set) var writes = PendingWrites()
    private(set) var error: DecodeError?
    var meter = ReadMeter()
    /// The stored key from which the scan continues; nil at the end and after an error.
    private(set) var next: Key?

    private var writtenBytes = 0
    /// The common prefix of the current key's versions.
    private var prefix: Bytes = []
    private var steppedOver = 0
    /// True after the state to restore of the current key has been compared.
    private var isCompared = true
    /// The newest version of the current key.
    private var newest = Newest()

    private struct Newest {
        var version: Timestamp?
        /// The newest version that a client wrote, and not an expiry.
        var changedAt: Timestamp?
        var hasValue = false
        var value: Bytes = []
        var expiresAt: WallTime?
    }

    init(
        _ undo: Transaction.Undo, to target: Timestamp, limit: UndoRule.Limit,
        _ reader: VersionReader
    ) {
        self.undo = undo
        self.target = target
        self.limit = limit
        wall = reader.wall
        sections = reader.records.sections
        entryBytesLeft = reader.limits.indexEntryBytesPerUndo
        result = UndoResult(target: target)
    }

    mutating func step(
        _ stored: UnsafeRawBufferPointer, _ record: UnsafeRawBufferPointer, isWanted: () -> Bool
    ) -> ScanStep {
        next = nil
        do throws(DecodeError) {
            let parts = try VersionedSpace.parts(of: stored)
            if prefix.withUnsafeBytes({ compareBytes($0, parts.prefix) != 0 }) {
                try endKey()
                if isFull {
                    var user = Bytes()
                    try VersionedSpace.decode(parts.prefix, into: &user)
                    result.rest = KeyRange(start: Key(user), end: undo.range.end)
                    return .stop
                }
                prefix.removeAll(keepingCapacity: true)
                prefix.append(contentsOf: parts.prefix)
                newest.version = nil
                newest.changedAt = nil
                isCompared = false
                steppedOver = 0
            }
            guard meter.pass(stored, record, isWanted) else { return .stop }
            if !isCompared { try take(record, parts.version) }
            steppedOver += 1
            guard steppedOver > Self.versionsSteppedOver else { return .more }
            steppedOver = 0
            next = isCompared ? Key(prefix).prefixSuccessor : VersionedSpace.key(prefix, at: target)
            return .stop
        } catch {
            self.error = error
            return .stop
        }
    }

    private mutating func take(
        _ record: UnsafeRawBufferPointer, _ version: Timestamp
    ) throws(DecodeError) {
        if newest.version == nil {
            // Without a change since then the state to restore is there already.
            isCompared = version <= target
            guard !isCompared else { return }
            let content = try VersionRecord.decode(record)
            newest.version = version
            if !content.isExpiry { newest.changedAt = version }
            newest.value.removeAll(keepingCapacity: true)
            newest.hasValue = content.isVisible(at: wall)
            newest.expiresAt = content.expiresAt
            if newest.hasValue, let count = content.valueCount {
                newest.value.append(contentsOf: record[..<count])
            }
        } else if version <= target {
            let content = try VersionRecord.decode(record)
            // A value whose expiry has passed since then does not return.
            let count = content.isVisible(at: wall) ? content.valueCount : nil
            try restore(count.map { record[..<$0] }, expiresAt: content.expiresAt)
        } else if newest.changedAt == nil, try !VersionRecord.decode(record).isExpiry {
            newest.changedAt = version
        }
    }

    /// Completes a key that had no version at all in the state to restore.
    mutating func endKey() throws(DecodeError) {
        guard !isCompared else { return }
        try restore(nil, expiresAt: nil)
    }

    private mutating func restore(
        _ value: Slice<UnsafeRawBufferPointer>?, expiresAt: WallTime?
    ) throws(DecodeError) {
        isCompared = true
        if let value {
            let isSame =
                newest.hasValue && newest.expiresAt == expiresAt
                && newest.value.withUnsafeBytes {
                    compareBytes($0, UnsafeRawBufferPointer(rebasing: value)) == 0
                }
            if isSame { return }
        } else if !newest.hasValue {
            return
        }
        if let until = undo.until, let changedAt = newest.changedAt, changedAt > until {
            result.kept += 1
            return
        }
        var user = Bytes()
        let decoded = prefix.withUnsafeBytes { prefix in
            Result { () throws(DecodeError) in try VersionedSpace.decode(prefix, into: &user) }
        }
        try decoded.get()
        let key = Key(user)
        writtenBytes += prefix.count + (value?.count ?? 0)
        if let value = value.map({ Bytes($0) }) {
            result.restored += 1
            entryBytesLeft -= sections?.entryBytes(of: key, value) ?? 0
            writes.write(key, .put(value, expiresAt.map { .at($0) } ?? .never))
        } else {
            result.deleted += 1
            writes.write(key, .delete)
        }
        if undo.dryRun, result.changes.count < Limits.changesListed {
            result.changes.append(UndoResult.Change(key: key, isDeletion: value == nil))
        }
    }

    private var isFull: Bool {
        writes.count >= limit.keys || writtenBytes >= limit.bytes
            || meter.recordCount >= limit.versions || entryBytesLeft <= 0
    }
}
