/// Carries out the operations of one request in an open transaction.
///
///     lock their keys, ascending ─▶ read and write, in the order of the request ─▶ compare
///
/// If nothing is read after the locks, the last command for them also compares (`StepLocks`).
///
/// A step that fails is taken back as a whole. Without a wait, an operation whose key has another
/// holder fails by itself.
package import Base
package import Commands
internal import JSONPatches
package import Replication
package import Transactions

package struct StepCoordinator: Sendable {
    package enum Next: Sendable {
        /// Send these to their region, and pass the outcomes to `receive(locks:)`.
        case lock([Command])
        case read(Transaction)
        case end(OpenReport)
    }

    private enum RangeRead: Sendable {
        case scan(MergedScan)
        /// The count so far, and the range whose own writes it lacks.
        case count(Int, KeyRange)
    }

    /// The keys of one command. With their reads, an event loop can decide it.
    package static let keysAtOnce = Limits.keysDecidedInline / 2
    /// The commands of one request, each of which may return a value.
    private static let commandsAtOnce = 16

    private let call: OpenCall
    private let limits: OpenLimits
    private let waitEnd: Instant
    private var failure: OpenReport?

    /// The locks that it still needs, and those of them that were sent.
    private var wanted: ArraySlice<LockedKey> = []
    package private(set) var awaited: ArraySlice<LockedKey> = []
    private var keysToRead: Set<Key> = []
    private var values: [Key: OperationResult] = [:]
    private var busyKeys: Set<Key> = []
    private var newLocks = KeyList()
    /// The modes that its upgrades have started from.
    private var formerModes: [Key: LockMode] = [:]
    /// The keys of its unlocks, unless it has read them again, and the modes that others keep.
    private var unlocked: Set<Key> = []
    private var keptModes: [Key: LockMode] = [:]
    /// Whether the comparisons travel with the request for the last lock.
    private var comparesWithLock = false
    private var hasCompared = false

    private var outcomes: [Outcome] = []
    private var answerBytes = 0
    private var rangeRead: RangeRead?
    private var patchWork = PatchWork(limit: Limits.openPatchWorkBytes)
    private var hasFailedPatch = false
    private var replaced: [(key: Key, write: OpenBuffer.Write?)] = []

    package init(
        _ call: OpenCall, in buffer: borrowing OpenBuffer, limits: OpenLimits,
        until waitEnd: Instant
    ) {
        (self.call, self.limits, self.waitEnd) = (call, limits, waitEnd)
        guard let locks = StepLocks(call, in: buffer, limit: limits.locks) else {
            failure = OpenReport(.tooManyLocks)
            return
        }
        (wanted, keysToRead) = (locks.wanted[...], locks.keysToRead)
        comparesWithLock = call.mayCompareWithLocks(in: buffer)
    }

    /// A step that only takes the locks that have stopped a commit. The keys ascend.
    package init(taking locks: [LockedKey], for id: OpenID, until waitEnd: Instant) {
        (call, limits, self.waitEnd) = (OpenCall(.step, id), OpenLimits(), waitEnd)
        wanted = locks[...]
    }

    package mutating func next(in buffer: inout OpenBuffer, by regions: RegionMap, at now: Instant)
        -> Next
    {
        if failure == nil, !wanted.isEmpty { return .lock(nextLocks(buffer, regions, at: now)) }
        while failure == nil, outcomes.count < call.work.then.count {
            guard let operations = advance(&buffer) else { continue }
            guard buffer.mayRead(rangeRead == nil ? operations.count : 0, limits) else {
                return .end(OpenReport(.tooLarge))
            }
            var read = Transaction(
                then: operations, asOf: buffer.snapshot.map { .version($0) } ?? .latest)
            read.requireTimestamp()
            return .read(read)
        }
        if let failure { return .end(failure) }
        guard buffer.fits(limits) else { return .end(OpenReport(.tooLarge)) }
        guard hasCompared || call.work.comparisons.isEmpty else { return .read(comparison) }
        var report = OpenReport(.open)
        report.outcomes = outcomes
        return .end(report)
    }

    /// Returns the locks that it has taken, or may have.
    package func takeBack(in buffer: inout OpenBuffer) -> LockReturn {
        for (key, write) in replaced.reversed() { buffer.replace(key, by: write) }
        // The failure of a patch is a read. History without its lock: (1) a patch finds no value,
        // (2) another client creates the key, (3) the first one puts a new value over it.
        guard !hasFailedPatch else { return LockReturn() }
        return LockReturn(Set(newLocks.keys), keeping: formerModes, in: &buffer)
    }

    /// Returns the locks to give up after a success. A written key keeps its lock.
    package func unlock(in buffer: inout OpenBuffer) -> LockReturn {
        guard !unlocked.isEmpty || !keptModes.isEmpty else { return LockReturn() }
        let keys = unlocked.filter { buffer.writes[$0] == nil && buffer.lock(of: $0) != nil }
        let modes = keptModes.filter { key, mode in
            buffer.writes[key] == nil && mode < buffer.lock(of: key)?.mode ?? mode
        }
        return LockReturn(keys, keeping: modes, in: &buffer)
    }

    // MARK: Comparisons

    /// The usual comparison needs only the read of one key, which takes no timestamp.
    private var comparedVersions: [Timestamp]? {
        guard call.work.comparisons.count == 1,
            case .anyVersion(let versions) = call.work.comparisons[0].expectation
        else { return nil }
        return versions
    }

    private var comparison: Transaction {
        comparedVersions == nil
            ? Transaction(comparisons: call.work.comparisons, then: [])
            : Transaction(then: [.get(call.work.comparisons[0].key)])
    }

    private mutating func receive(comparison outcome: Outcome) {
        hasCompared = true
        var mismatch: TransactionOutcome.Mismatch?
        if case .transaction(let found) = outcome { mismatch = found.mismatch }
        if mismatch == nil, let found = success(of: outcome), let versions = comparedVersions {
            let actual: Timestamp? =
                if case .found(let value)? = found.results.first { value.version } else { nil }
            if actual.map(versions.contains) != true { mismatch = .init(index: 0, actual: actual) }
        }
        if let mismatch { fail(with: mismatch) }
    }

    private mutating func fail(with mismatch: TransactionOutcome.Mismatch) {
        failure = OpenReport(.refused)
        failure?.outcomes = [.transaction(.init(version: .zero, mismatch: mismatch, results: []))]
    }

    // MARK: Locks

    private mutating func nextLocks(
        _ buffer: borrowing OpenBuffer, _ regions: RegionMap, at now: Instant
    ) -> [Command] {
        var rest = wanted
        // A command ends at its first busy key. Where there is one, there are often more.
        let areJoined = busyKeys.isEmpty
        let limit = areJoined ? Self.keysAtOnce : Self.commandsAtOnce
        awaited = rest.takePiece(by: regions, limit: limit) ?? []
        for lock in awaited {
            if buffer.lock(of: lock.key) == nil { newLocks.add(lock.key) }
            if let mode = lock.upgradedFrom { formerModes[lock.key] = mode }
        }
        let groups = areJoined ? [Array(awaited)] : awaited.map { [$0] }
        // History: (1) a comparison holds, (2) a further lock waits, (3) its holder changes the
        // compared key, (4) the step succeeds.
        let isLast = rest.isEmpty && groups.count == 1
        let compares = comparesWithLock && isLast
        return groups.map { locks in
            var take = Transaction(
                then: locks.filter { keysToRead.contains($0.key) }.map { .get($0.key) })
            take.hold = KeyHold(.take, locks, by: call.id, wait: max(waitEnd, now).since(now))
            guard compares else { return .transaction(take) }
            var joined = take
            joined.comparisons = call.work.comparisons
            return .transaction(regions.route(ofAll: .transaction(joined)) == nil ? take : joined)
        }
    }

    /// - Parameter outcomes: nil if the keys have to be cut anew.
    package mutating func receive(
        locks outcomes: [Outcome]?, of commands: [Command], in buffer: inout OpenBuffer
    ) {
        let sent = exchange(&awaited, with: [])
        guard let outcomes else { return }
        wanted = wanted.dropFirst(sent.count)
        // A delivery is repeated only if all its commands were refused. History: (1) a leader takes
        // one key, (2) its region begins to merge, (3) it refuses the next one.
        let again = outcomes.map { $0.letsSendAgain || $0.isUnknown }
        let isPartial = again.contains(true) && again.contains(false)
        if isPartial { wanted = zip(sent, again).filter(\.1).map(\.0)[...] + wanted }
        for (place, outcome) in zip(commands.indices, outcomes) where failure == nil {
            if isPartial, again[place] { continue }
            switch CommandObstacle(outcome, of: commands[place]) {
            case .busy(let key) where call.wait == .zero:
                busyKeys.insert(key)
                // The leader may have granted any of the others. They stay in `newLocks`, so a
                // failure releases them.
                if sent.count > commands.count { wanted = sent.filter { $0.key != key } + wanted }
            // `busy` is a timeout too, because earlier keys may have used up the step's wait.
            case .busy(let key), .timedOut(let key):
                failure = OpenReport(.lockTimeout, uses: [KeyUse(call.id, key)])
            case .lost(let key): failure = OpenReport(.conflict, uses: [KeyUse(call.id, key)])
            case .retry, nil:
                if case .transaction(let found) = outcome, let mismatch = found.mismatch {
                    fail(with: mismatch)
                    continue
                }
                guard let taken = success(of: outcome) else { continue }
                if case .transaction(let take) = commands[place], !take.comparisons.isEmpty {
                    hasCompared = true
                }
                var results = taken.results[...]
                for var lock in commands[place].hold?.keys ?? [] {
                    lock.since = taken.version
                    if keysToRead.contains(lock.key), let result = results.popFirst() {
                        values[lock.key] = result
                        lock.seen =
                            if case .found(let value) = result { value.version } else { .zero }
                        count(result.byteCount)
                    }
                    lock.settle(as: lock.mode)
                    buffer.note(lock)
                }
            }
        }
        // The values count again when they become results.
        if wanted.isEmpty { answerBytes = 0 }
    }

    private mutating func success(of outcome: Outcome) -> TransactionOutcome? {
        switch outcome {
        case .transaction(let found) where found.isCommitted: return found
        case .transaction(let found): failure = OpenReport(found)
        case .open(let report) where report.status == .conflict: failure = report
        // Neither a lock nor a read writes anything.
        case .refused(let refusal) where !outcome.isUnknown: failure = OpenReport(refusal)
        default: failure = OpenReport(.deadlineExceeded)
        }
        return nil
    }

    private mutating func count(_ byteCount: Int) {
        answerBytes += byteCount
        if answerBytes > Limits.batchAnswerBytes { failure = OpenReport(.answerTooLarge) }
    }

    // MARK: Operations

    private mutating func add(_ result: OperationResult, at version: Timestamp? = nil) {
        count(result.byteCount)
        outcomes.append(
            .transaction(TransactionOutcome(version: version ?? .newest, results: [result])))
        rangeRead = nil
    }

    /// Carries out the next operation, or returns the reads of the snapshot that it needs.
    private mutating func advance(_ buffer: inout OpenBuffer) -> [Transaction.Operation]? {
        let place = outcomes.count
        let operation = call.work.then[place]
        if !busyKeys.isEmpty, operation.isWrite || call.lockingReads.contains(place),
            let key = operation.extent?.start, busyKeys.contains(key)
        {
            outcomes.append(.commitStep(.held(key)))
            return nil
        }
        switch (operation, rangeRead) {
        case (.put(let key, let value, let seconds, _), _):
            store(.init(value, timeToLive: seconds), at: key, in: &buffer)
            add(.written(previous: nil))
        case (.delete(let key, _), _):
            store(.init(nil), at: key, in: &buffer)
            add(.deleted(previous: nil))
        case (.patch(let write), _): patch(write, in: &buffer)
        case (.get(let key), _):
            guard let known = result(of: key, at: place, buffer) else {
                let more = call.work.then.indices[(place + 1)...].prefix(Self.keysAtOnce).prefix {
                    guard case .get(let key) = call.work.then[$0] else { return false }
                    return result(of: key, at: $0, buffer) == nil && !busyKeys.contains(key)
                }
                return [operation] + call.work.then[more]
            }
            unlocked.remove(key)
            keptModes[key] = nil
            add(known)
        case (.unlock(let key), _):
            if let mode = call.modes[place] {
                keptModes[key] = min(mode, keptModes[key] ?? mode)
            } else {
                unlocked.insert(key)
            }
            add(.unlocked)
        case (.scan(let scan), nil) where !buffer.writtenKeys(in: scan.range, limit: 1).isEmpty:
            if !buffer.mayRead(1, limits) { failure = OpenReport(.tooLarge) }
            rangeRead = .scan(MergedScan(scan))
        case (.scan(let scan), .scan(let merged)?):
            if let next = merged.next(beside: buffer) { return [.scan(next)] }
            buffer.noteRead(scan.keys(before: merged.page.rest))
            add(.page(merged.page), at: buffer.snapshot)
        case (.count, .count(let count, let rest)?):
            let keys = buffer.writtenKeys(in: rest, limit: Limits.keysDecidedInline)
            guard let last = keys.last else {
                add(.counted(count), at: buffer.snapshot)
                return nil
            }
            let puts = keys.count { buffer.writes[$0]?.value != nil }
            rangeRead = .count(count + puts, KeyRange(start: last.successor, end: rest.end))
            return keys.map { .count(KeyRange(only: $0)) }
        case (.scan, _), (.count, _): return [operation]
        case (.deleteRange, _), (.increment, _), (.touch, _), (.undo, _), (.configure, _),
            (.expire, _), (.inspect, _), (.query, _), (.insert, _), (.putExpiring, _),
            (.changeRows, _):
            failure = OpenReport(.storageFailed("a step has an operation of another kind"))
        }
        return nil
    }

    /// A later write of a key does not lift the `must_be_absent` of an earlier one.
    private mutating func store(_ new: OpenBuffer.Write, at key: Key, in buffer: inout OpenBuffer) {
        var write = new
        write.mustBeAbsent =
            call.creations.contains(outcomes.count) || buffer.writes[key]?.mustBeAbsent == true
        replaced.append((key, buffer.replace(key, by: write)))
    }

    private mutating func patch(_ write: PatchWrite, in buffer: inout OpenBuffer) {
        var current: (Bytes, PendingWrites.Expiry)?
        if let own = buffer.writes[write.key] {
            current = own.value.map { ($0, own.expiry) }
        } else if case .found(let stored)? = values[write.key] {
            current = (stored.value, stored.expiresAt.map { .at($0) } ?? .never)
        }
        do {
            let (value, expiry) = try write.applied(to: current, work: &patchWork) { _ in true }
            store(.init(value, expiry: expiry), at: write.key, in: &buffer)
            add(.written(previous: nil))
        } catch {
            (failure, hasFailedPatch) = (OpenReport(TransactionOutcome(failure: error)), true)
        }
    }

    private func result(of key: Key, at place: Int, _ buffer: borrowing OpenBuffer)
        -> OperationResult?
    {
        guard let write = buffer.writes[key] else {
            return call.modeOfGet(at: place, in: buffer) == nil ? nil : values[key]
        }
        return write.value.map {
            .found(VersionedValue(value: $0, version: .newest, expiresAt: nil))
        }
            ?? .missing
    }

    package mutating func receive(read outcome: Outcome, in buffer: inout OpenBuffer) {
        guard outcomes.count < call.work.then.count else { return receive(comparison: outcome) }
        guard let found = success(of: outcome) else { return }
        buffer.snapshot = buffer.snapshot ?? found.version
        for result in found.results {
            switch (call.work.then[outcomes.count], result, rangeRead) {
            case (.get(let key), _, _):
                buffer.noteRead(key)
                add(result, at: buffer.snapshot)
            case (_, .page(let page), .scan(var merged)?):
                rangeRead = nil
                merged.add(page, and: &buffer)
                rangeRead = .scan(merged)
            case (.scan(let scan), .page(let page), _):
                buffer.noteRead(scan.keys(before: page.rest))
                add(result, at: buffer.snapshot)
            case (_, .counted(let stored), .count(let count, let rest)?):
                rangeRead = .count(count - stored, rest)
            case (.count(let range), .counted(let count), _):
                buffer.noteRead(range)
                rangeRead = .count(count, range)
            default: invariant(false, "a result is of the kind of its operation")
            }
        }
    }
}
