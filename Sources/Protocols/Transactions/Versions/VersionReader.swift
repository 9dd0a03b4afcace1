/// Reads the versioned space as it was at a version.
///
/// A plain function of an engine's view: on an event loop with `ReadTier.cached`, which ends with
/// `notCached` where memory does not have it all, and on a reader thread with `.disk`.
package import Base
package import Storage

/// What a view holds of a key at a version.
package enum VersionLookup: Hashable, Sendable {
    case found(VersionedValue)
    /// Nothing, a deletion, or a value that has expired.
    case missing
    /// The newest record is an intent. Only a read at `newest` finds one.
    case locked
    case notCached
}

package struct VersionReader {
    package let view: any EngineView
    /// Later versions are not seen.
    package let version: Timestamp
    /// The time by which values have expired.
    package let wall: WallTime
    package let tier: ReadTier
    package let records: RegionRecords
    package let limits: RuleLimits
    /// Asked once for each unit of work (`ReadMeter`); once it is false a read ends.
    package let isWanted: () -> Bool

    /// Versions of one key that a scan steps over before it seeks to the next key. A seek costs
    /// about as much.
    private static let versionsSteppedOver = 32
    /// Seeks of one scan on an event loop, each of some microseconds.
    private static let seeksInline = 16

    package init(
        _ view: any EngineView, at version: Timestamp, wall: WallTime, tier: ReadTier,
        records: RegionRecords = .first, limits: RuleLimits = RuleLimits(),
        isWanted: @escaping () -> Bool = { true }
    ) {
        self.view = view
        self.version = version
        self.wall = wall
        self.tier = tier
        self.records = records
        self.limits = limits
        self.isWanted = isWanted
    }

    package func get(_ key: Key) throws(StorageError) -> VersionLookup { try get(key, isWanted) }

    // Hot path: every GET of a versioned key. Its closure does not escape, and needs no allocation.
    package func get(_ key: Key, _ isWanted: () -> Bool) throws(StorageError) -> VersionLookup {
        if version == .newest {
            let group = Key(VersionedSpace.prefix(of: key))
            switch try view.newest(of: group, tier: tier) {
            case .notCached: return .notCached
            case .missing: return .missing
            case .found(let stored):
                let end = stored.count - VersionGroup.orderCount
                let result = stored.withUnsafeBytes { stored in
                    value(
                        UnsafeRawBufferPointer(rebasing: stored[..<end]),
                        VersionedSpace.version(UnsafeRawBufferPointer(rebasing: stored[end...])))
                }
                let lookup = try valid(result, key)
                if case .found = lookup { return lookup }
                noteDiscarded(byteCount: end, isWanted)
                return lookup
            }
        }
        var result = Result<VersionLookup, DecodeError>.success(.missing)
        let isKnown = try showVersion(of: key) { order, record in
            result = value(record, VersionedSpace.version(order))
        }
        return isKnown ? try valid(result, key) : .notCached
    }

    /// Visits the record that decides about a key, if it has one. The stored key is on the stack.
    private func showVersion(of key: Key, _ visit: VersionVisitor) throws(StorageError) -> Bool {
        let count = VersionedSpace.storedCount(of: key.bytes)
        // The closure would otherwise copy the whole reader.
        let (view, version, tier) = (view, version, tier)
        let result = withUnsafeTemporaryAllocation(byteCount: count, alignment: 1) { stored in
            VersionedSpace.write(key, at: version, to: stored)
            return Result { () throws(StorageError) in
                try view.showVersion(from: UnsafeRawBufferPointer(stored), tier: tier, visit)
            }
        }
        return try result.get()
    }

    private func value(
        _ record: UnsafeRawBufferPointer, _ version: Timestamp
    ) -> Result<VersionLookup, DecodeError> {
        Result { () throws(DecodeError) in
            let content = try VersionRecord.decode(record)
            if content.isIntent { return .locked }
            guard content.isVisible(at: wall), let count = content.valueCount else {
                return .missing
            }
            return .found(
                VersionedValue(
                    value: Bytes(record[..<count]), version: version,
                    expiresAt: content.expiresAt))
        }
    }

    private func valid(
        _ result: Result<VersionLookup, DecodeError>, _ key: Key
    ) throws(StorageError) -> VersionLookup {
        switch result {
        case .success(let lookup): return lookup
        case .failure(let error):
            throw .corrupt("versioned key \(Fingerprint(of: key.bytes)): \(error)")
        }
    }

    /// The newest version of a key, whether it is a value or not. It may read from the disk.
    func newestVersion(of key: Key) throws(StorageError) -> Timestamp? {
        let group = Key(VersionedSpace.prefix(of: key))
        guard case .found(let stored) = try view.newest(of: group, tier: .disk) else { return nil }
        return stored.suffix(VersionGroup.orderCount).withUnsafeBytes { VersionedSpace.version($0) }
    }

    /// A value that a scan passes by; its bytes are valid only during the call.
    package struct Entry {
        package var value: UnsafeRawBufferPointer
        package var version: Timestamp
        package var expiresAt: WallTime?
    }

    /// How a scan ended.
    package enum Ending: Hashable, Sendable {
        case complete
        case stopped
        case notCached
        /// No client waits for the answer any more.
        case unwanted
    }

    /// Visits each key of the range that has a value, in order.
    package func scan(
        _ range: KeyRange, reverse: Bool = false,
        _ visit: (_ key: UnsafeRawBufferPointer, _ entry: Entry) -> ScanStep
    ) throws(StorageError) -> Ending {
        var unlimited = Budget(versionCount: .max)
        return try scan(range, reverse: reverse, within: &unlimited, visit)
    }

    /// Ends a scan, also within a long run of deleted keys that its visitor never sees.
    struct Budget {
        /// The stored versions that the scan may still pass. The scan exceeds this number rather
        /// than end where it began, among the later versions of its first key.
        var versionCount: Int
        /// The first key that was not visited, once the budget is spent.
        var next: Key?
    }

    func scan(
        _ range: KeyRange, reverse: Bool, within budget: inout Budget,
        _ visit: (_ key: UnsafeRawBufferPointer, _ entry: Entry) -> ScanStep
    ) throws(StorageError) -> Ending {
        guard !range.isEmpty else { return .complete }
        let whole = VersionedSpace.range(range)
        var stored = whole
        var runs = RunFinder(in: view, reverse: reverse, upTo: version)
        runs.begin(&stored)
        defer { runs.interrupt() }
        var seeks = 0
        var meter = ReadMeter()
        let (versionsMax, bytesMax) = (budget.versionCount, self.bytesMax)
        defer { budget.versionCount -= meter.recordCount }
        while !stored.isEmpty {
            guard meter.seek(isWanted) else { return .unwanted }
            if tier == .cached, seeks == Self.seeksInline { return .notCached }
            seeks += 1
            var walk = VersionWalk(
                version: version, wall: wall, reverse: reverse,
                steppedOverMax: Self.versionsSteppedOver)
            var interruption: Ending?
            let outcome = try view.scan(.raw, stored, reverse: reverse, tier: tier) { key, record in
                if let ending = pass(key, record, &meter, bytesMax: bytesMax) {
                    interruption = ending
                    return .stop
                }
                if meter.recordCount > versionsMax, let next = walk.undecidedKey(of: key),
                    reverse || next != range.start
                {
                    budget.next = next
                    walk.finish(visit)
                    return .stop
                }
                return runs.step(key, record) ? walk.step(key, record, visit) : .stop
            }
            if let interruption { return interruption }
            if let error = walk.error { throw .corrupt("a version: \(error)") }
            guard outcome != .notCached else { return .notCached }
            if outcome == .complete || runs.skip(&stored) {
                walk.finish(visit)
                if let error = walk.error { throw .corrupt("a version: \(error)") }
                if outcome == .complete { runs.complete(whole) }
                if walk.isStopped { return .stopped }
                if outcome == .complete { return .complete }
                continue
            }
            guard let next = walk.next, !walk.isStopped else { return .stopped }
            guard reverse else {
                stored.start = next
                continue
            }
            stored.end = next
            runs.interrupt()
            if let ending = try show(walk.key, &meter, visit) { return ending }
        }
        runs.complete(whole)
        return .complete
    }

    /// The bytes that one scan may pass. History: (1) a reverse listing of 50 keys copied their
    /// values of 2 MiB, (2) only its short result was counted, (3) a hundred such requests blocked
    /// the event loop until an election.
    private var bytesMax: Int { tier == .cached ? Limits.bytesScannedInline : .max }

    /// Returns how the scan ends, if it must not touch the record.
    @inline(__always)
    private func pass(
        _ key: UnsafeRawBufferPointer, _ record: UnsafeRawBufferPointer, _ meter: inout ReadMeter,
        bytesMax: Int
    ) -> Ending? {
        guard meter.byteCount &+ record.count <= bytesMax else { return .notCached }
        return meter.pass(key, record, isWanted) ? nil : .unwanted
    }

    /// Visits the value of one key, without a copy. Returns false if memory does not have it.
    func show(
        _ key: Key, _ visit: (_ key: UnsafeRawBufferPointer, _ entry: Entry) -> ScanStep
    ) throws(StorageError) -> Bool {
        var isTooLarge = false
        var damage: DecodeError?
        let isKnown = try showVersion(of: key) { order, record in
            isTooLarge = record.count > bytesMax
            guard !isTooLarge else { return }
            noteDiscarded(byteCount: record.count, isWanted)
            do throws(DecodeError) {
                guard let entry = try Entry(record, of: VersionedSpace.version(order), at: wall)
                else { return }
                _ = key.bytes.withUnsafeBytes { visit($0, entry) }
            } catch {
                damage = error
            }
        }
        if let damage { throw .corrupt("a version: \(damage)") }
        return isKnown && !isTooLarge
    }

    /// Visits the value of one key within a scan. Returns nil if the scan goes on.
    private func show(
        _ key: Key, _ meter: inout ReadMeter,
        _ visit: (_ key: UnsafeRawBufferPointer, _ entry: Entry) -> ScanStep
    ) throws(StorageError) -> Ending? {
        var walk = VersionWalk(version: version, wall: wall, reverse: false, steppedOverMax: 1)
        var interruption: Ending?
        let start = VersionedSpace.key(key, at: version)
        let outcome = try view.scanGroup(from: start, tier: tier) { stored, record in
            interruption = pass(stored, record, &meter, bytesMax: bytesMax)
            if interruption == nil { _ = walk.step(stored, record, visit) }
            return .stop
        }
        if let error = walk.error { throw .corrupt("a version: \(error)") }
        return outcome == .notCached ? .notCached : walk.isStopped ? .stopped : interruption
    }
}
