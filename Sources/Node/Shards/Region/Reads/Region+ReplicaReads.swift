/// Versioned reads with a consistency option, which any replica serves (`ReplicaRead`), and the
/// leader's record that makes them possible (`VersionClosing`).
internal import Base
internal import Commands
internal import Messages
internal import Replication
internal import Storage
internal import Transactions

extension Region {
    // MARK: The leader

    /// Adds the closed version to the next entry, which is complete.
    /// - Parameter recorded: the time record of that entry, if it has one.
    // Hot path: every log entry.
    mutating func storeClosedVersion(with recorded: TimeRecord?) {
        guard hasLeadership, !range.keys.versioned.isEmpty else { return }
        let (version, term, applied) = (closableVersion(with: recorded), term, status.applied)
        let oldestLock = admission.locks.isEmpty ? nil : admission.locks.oldestStart
        let isSettled = proposals.countInFlight == 0
        let record = leader.closing.take(
            closing: version, in: term, oldestLock: oldestLock,
            hiddenKeys: admission.locks.hiddenKeys, applied: applied, isSettled: isSettled)
        if let record { proposals.put(ClosedVersion.key(of: group), record.encoded) }
    }

    func storedClosed(on shard: ShardState) throws(StorageError) -> Timestamp {
        try ClosedVersion(shard.readRecord(.raw, ClosedVersion.key(of: group)))?.version ?? .zero
    }

    private mutating func closableVersion(with recorded: TimeRecord?) -> Timestamp? {
        guard isOracle else {
            let awaits = leader.oracle.hasAskedForWrites
            return leader.closing.versionOfGrants(awaitsGrant: awaits)
        }
        // The next leader of region 1 begins above the recorded bound, not above the last
        // timestamp.
        let record = recorded ?? leader.time.record
        guard record.bound.milliseconds > 0 else { return nil }
        return min(time.last, .last(of: record.start))
    }

    /// Gives the child of a split its copy of the record.
    mutating func inheritClosedVersion(of child: RegionDescriptor, in command: inout WriteBatch) {
        var record = leader.closing.written ?? ClosedVersion()
        record.hiddenKeys = admission.locks.hiddenKeys
        guard !child.versionedRange.isEmpty, record != ClosedVersion() else { return }
        command.put(.raw, ClosedVersion.key(of: child.route.region), record.encoded)
    }

    // MARK: Any replica

    /// Whether a read that no leader may take over should first let this follower catch up. History
    /// otherwise: (1) a write is acknowledged, (2) a read at its version arrives before the news of
    /// the commit, and is refused.
    func isBehind(_ request: RegionRequest, on shard: borrowing ShardState) -> Bool {
        guard let rule = request.rule, rule.replica == .follower, standing.place != .unknown,
            case .transaction(let read) = request.commands[0]
        else { return false }
        let wanted = read.namedVersion ?? rule.minTimestamp
        guard wanted > .zero else { return false }
        do throws(StorageError) {
            let key = ClosedVersion.key(of: group)
            let closed = try ClosedVersion(shard.engine.latest.get(.raw, key, tier: .cached))
            return closed?.version ?? .zero < wanted
        } catch {
            // The read that follows reports the storage error.
            return false
        }
    }

    /// Runs the reads of a request on the local data, which is readable.
    mutating func readVersions(
        _ waiting: IndexedRead, by rule: ReadRule, at now: Now, on shard: inout ShardState
    ) {
        let commands = waiting.request.commands
        // While no apply is in flight, the data is constant during this turn and needs no view.
        var view = status.isSettled ? nil : shard.view()
        for (index, command) in commands.enumerated() {
            let place = CommandPlace(request: waiting.handle, index: index)
            guard case .transaction(let transaction) = command, transaction.suitsReplica else {
                complete(place, shard.refuse(command, .noLeader), on: &shard)
                continue
            }
            let read = EngineRead.onReplica(replicaRead(of: transaction, by: rule, at: now))
            if transaction.readsOneKey,
                let outcome = readCached(read, for: command, of: view, at: now, on: &shard)
            {
                complete(place, outcome, on: &shard)
                continue
            }
            // A reader thread could otherwise find a snapshot that is being installed.
            view = view ?? shard.view()
            readElsewhere(read, of: view, .answer(place, command), at: now, on: &shard)
        }
    }

    private func replicaRead(
        of transaction: Transaction, by rule: ReadRule, at now: Now
    ) -> ReplicaRead {
        var demand = ReplicaRead.Demand.anyVersion
        if let bound = rule.ageMillisecondsMax, bound != ReadRule.anyAge {
            let age = Duration.milliseconds(Int64(bound))
            demand =
                isFresh(rule, at: now)
                ? .newest(expiredBy: now.wall.subtracting(age))
                : .nothing(because: Self.silence(longerThan: bound))
        }
        var read = ReplicaRead(transaction, demand)
        read.floor = rule.minTimestamp
        read.leavesLocksToLeader =
            rule.replica == .any && !rule.isLastResort && standing.place != .unknown
        return read
    }

    /// The outcome if memory has all that the read needs.
    private func readCached(
        _ read: EngineRead, for command: Command, of view: (any EngineView)?, at now: Now,
        on shard: inout ShardState
    ) -> Outcome? {
        guard shard.readBytes < Limits.answerBytesPerTurn else { return nil }
        do throws(StorageError) {
            guard
                let outcome = try shard.readCached(
                    read, view ?? shard.engine.latest, at: firstTime(at: now))?.outcome
            else {
                shard.counters.readsCold += 1
                return nil
            }
            shard.noteRead(byteCount: outcome.byteCount)
            shard.counters.count(command, outcome)
            return outcome
        } catch {
            shard.counters.readErrors += 1
            return shard.refuse(command, Refusal(error))
        }
    }
}
