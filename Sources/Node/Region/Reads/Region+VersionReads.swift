/// Reads of the versioned space that see more than one key: all of them at one timestamp.
///
/// The leader takes the timestamp, and answers when everything that it has ordered before is
/// applied. History that this prevents: (1) the leader gives a transfer between `a` and `b` the
/// timestamp 101, and its entry is in flight; (2) a read at 102 finds the old `a`; (3) the entry is
/// applied, and the read finds the new `b`.
internal import Base
internal import Commands
internal import Storage
internal import Transactions

struct VersionRead: Sendable {
    var handle: PendingRequest.Handle
    var request: RegionRequest
    /// The last proposal that may contain a commit below the timestamp.
    var entry: UInt64
    /// The timestamp for commands that name no version.
    var version: Timestamp
    /// The locks whose transactions may commit at or below the version of a command.
    var locks: [LockTable.Handle]
    /// When the read stops waiting for those locks.
    var givesUpAt = Instant.distantFuture
}

extension RegionRequest {
    /// Whether its reads need a timestamp: all but a read of the newest version of one key.
    var needsTimestamp: Bool {
        guard case .transaction(let first)? = commands.first else { return false }
        return commands.count > 1 || !first.isPointRead
    }
}

extension Region {
    /// Starts a snapshot read. The caller has confirmed the leadership.
    mutating func beginVersionRead(
        _ request: RegionRequest, _ handle: PendingRequest.Handle, at now: Now,
        on shard: inout ShardState
    ) {
        // A new leader knows which timestamps were issued once it has applied all that was
        // committed.
        guard knowsTime else {
            for (index, command) in request.commands.enumerated() {
                complete(
                    CommandPlace(request: handle, index: index), shard.refuse(command, .noLeader),
                    on: &shard)
            }
            return
        }
        var request = request
        for (index, command) in request.commands.enumerated() {
            guard case .transaction(var transaction) = command, transaction.asOf != .latest
            else { continue }
            switch namedVersion(of: transaction, at: now) {
            case .success(let version):
                // Another region has sent the hold with its request for the timestamp.
                if isOracle { hold(version, at: now) }
                transaction.asOf = .version(version)
                request.commands[index] = .transaction(transaction)
            case .failure(let refusal):
                for place in request.commands.indices {
                    let isMeant = place == index
                    complete(
                        CommandPlace(request: handle, index: place),
                        shard.refuse(command, isMeant ? refusal : .noLeader), on: &shard)
                }
                return
            }
        }
        let version =
            shard.requests[handle]?.readVersion ?? issueReadVersion(at: decisionTime(at: now))
        if !isRecorded(version) { raiseBound(for: version) }
        var read = VersionRead(
            handle: handle, request: request, entry: entriesProposed + (hasNext ? 1 : 0),
            version: version, locks: locksAwaited(by: request, at: version))
        if !read.locks.isEmpty {
            shard.counters.lockWaits += 1
            read.givesUpAt = endOfLockWait(of: handle, at: now, on: shard)
        }
        if isReadable(read) {
            finishVersionRead(read, at: now, on: &shard)
        } else if versionReads.count >= Limits.readsForIndex {
            refuse(read, .overloaded(resource: .readerQueue), on: &shard)
        } else {
            versionReads.append(read)
        }
    }

    /// The version that a transaction names, by number or by time. A version that was not issued
    /// yet would hold back the timestamps of all that follows.
    mutating func namedVersion(
        of transaction: Transaction, at now: Now
    ) -> Result<Timestamp, Refusal> {
        if case .version(let version) = transaction.asOf {
            guard isIssued(version) else {
                return .failure(.versionUnknown(at: timestamps.last.rawValue))
            }
            return .success(version)
        }
        let newest = issueReadVersion(at: decisionTime(at: now))
        // History: (1) the time of region 1 is ahead of this region's, (2) a client names the time
        // of a version that it has received, (3) its undo is refused as lying in the future.
        let present = isOracle ? now.wall : max(now.wall, newest.wall)
        let version = transaction.asOf.version(upTo: newest, now: present)
        return version.map { .success($0) }
            ?? .failure(.versionUnknown(at: Timestamp(present).rawValue))
    }

    /// Whether everything up to that entry, counted as this leader proposes them, is applied.
    func isApplied(_ entry: UInt64) -> Bool {
        entriesProposed >= entry
            && proposals.handles.allSatisfy { (proposals[$0]?.number ?? .max) > entry }
    }

    /// Continues the snapshot reads whose entries were applied or refused.
    ///
    /// History: (1) a leader that hands over issues a timestamp, and the entry with the bound above
    /// it is refused; (2) the read is answered anyway; (3) the next leader knows only the old bound
    /// and commits at a lower timestamp, so the snapshot changes.
    mutating func goOnWithVersionReads(at now: Now, on shard: inout ShardState) {
        guard !versionReads.isEmpty else { return }
        let waiting = versionReads.filter { shard.requests.contains($0.handle) }
        let ready = waiting.filter { isReadable($0) }
        versionReads = waiting.filter { !isReadable($0) }
        for read in ready {
            if isRecorded(read.version) {
                finishVersionRead(read, at: now, on: &shard)
            } else {
                refuse(read, .noLeader, on: &shard)
            }
        }
    }

    /// Refuses the reads that have waited for a lock until their timeout.
    mutating func endOverdueVersionReads(at now: Now, on shard: inout ShardState) {
        for read in versionReads {
            if read.givesUpAt > now.instant {
                lockTimeoutAt = min(lockTimeoutAt, read.givesUpAt)
            } else if let lock = read.locks.compactMap({ locks.id(of: $0) }).first {
                refuse(read, .locked(lock), on: &shard)
            }
        }
    }

    /// Refuses all waiting snapshot reads, after a loss of leadership or a storage failure.
    mutating func refuseVersionReads(_ refusal: Refusal, on shard: inout ShardState) {
        let refused = versionReads
        versionReads = []
        for read in refused { refuse(read, refusal, on: &shard) }
    }

    private mutating func refuse(
        _ read: VersionRead, _ refusal: Refusal, on shard: inout ShardState
    ) {
        guard shard.requests.contains(read.handle) else { return }
        for (index, command) in read.request.commands.enumerated() {
            complete(
                CommandPlace(request: read.handle, index: index), shard.refuse(command, refusal),
                on: &shard)
        }
    }

    private mutating func finishVersionRead(
        _ read: VersionRead, at now: Now, on shard: inout ShardState
    ) {
        guard shard.requests.contains(read.handle) else { return }
        let view = shard.engine.view()
        for (index, command) in read.request.commands.enumerated() {
            guard case .transaction(let transaction) = command else { continue }
            let version =
                if case .version(let named) = transaction.asOf { named } else { read.version }
            let place = CommandPlace(request: read.handle, index: index)
            readElsewhere(
                .atVersion(transaction, version), of: view, .answer(place, command), at: now,
                on: &shard)
        }
    }
}
