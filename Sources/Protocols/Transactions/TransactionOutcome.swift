/// What became of a transaction.
package import Base
package import JSONPatches
package import QueryEngine

/// One page of a scan: all bytes in one arena, so that a thousand entries cost two growing arrays.
package struct VersionedPage: Hashable, Sendable {
    package struct Entry: Hashable, Sendable {
        package var key: Range<Int>
        package var value: Range<Int>
        package var version: Timestamp
        package var expiresAt: WallTime?
    }

    package private(set) var entries: [Entry] = []
    package private(set) var commonPrefixes: [Key] = []
    package private(set) var arena: Bytes = []
    /// What is left to scan; nil once the range was seen to its end.
    package var rest: KeyRange?
    private var prefixBytes = 0

    package init() {}

    /// Entries and common prefixes, which share the limit.
    package var count: Int { entries.count + commonPrefixes.count }
    /// The size of the keys, values and common prefixes, which `Limits.bytesPerPage` limits.
    package var contentBytes: Int { arena.count + prefixBytes }
    /// The size of everything that is sent.
    package var byteCount: Int {
        contentBytes + count * Limits.bytesPerPageEntry + (rest?.byteCount ?? 0)
    }

    package mutating func append(
        key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, version: Timestamp,
        expiresAt: WallTime?
    ) {
        let (start, middle) = (arena.count, arena.count + key.count)
        arena.append(addingCapacity: key.count + value.count) {
            $0.withUnsafeMutableBufferPointer { room, count in
                let room = UnsafeMutableRawBufferPointer(room)
                room.copyMemory(from: key)
                UnsafeMutableRawBufferPointer(rebasing: room[key.count...]).copyMemory(from: value)
                count = key.count + value.count
            }
        }
        entries.append(
            Entry(
                key: start..<middle, value: middle..<arena.count, version: version,
                expiresAt: expiresAt))
    }

    /// Reserves memory for this many entries of the average size so far, and an eighth more.
    mutating func reserve(entryCount: Int, byteLimit: Int) {
        let entryBytes = arena.count / max(1, entries.count) + 1
        let count = min(entryCount, byteLimit / entryBytes + 1)
        entries.reserveCapacity(count)
        arena.reserveCapacity(count * entryBytes / 8 * 9)
    }

    package mutating func append(commonPrefix: Key) {
        commonPrefixes.append(commonPrefix)
        prefixBytes += commonPrefix.bytes.count
    }

    /// Gives the transaction's own version to what it has written itself.
    mutating func settleOwn(at version: Timestamp) {
        for place in entries.indices where entries[place].version == .newest {
            entries[place].version = version
        }
    }
}

/// What an undo has changed, or would change.
package struct UndoResult: Hashable, Sendable {
    package struct Change: Hashable, Sendable {
        package var key: Key
        /// The key had no value in the restored state.
        package var isDeletion: Bool

        package init(key: Key, isDeletion: Bool) {
            self.key = key
            self.isDeletion = isDeletion
        }
    }

    /// The version whose state was restored.
    package var target: Timestamp
    /// Number of keys that have their earlier value again.
    package var restored = 0
    package var deleted = 0
    /// Number of keys that differ from the restored state, because of later changes.
    package var kept = 0
    /// The first changes of a dry run.
    package var changes: [Change] = []
    /// The keys that are left for the next transaction; nil if there are none.
    package var rest: KeyRange?

    package init(target: Timestamp) { self.target = target }

    /// The result of an undo in two phases. The next request passes the later pieces again, and
    /// counts their kept keys.
    /// - Parameter first: the keys of the first piece.
    init(of pieces: [OperationResult], in range: KeyRange, first: KeyRange) {
        let results = pieces.compactMap(\.undone)
        self = results[0]
        for result in results.dropFirst() {
            restored += result.restored
            deleted += result.deleted
        }
        guard let next = rest?.start ?? first.end, range.contains(next) else { return }
        rest = KeyRange(start: next, end: range.end)
    }
}

package enum OperationResult: Hashable, Sendable {
    case found(VersionedValue)
    case missing
    indirect case page(VersionedPage)
    case counted(Int)
    /// `previous` only if asked for: nil inside means that the key was absent.
    case written(previous: VersionedValue?)
    case deleted(previous: VersionedValue?)
    case rangeDeleted(count: Int, dryRun: Bool)
    /// The number that is there now, and its expiry, which counts from the outcome's version.
    case incremented(Int64, PendingWrites.Expiry)
    /// The new expiry, which counts from the outcome's version. A key without a value is `missing`.
    case touched(PendingWrites.Expiry)
    indirect case patched(PatchResult)
    case inserted(Key)
    indirect case rowsChanged(ChangedRows)
    indirect case undone(UndoResult)
    case settings(SettingsReport)
    case expired
    case unlocked
    indirect case inspected(InspectionReport)
    indirect case queried(QueryResult)

    package var byteCount: Int {
        switch self {
        case .found(let value): value.value.count
        case .page(let page): page.byteCount
        case .patched(let result): (result.value?.count ?? 0) + (result.previous?.value.count ?? 0)
        case .inserted(let key): key.bytes.count
        case .rowsChanged(let rows): rows.page.byteCount
        case .queried(let result): result.byteCount
        case .written(let previous), .deleted(let previous): previous?.value.count ?? 0
        case .undone(let result): result.changes.reduce(0) { $0 + $1.key.bytes.count }
        case .inspected(let report):
            report.locks.reduce(0) { $0 + $1.id.anchor.bytes.count + $1.primary.bytes.count }
        case .settings(let report): report.pauses.bounds.count * MemoryLayout<UInt64>.size
        case .missing, .counted, .rangeDeleted, .incremented, .touched, .expired, .unlocked: 0
        }
    }

    package var undone: UndoResult? { if case .undone(let result) = self { result } else { nil } }

    /// False for the result of a blind write, which `settleOwn` would only copy.
    var mayHaveOwnValue: Bool {
        switch self {
        case .written(nil), .deleted(nil): false
        case .patched(let result): result.previous != nil
        default: true
        }
    }

    package mutating func settleOwn(at version: Timestamp) {
        func settled(_ value: VersionedValue) -> VersionedValue {
            VersionedValue(
                value: value.value, version: value.version == .newest ? version : value.version,
                expiresAt: value.expiresAt)
        }
        switch self {
        case .found(let value): self = .found(settled(value))
        case .written(let previous): self = .written(previous: previous.map(settled))
        case .deleted(let previous): self = .deleted(previous: previous.map(settled))
        case .patched(var result):
            result.previous = result.previous.map(settled)
            self = .patched(result)
        case .page(var page):
            page.settleOwn(at: version)
            self = .page(page)
        case .rowsChanged(var rows):
            rows.page.settleOwn(at: version)
            self = .rowsChanged(rows)
        case .missing, .counted, .rangeDeleted, .incremented, .touched, .undone, .settings,
            .expired, .inspected, .queried, .unlocked, .inserted:
            break
        }
    }
}

package struct TransactionOutcome: Hashable, Sendable {
    /// The first comparison that did not hold.
    package struct Mismatch: Hashable, Sendable {
        /// Its place among the comparisons.
        package var index: Int
        /// The version of what is there; nil if the key has no value.
        package var actual: Timestamp?

        package init(index: Int, actual: Timestamp?) {
            self.index = index
            self.actual = actual
        }
    }

    /// Why nothing was carried out, beside comparisons that do not hold and conflicts.
    package enum Failure: Error, Hashable, Sendable {
        /// The number that an increment found, and whose sum exceeds 64 bits; nil if the value is
        /// no number. A stored outcome may lack the key.
        case notIncremented(Int64?, key: Key? = nil)
        /// A patch has failed, or comparisons of members need too much work. There is no key if
        /// only the sum of several parts is too large.
        indirect case notPatched(PatchFailure, key: Key?)
        /// A patch has found no value.
        case keyMissing(Key)
        /// The key of an insert exists. This is never recorded, because the gateway draws another.
        case keyTaken
        /// A question about the outcome came before the request.
        case cancelled
        /// The `Idempotency-Key` belongs to another request.
        case nameReused
        /// A question came so late that the record of its request may have been deleted.
        case forgotten
        /// Another row has the cells that this key would get in a unique index.
        indirect case notUnique(index: String, key: Key)
        /// The value of this key would be odd in a unique index.
        indirect case notIndexable(index: String, key: Key)
        /// The index entries of one part exceed `Limits.indexEntryBytesPerPart`.
        case entriesTooLarge
        /// A condition has met a value of another type. The fact is a `QueryFailure.fact`.
        indirect case notMatchable(Key, fact: String)
        /// The conditions examine or change more rows of one region than a transaction may.
        case tooManyRows
    }

    /// Everything that the transaction read is still valid at this version, and what it wrote has
    /// it.
    package var version: Timestamp
    /// nil: `then` was carried out; else `otherwise`.
    package var mismatch: Mismatch?
    /// One for each operation of the branch that was carried out.
    package var results: [OperationResult]
    /// If there are any, nothing was carried out.
    package var conflicts: [Conflict] = []
    package var failure: Failure?
    /// The outcome is that of an earlier request with the same `Idempotency-Key`.
    package var isReplayed = false
    /// The rows for which a joint transaction or a block of a restore has failed as `notUnique`.
    /// They never leave the gateway of its coordinator. A block also has the result that it would
    /// have had.
    @Rare package var refusedRows: [RefusedRow]?

    /// Whether the transaction took effect, if only by reading.
    package var isCommitted: Bool {
        failure == nil && conflicts.isEmpty && (mismatch == nil || !results.isEmpty)
    }

    package init(version: Timestamp, mismatch: Mismatch? = nil, results: [OperationResult]) {
        self.version = version
        self.mismatch = mismatch
        self.results = results
    }

    package init(conflicts: [Conflict]) {
        self.init(version: .zero, results: [])
        self.conflicts = conflicts
    }

    package init(failure: Failure) {
        self.init(version: .zero, results: [])
        self.failure = failure
    }

    package var byteCount: Int { results.byteCount }

    /// Whether the client may ask for more at the same version.
    package var hasNextPage: Bool {
        results.contains { if case .page(let page) = $0 { page.rest != nil } else { false } }
    }
}

extension [OperationResult] {
    package var byteCount: Int { reduce(0) { $0 + $1.byteCount } }
}

extension QueryResult {
    // Hot path: every answer. A call into the result's own module would copy it.
    @inline(__always)
    package var byteCount: Int {
        let listed = columns.reduce(0) { $0 + $1.name.count + MemoryLayout<FoundColumn>.size }
        let grouped = groups.reduce(0) { $0 + $1.byteCount }
        let sorted = sortedRows.reduce(0) { $0 + $1.byteCount }
        let divided = ranges.reduce(0) { $0 + $1.keys.byteCount }
        return page.bytes.count + grouped + sorted + listed + divided
    }
}
