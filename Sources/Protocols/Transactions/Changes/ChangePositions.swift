/// Collects the first positions of a page of changes, which are found in any order: in the index,
/// or by a scan of the keys. It keeps about twice what fits into the page.
internal import Base
internal import Storage

struct ChangePositions {
    enum Ending {
        case complete, tooLong, notCached, unwanted
    }

    /// Versions of one key that a scan steps over before it seeks. A seek costs about as much.
    private static let versionsSteppedOver = 32

    private let query: ChangeQuery
    private var found: [ChangePosition] = []
    private(set) var byteCount = 0
    /// The positions from here on are left to the next page.
    private(set) var next: ChangePosition?

    init(_ query: ChangeQuery) { self.query = query }

    var isFull: Bool { next != nil || byteCount > query.byteLimit }

    mutating func add(_ position: ChangePosition) {
        guard position >= query.from, position.version <= query.through,
            next.map({ position < $0 }) ?? true
        else { return }
        found.append(position)
        byteCount += position.byteCount
        if byteCount / 2 > query.byteLimit { trim() }
    }

    mutating func end(at position: ChangePosition) { next = min(next ?? position, position) }

    /// The positions before `next`, in order.
    mutating func sorted() -> [ChangePosition] {
        trim()
        return found
    }

    private mutating func trim() {
        found.sort()
        var kept: [ChangePosition] = []
        byteCount = 0
        for position in found where position != kept.last {
            if !kept.isEmpty, byteCount >= query.byteLimit { end(at: position) }
            if let next, position >= next { break }
            kept.append(position)
            byteCount += position.byteCount
        }
        found = kept
    }

    // MARK: Scans

    /// Adds the stored versions of these keys.
    /// - Parameter visitLimit: the number of records after which the scan gives up.
    mutating func scan(
        _ keys: KeyRange, for versions: ClosedRange<Timestamp>, in reader: VersionReader,
        visitLimit: Int = .max
    ) throws(StorageError) -> Ending {
        var stored = VersionedSpace.range(keys)
        var visits = 0
        while !stored.isEmpty {
            guard reader.isWanted() else { return .unwanted }
            var walk = Walk(versions: versions)
            var ending = Ending.complete
            let outcome = try reader.view.scan(.raw, stored, reverse: false, tier: reader.tier) {
                key, _ in
                visits += 1
                if visits > visitLimit { ending = .tooLong }
                if visits.isMultiple(of: Limits.visitsPerLook), !reader.isWanted() {
                    ending = .unwanted
                }
                return ending == .complete ? visit(key, &walk) : .stop
            }
            if let damage = walk.damage { throw .corrupt("a version: \(damage)") }
            if outcome == .notCached { return .notCached }
            guard let seek = walk.seek else { return ending }
            stored.start = seek
        }
        return .complete
    }

    /// The state of a scan between two seeks.
    private struct Walk {
        let versions: ClosedRange<Timestamp>
        /// What the versions of the present key share.
        var prefix = Bytes()
        var steppedOver = 0
        var seek: Key?
        var damage: DecodeError?
    }

    private mutating func visit(_ stored: UnsafeRawBufferPointer, _ walk: inout Walk) -> ScanStep {
        do throws(DecodeError) {
            let parts = try VersionedSpace.parts(of: stored)
            if walk.prefix.withUnsafeBytes({ compareBytes($0, parts.prefix) != 0 }) {
                walk.prefix.removeAll(keepingCapacity: true)
                walk.prefix.append(contentsOf: parts.prefix)
                walk.steppedOver = 0
            }
            let newest = min(walk.versions.upperBound, next?.version ?? .newest)
            if parts.version >= walk.versions.lowerBound, parts.version <= newest {
                var user = Bytes()
                try VersionedSpace.decode(parts.prefix, into: &user)
                let position = ChangePosition(parts.version, Key(user))
                add(position)
                // Later keys have no earlier position.
                let isBehind = next.map { position >= $0 } ?? false
                return isBehind && parts.version == walk.versions.lowerBound ? .stop : .more
            }
            walk.steppedOver += 1
            guard walk.steppedOver > Self.versionsSteppedOver else { return .more }
            walk.seek =
                parts.version > newest
                ? VersionedSpace.key(walk.prefix, at: newest) : Key(walk.prefix).prefixSuccessor
            return .stop
        } catch {
            walk.damage = error
            return .stop
        }
    }
}
