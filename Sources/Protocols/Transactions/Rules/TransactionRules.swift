/// The rule of a transaction: from what a view holds to results and writes.
///
/// Pure: the same answer on every engine. The region makes sure that nothing the rule reads changes
/// until the transaction's log entry is applied; therefore what `compare` and the reads of the
/// branch have seen is still valid at the commit version, and transactions are serializable.
/// History that this prevents: (1) a client compares `lock` and puts `job`; (2) another client
/// takes `lock` and reads that `job` is open; (3) the first one commits: both do the job.
package import Base
package import Storage

/// A transaction that is decided and has no version yet.
package struct TransactionDecision: Hashable, Sendable {
    package var mismatch: TransactionOutcome.Mismatch?
    package var results: [OperationResult]
    package var writes: PendingWrites
    /// When the first value that was read expires. A commit at that time or later has to decide
    /// anew.
    package var validUntil: WallTime?
    /// Why there are no results and no writes.
    package var conflicts: [Conflict] = []
    package var failure: TransactionOutcome.Failure?

    package init(
        mismatch: TransactionOutcome.Mismatch?, results: [OperationResult], writes: PendingWrites,
        validUntil: WallTime?
    ) {
        self.mismatch = mismatch
        self.results = results
        self.writes = writes
        self.validUntil = validUntil
    }

    /// One that carries nothing out, and is recorded all the same.
    package init(conflicts: [Conflict] = [], failure: TransactionOutcome.Failure? = nil) {
        self.init(mismatch: nil, results: [], writes: PendingWrites(), validUntil: nil)
        self.conflicts = conflicts
        self.failure = failure
    }

    package func outcome(at version: Timestamp) -> TransactionOutcome {
        var results = results
        if !writes.isEmpty {
            for place in results.indices where results[place].mayHaveOwnValue {
                results[place].settleOwn(at: version)
            }
        }
        var outcome = TransactionOutcome(version: version, mismatch: mismatch, results: results)
        if !conflicts.isEmpty { outcome.conflicts = conflicts }
        if let failure { outcome.failure = failure }
        return outcome
    }
}

package enum TransactionRuling: Hashable, Sendable {
    case decided(TransactionDecision)
    /// Only with `ReadTier.cached`.
    case notCached
    /// No client waits for the answer any more.
    case unwanted
    /// More keys are in a range than one request may delete.
    case rangeTooLarge
    /// The results are larger than one answer may be.
    case answerTooLarge
    /// An operation does not fit the stored value. Nothing of the transaction is carried out.
    case failed(TransactionOutcome.Failure)
    /// The state to restore is below the safe point.
    case versionExpired(oldest: Timestamp)
    /// Others have changed what an optimistic transaction has read or writes.
    case conflicting([Conflict])
    /// The request has an outcome already.
    case recorded(TransactionOutcome)
    /// The result of a search for old versions, which belongs to no transaction.
    indirect case garbage(GarbageSearch.Finding)
    /// The same for expired values.
    indirect case expiries(ExpiryIndex.Finding)
    /// A step of the build or the sweep of an index section, which belongs to no transaction.
    indirect case section(SectionStep)
    /// The stored locks of a region, for its new leader.
    case locks([PartLock])
    /// The decision about a step of two-phase commit.
    case stepped(StepDecision)
}

extension Transaction {
    package func decide(with reader: VersionReader) throws(StorageError) -> TransactionRuling {
        var evaluation = Evaluation(reader: reader, asOf: asOf)
        do throws(Interruption) {
            if let readSet {
                let read = Footprint(keys: readSet.keys, ranges: readSet.ranges)
                try evaluation.refuseConflicts(
                    in: hold?.purpose == .commit ? read : footprint, since: readSet.version)
            }
            if let hold { try evaluation.refuseChanges(of: hold) }
            let mismatch = try evaluation.firstMismatch(of: comparisons)
            let branch = mismatch == nil ? then : otherwise
            for operation in branch { try evaluation.carryOut(operation) }
            if let sections = reader.records.sections,
                evaluation.writes.order.contains(where: sections.covers)
            {
                try evaluation.addEntries(in: sections)
                if sections.hasUnique { try evaluation.claimCells(in: sections) }
            }
            if has(.search), evaluation.writes.recordCount > reader.limits.recordsPerRowsWrite {
                throw .ruling(.failed(.tooManyRows))
            }
            return .decided(
                TransactionDecision(
                    mismatch: mismatch, results: evaluation.results, writes: evaluation.writes,
                    validUntil: evaluation.validUntil))
        } catch {
            switch error {
            case .ruling(let ruling):
                let smaller = withFewerRows(after: ruling, written: evaluation.writes.count)
                return try smaller?.decide(with: reader) ?? ruling
            case .storage(let error): throw error
            }
        }
    }
}

extension Evaluation {
    mutating func holds(
        _ comparison: Transaction.Comparison, for current: VersionedValue?
    ) throws(Interruption) -> Bool {
        switch comparison.expectation {
        case .present: current != nil
        case .absent, .noRow: current == nil
        case .value(let expected): current?.value == expected
        case .anyVersion(of: let versions): current.map { versions.contains($0.version) } ?? false
        case .noVersion(of: let versions):
            current.map { !versions.contains($0.version) } ?? true
        case .otherValue(than: let other): current?.value != other
        case .number(let order, let bound): order.holds(for: current, bound: bound)
        case .member(let test): try holds(test, for: current?.value, of: comparison.key)
        }
    }
}
