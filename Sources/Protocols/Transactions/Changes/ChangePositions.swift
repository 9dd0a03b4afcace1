/// Collects the first positions of a page of changes, which are found in any order: in the index,
/// or by a scan of the keys. It keeps about twice what fits into the page.
internal import Base
internal import Storage

struct ChangePositions: Hashable, Sendable {
    /// The `ReadMeter.weight` of the versions of one key that a scan steps over before it seeks. A
    /// seek costs about as much.
    private static let versionsSteppedOver = 32

    let query: ChangeQuery
    private(set) var found: [ChangePosition] = []
    private(set) var byteCount = 0
    /// The positions from here on are left to the next page.
    private(set) var next: ChangePosition?

    init(_ query: ChangeQuery) { self.query = query }

    var count: Int { found.count }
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

    mutating func trim() {
        found.sort()
        var count = 0
        byteCount = 0
        for index in found.indices where count == 0 || found[index] != found[count - 1] {
            if count > 0, byteCount >= query.byteLimit { end(at: found[index]) }
            if let next, found[index] >= next { break }
            byteCount += found[index].byteCount
            found.swapAt(count, index)
            count += 1
        }
        found.removeLast(found.count - count)
    }

    // MARK: Scans

    /// Adds the keys that one commit has written, until their records would fill the page.
    mutating func add(
        _ keys: KeyRange, at version: Timestamp, in reader: VersionReader
    ) throws(StorageError) -> VersionReader.Ending {
        if let next, next <= ChangePosition(version, keys.start) { return .complete }
        var (stored, meter) = (VersionedSpace.range(keys), ReadMeter())
        let walk = Walk(versions: version...version, room: query.byteLimit)
        return try scan(&stored, walk, in: reader, &meter) { _ in true }
    }

    /// Adds the stored versions of the query, and leaves in `stored` what it has not passed.
    mutating func scan(
        _ stored: inout KeyRange, in reader: VersionReader, _ meter: inout ReadMeter,
        while mayGoOn: (ReadMeter) -> Bool
    ) throws(StorageError) -> VersionReader.Ending {
        let walk = Walk(versions: query.from.version...query.through, room: .max)
        return try scan(&stored, walk, in: reader, &meter, while: mayGoOn)
    }

    private mutating func scan(
        _ stored: inout KeyRange, _ first: Walk, in reader: VersionReader,
        _ meter: inout ReadMeter, while mayGoOn: (ReadMeter) -> Bool
    ) throws(StorageError) -> VersionReader.Ending {
        var walk = first
        while !stored.isEmpty, mayGoOn(meter) {
            guard meter.seek(reader.isWanted) else { return .unwanted }
            let outcome = try reader.view.scan(.raw, stored, reverse: false, tier: reader.tier) {
                key, record in
                guard meter.pass(key, record, reader.isWanted),
                    visit(key, byteCount: record.count, &walk) == .more
                else { return .stop }
                guard !mayGoOn(meter) else { return .more }
                walk.seek = Key(Bytes(key)).successor
                return .stop
            }
            if let damage = walk.damage { throw .corrupt("a version: \(damage)") }
            if meter.isUnwanted { return .unwanted }
            if outcome == .notCached { return .notCached }
            if let seek = walk.seek.take() { stored.start = seek } else { stored.end = .least }
        }
        return .complete
    }

    private struct Walk {
        let versions: ClosedRange<Timestamp>
        /// The bytes of changes that the walk may still find. Only a walk over a single version can
        /// have such a limit, because only then are the positions found in their order.
        var room: Int
        /// What the versions of the present key share.
        var prefix = Bytes()
        var steppedOver = 0
        var seek: Key?
        var damage: DecodeError?
    }

    private mutating func visit(
        _ stored: UnsafeRawBufferPointer, byteCount: Int, _ walk: inout Walk
    ) -> ScanStep {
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
                guard parts.version == walk.versions.lowerBound else { return .more }
                walk.room -= position.byteCount + byteCount
                if walk.room < 0 { end(at: ChangePosition(parts.version, position.key.successor)) }
                // Later keys have no earlier position.
                if let next, walk.room < 0 || position >= next { return .stop }
            }
            walk.steppedOver += 1 + byteCount / ReadMeter.bytesPerRecord
            guard walk.steppedOver > Self.versionsSteppedOver else { return .more }
            walk.steppedOver = 0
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
