/// What a split at a versioned key means for locks, undos and the records of the child.
internal import Base
internal import Commands
internal import Replication
internal import Storage
internal import Transactions

extension Region {
    /// Whether another region has versioned keys too, or may have them any moment.
    var sharesVersionedKeys: Bool { (keysAfterSplit ?? keys).versioned != .all }

    /// A lock belongs to the region of its anchor, so a split waits for locks across its border.
    /// History: (1) one lock covers `a` and `z`, (2) the child takes it along with `a`, (3) the
    /// parent lets another transaction write `z`.
    func isLocked(across border: Key) -> Bool {
        guard case (.versioned, let key) = KeySpace.position(of: border),
            !settings.mutations.has(.splitsDivideLocks)
        else { return false }
        return locks.all.contains { $0.spans(key) }
    }

    /// New locks across the border wait for the split, so that they cannot delay it forever.
    func delaysSplit(_ claim: PartLock) -> Bool {
        guard let request = splitRequest,
            case (.versioned, let key) = KeySpace.position(of: request.key)
        else { return false }
        return claim.spans(key)
    }

    /// Called when the region has shrunk. Requests that waited for these locks go to the child.
    mutating func forgetLocksOfChild(at now: Now, on shard: inout ShardState) {
        shard.admitAgain(locks.removeAll(outside: keys.versioned))
        goOnWithVersionReads(at: now, on: &shard)
    }

    /// Adds the child's own records about versions to the split entry.
    func addVersionRecords(of child: RegionDescriptor, to command: inout WriteBatch) {
        guard !child.versionedRange.isEmpty else { return }
        let records = child.route.region.records
        ExpiryIndex.addBacklog(child.versionedRange, of: records, to: &command)
        guard !settings.mutations.has(.childForgetsSafePoint) else { return }
        command.put(.raw, records.safePoint, SafePoint.encode(garbage.safePoint))
    }

    /// An undo restores the keys of one region. Its result names the others as the rest.
    func withRestOfUndo(_ decision: TransactionDecision, of command: Command)
        -> TransactionDecision
    {
        guard let border = keys.versioned.end, case .undone(var result)? = decision.results.first,
            case .transaction(let transaction) = command,
            case .undo(let undo)? = transaction.then.first
        else { return decision }
        let rest = KeyRange(start: result.rest?.start ?? border, end: undo.range.end)
        result.rest = rest.isEmpty ? nil : rest
        var decision = decision
        decision.results = [.undone(result)]
        return decision
    }
}
