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
/// (3) the first one renews it at 1002, and both hold it.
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

    /// Visits between two looks at whether the answer is still wanted.
    private static let visitsPerLook = 256

    init(_ reader: VersionReader, since: Timestamp) {
        self.reader = reader
        self.since = since
    }

    mutating func run(
        over footprint: Transaction.Footprint
    ) throws(StorageError) -> VersionReader.Ending {
        for key in footprint.keys where !isFull {
            let ending = try walk(VersionedSpace.versions(of: key), isOneKey: true)
            guard ending == .complete else { return ending }
        }
        for range in footprint.ranges where !isFull {
            let ending = try walk(VersionedSpace.range(range), isOneKey: false)
            guard ending == .complete else { return ending }
        }
        return .complete
    }

    private var isFull: Bool { conflicts.count >= Limits.conflictsNamed }

    /// The newest version of each key decides: it comes first.
    private mutating func walk(
        _ stored: KeyRange, isOneKey: Bool
    ) throws(StorageError) -> VersionReader.Ending {
        guard reader.isWanted() else { return .unwanted }
        let reader = reader
        var prefix: Bytes = []
        var visits = 0
        var isUnwanted = false
        var damage: DecodeError?
        let outcome = try reader.view.scan(
            .raw, stored, reverse: false, tier: reader.tier
        ) { key, record in
            visits += 1
            if visits.isMultiple(of: Self.visitsPerLook), !reader.isWanted() {
                isUnwanted = true
                return .stop
            }
            do throws(DecodeError) {
                let parts = try VersionedSpace.parts(of: key)
                let isSameKey = prefix.withUnsafeBytes { compareBytes($0, parts.prefix) == 0 }
                guard !isSameKey else { return .more }
                prefix = Bytes(parts.prefix)
                try judge(parts, record)
                return isOneKey || isFull ? .stop : .more
            } catch {
                damage = error
                return .stop
            }
        }
        if let damage { throw .corrupt("a version: \(damage)") }
        if isUnwanted { return .unwanted }
        return outcome == .notCached ? .notCached : .complete
    }

    private mutating func judge(
        _ parts: VersionedSpace.Parts, _ record: UnsafeRawBufferPointer
    ) throws(DecodeError) {
        let content = try VersionRecord.decode(record)
        let change: Conflict.Change
        if parts.version > since {
            change = content.valueCount == nil ? .delete : .put
        } else if content.isVisible(at: since.wall), let end = content.expiresAt {
            guard end <= reader.wall else {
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
