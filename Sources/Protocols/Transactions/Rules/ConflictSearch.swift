/// The check of an optimistic transaction: finds what others have changed since its client read.
///
/// The client has read at one version and sends its writes later. They are correct only if nothing
/// that they depend on has changed in between. The region holds the whole footprint until the log
/// entry is applied, so a footprint without changes now has none at the commit either.
///
/// History that this prevents: (1) two clients read that `on-call/` is empty, at 10; (2) the first
/// one puts `on-call/ada` and the second one `on-call/bob`. No key is written twice, and an empty
/// range contains no key that could be locked. The range itself has changed since 10, so the second
/// commit is refused.
///
/// A value that has expired since then counts as deleted. History: (1) a client reads its lock,
/// which ends at 1000, at version 998; (2) another client finds at 1001 that the lock has ended;
/// (3) the first one renews it at 1002, and both hold it. The expiry record that the leader writes
/// a moment later changes nothing, so the value below it decides.
package import Base
internal import Storage

/// A key that others have changed.
package struct Conflict: Hashable, Sendable {
    /// Frozen: stores exchange the numbers, and clients see the names.
    package enum Change: UInt64, CaseIterable, Sendable {
        case put, delete, expire

        package var name: String {
            switch self {
            case .put: "put"
            case .delete: "delete"
            case .expire: "expire"
            }
        }
    }

    package var key: Key
    package var change: Change
    /// The version of the change. For an expired value, the version at which it was written.
    package var version: Timestamp

    package init(_ key: Key, _ change: Change, at version: Timestamp) {
        self.key = key
        self.change = change
        self.version = version
    }
}

struct ConflictSearch {
    private let reader: VersionReader
    private let since: Timestamp
    /// At most `Limits.conflictsNamed`.
    private(set) var conflicts: [Conflict] = []
    /// When the first value expires that the client may have read. A commit at that time or later
    /// needs a new search.
    private(set) var validUntil: WallTime?
    /// Skips the keys of a range that were deleted before the client read.
    private var runs: RunFinder?
    private var meter = ReadMeter()

    /// Old versions of one key that a walk steps over before it seeks. A seek costs about as much.
    private static let versionsSteppedOver = 32

    init(_ reader: VersionReader, since: Timestamp) {
        self.reader = reader
        self.since = since
    }

    mutating func run(
        over footprint: Transaction.Footprint
    ) throws(StorageError) -> VersionReader.Ending {
        var gaps = GapSearch(among: footprint.keys, with: reader)
        for key in footprint.keys where !isFull {
            if try gaps?.hasNoRecord(key) == true {
                guard meter.pass(byteCount: key.bytes.count, reader.isWanted) else {
                    return .unwanted
                }
                continue
            }
            let ending = try walk(VersionedSpace.versions(of: key), isOneKey: true)
            guard ending == .complete else { return ending }
        }
        for range in Self.merged(footprint.ranges) where !isFull {
            let ending = try walk(VersionedSpace.range(range), isOneKey: false)
            guard ending == .complete else { return ending }
        }
        return .complete
    }

    private var isFull: Bool { conflicts.count >= Limits.conflictsNamed }

    /// Sorted and disjoint, so that each key is read once however many ranges contain it.
    private static func merged(_ ranges: [KeyRange]) -> [KeyRange] {
        var merged: [KeyRange] = []
        for range in ranges.sorted(by: { $0.start < $1.start }) {
            guard let last = merged.last, last.end.map({ range.start <= $0 }) ?? true else {
                merged.append(range)
                continue
            }
            merged[merged.count - 1].end = last.end.flatMap { end in range.end.map { max(end, $0) }
            }
        }
        return merged
    }

    private mutating func walk(
        _ stored: KeyRange, isOneKey: Bool
    ) throws(StorageError) -> VersionReader.Ending {
        var first = stored
        runs = isOneKey ? nil : RunFinder(in: reader.view, reverse: false, upTo: since)
        runs?.begin(&first)
        defer { runs?.interrupt() }
        var rest: KeyRange? = first
        while let range = rest.take(), !range.isEmpty {
            guard meter.seek(reader.isWanted) else { return .unwanted }
            let ending = try walk(range, isOneKey: isOneKey, rest: &rest)
            guard ending == .complete else { return ending }
        }
        return .complete
    }

    /// The newest version of each key decides: it comes first.
    /// - Parameter rest: is set if the walk ends early, at a key with many versions.
    private mutating func walk(
        _ stored: KeyRange, isOneKey: Bool, rest: inout KeyRange?
    ) throws(StorageError) -> VersionReader.Ending {
        let reader = reader
        var prefix: Bytes = []
        var (steppedOver, isBelowExpiry) = (0, false)
        var damage: DecodeError?
        func visit(_ key: UnsafeRawBufferPointer, _ record: UnsafeRawBufferPointer) -> ScanStep {
            guard meter.pass(key, record, reader.isWanted) else { return .stop }
            guard runs?.step(key, record) != false else { return .stop }
            do throws(DecodeError) {
                let parts = try VersionedSpace.parts(of: key)
                if prefix.withUnsafeBytes({ compareBytes($0, parts.prefix) != 0 }) {
                    (prefix, steppedOver, isBelowExpiry) = (Bytes(parts.prefix), 0, false)
                } else if !isBelowExpiry {
                    steppedOver += 1
                    guard steppedOver > Self.versionsSteppedOver else { return .more }
                    rest = Key(prefix).prefixSuccessor.map { KeyRange(start: $0, end: stored.end) }
                    return .stop
                }
                let content = try VersionRecord.decode(record)
                if content.isExpiry, parts.version > since {
                    isBelowExpiry = true
                    return .more
                }
                try judge(parts, content, hasExpired: isBelowExpiry)
                isBelowExpiry = false
                return isOneKey || isFull ? .stop : .more
            } catch {
                damage = error
                return .stop
            }
        }
        let outcome =
            isOneKey
            ? try reader.view.scanGroup(from: stored.start, tier: reader.tier, visit)
            : try reader.view.scan(.raw, stored, reverse: false, tier: reader.tier, visit)
        if let damage { throw .corrupt("a version: \(damage)") }
        if meter.isUnwanted { return .unwanted }
        var skipped = stored
        if runs?.skip(&skipped) == true { rest = skipped }
        return outcome == .notCached ? .notCached : .complete
    }

    /// - Parameter hasExpired: whether an expiry record follows the version. The time of the reader
    ///   may be earlier than that record.
    private mutating func judge(
        _ parts: VersionedSpace.Parts, _ content: VersionRecord.Content, hasExpired: Bool
    ) throws(DecodeError) {
        let change: Conflict.Change
        if parts.version > since {
            change = content.valueCount == nil ? .delete : .put
        } else if content.isVisible(at: since.wall), let end = content.expiresAt {
            guard hasExpired || end <= reader.wall else {
                validUntil = min(validUntil ?? end, end)
                return
            }
            change = .expire
        } else {
            return
        }
        var user = Bytes()
        try VersionedSpace.decode(parts.prefix, into: &user)
        let key = Key(user)
        guard !conflicts.contains(where: { $0.key == key }) else { return }
        conflicts.append(Conflict(key, change, at: parts.version))
    }
}
