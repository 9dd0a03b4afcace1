/// Applies committed entries to the data, and reports the outcome of each proposal.
internal import Base
internal import DequeModule
internal import Raft
internal import Storage

extension Replica {
    /// Passes committed entries to the host, in batches of about the maximum size of one write.
    mutating func apply(through end: LogIndex, into effects: inout [ReplicaEffect]) {
        while handedOver < end {
            var batch = WriteBatch()
            var split: RegionSplit?
            let epoch = region.route.epoch
            repeat {
                handedOver += 1
                do throws(DecodeError) {
                    split = try take(Int(handedOver - firstItem), into: &batch)
                } catch {
                    let place = "entry \(handedOver) of group \(group)"
                    effects.append(.failed(.corrupt("\(place) cannot be read: \(error)")))
                    return
                }
            } while handedOver < end && split == nil && isWorthMerging(after: batch)
            if region.route.epoch != epoch { lastFreezeOrThaw = handedOver }
            let record = AppliedRecord(group: group, snapshot: identity(at: handedOver))
            batch.put(.meta, AppliedRecord.key(of: group), record.encoded)
            if let split {
                split.addPosition(record.snapshot, to: &batch)
                splitsUnderWay.append((split, record.snapshot))
                region = split.parent
            }
            if hasStagedFact {
                batch.delete(.meta, AppliedRecord.stagedKey(of: group))
                hasStagedFact = false
            }
            underWay.append((handedOver, batch.byteCount))
            byteCountUnderWay += batch.byteCount
            let apply = LogApply(group: group, through: handedOver, batch: batch, split: split)
            effects.append(.apply(apply))
        }
        forget()
    }

    /// A large entry begins a new batch, because a merged batch would copy it each time it grows.
    private func isWorthMerging(after batch: WriteBatch) -> Bool {
        batch.byteCount < Limits.mergedWriteBytes
            && items[Int(handedOver + 1 - firstItem)].record.count < Limits.mergedWriteBytes / 4
    }

    /// Adds the command of an entry to the batch, and returns its split if it is one.
    private mutating func take(_ place: Int, into batch: inout WriteBatch) throws(DecodeError)
        -> RegionSplit?
    {
        if let own = items[place].batch {
            items[place].batch = nil
            if batch.isEmpty { batch = own } else { batch.append(own) }
            try region.followFreeze(in: own)
            return try RegionSplit(in: own, of: region)
        }
        guard let command = try CommandRecord.batch(ofEntry: items[place].record) else {
            return nil
        }
        if batch.isEmpty { batch = command } else { batch.append(command) }
        try region.followFreeze(in: command)
        return try RegionSplit(in: command, of: region)
    }

    mutating func settle(through index: LogIndex, into effects: inout [ReplicaEffect]) {
        invariant(index > applied && index <= handedOver, "entries are applied in order")
        applied = index
        while let first = underWay.first, first.through <= index {
            byteCountUnderWay -= first.byteCount
            underWay.removeFirst()
        }
        while let (split, start) = splitsUnderWay.first, start.position.index <= index {
            effects.append(.split(split.child, start))
            splitsUnderWay.removeFirst()
        }
        freshness.applied(through: index)
        while let first = reads.first, first.index <= index {
            effects.append(.readReady(first.id))
            reads.removeFirst()
        }
        while let first = proposals.first, first.position.index <= index {
            effects.append(.settled(first.id, fate(of: first)))
            proposals.removeFirst()
        }
        guard !doubtful.isEmpty else { return }
        // An entry of a later term is committed, so the uncommitted entries of earlier terms after
        // it are lost (Raft §5.4.3). Their proposals can be reported now.
        let term = raft.trail.term(at: index) ?? 0
        func isSettled(_ proposal: Proposal) -> Bool {
            proposal.position.index <= index || proposal.position.term < term
        }
        for proposal in doubtful where isSettled(proposal) {
            let isBehind = proposal.position.index > index
            effects.append(.settled(proposal.id, isBehind ? .superseded : fate(of: proposal)))
        }
        doubtful.removeAll(where: isSettled)
    }

    func fate(of proposal: Proposal) -> ProposalFate {
        guard let term = raft.trail.term(at: proposal.position.index) else { return .unknown }
        return term == proposal.position.term ? .applied(proposal.position.index) : .superseded
    }
}
