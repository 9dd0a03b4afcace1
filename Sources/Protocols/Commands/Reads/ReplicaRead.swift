/// A read of versioned keys that any replica runs on its own data, without a leader or a timestamp.
///
/// It returns the state at one version, or is refused. Its whole proof comes from the view that it
/// reads, so no apply, cleanup or restore can fall between the two. A view contains the state of
/// some keys at a version if
/// - that version is closed: by the `ClosedVersion`, by the safe point, or for a single key by a
///   stored version of that key, because the versions of a key ascend in the log; and
/// - no lock on those keys may commit at or below it.
///
/// A read that names no version gets the highest such version. If it has an age bound, that version
/// must also include every commit that the view has, since the region has checked the age of the
/// view and not that of the version.
package import Base
internal import Raft
internal import Replication
internal import Storage
package import Transactions

package struct ReplicaRead: Hashable, Sendable {
    /// What a read without a version may return.
    package enum Demand: Hashable, Sendable {
        case anyVersion
        /// All that the view has, and no value that has expired by this time.
        case newest(expiredBy: WallTime)
        /// Nothing, because the view is too old. The refusal names a version that can be read.
        case nothing(because: String)
    }

    package let transaction: Transaction
    package let demand: Demand
    /// The least version that the read may choose.
    package var floor = Timestamp.zero
    /// Whether it is refused at once if it would have to search the locks. That search steps over
    /// the deletions of all earlier locks, which a leader has in memory.
    package var leavesLocksToLeader = false

    package init(_ transaction: Transaction, _ demand: Demand) {
        self.transaction = transaction
        self.demand = demand
    }

    /// Ends a read before it has a result.
    private enum Ending: Error {
        case notCached
        case refused(Refusal)
        case failed(StorageError)
    }

    /// What a view proves about the keys of the read.
    private struct Proof {
        /// The highest version at which their state is complete.
        var complete: Timestamp
        /// Whether the view has nothing of them above that version, and no lock.
        var isNewest: Bool
        /// Whether there is one key, whose newest record is the one at `complete`.
        var isOfNewestRecord = false
    }

    /// - Returns: nil only with `.cached`, if the data is not completely in memory.
    func run(
        on view: any EngineView, of group: GroupID, tier: ReadTier, limits: RuleLimits,
        _ isWanted: () -> Bool
    ) throws(StorageError) -> Outcome? {
        do throws(Ending) {
            return try read(Source(view: view, group: group, tier: tier), limits, isWanted)
        } catch {
            switch error {
            case .notCached: return nil
            case .refused(let refusal): return .refused(refusal)
            case .failed(let failure): throw failure
            }
        }
    }

    private func read(
        _ source: Source, _ limits: RuleLimits, _ isWanted: () -> Bool
    ) throws(Ending) -> Outcome? {
        let footprint = transaction.footprint
        let extents = footprint.keys.map { KeyRange(only: $0) } + footprint.ranges
        let restores = try source.restores()
        if extents.contains(where: { restores.closes($0, in: .versioned) }) {
            throw .refused(.restoring)
        }
        let safePoint = try source.safePoint()
        func oldest(from version: Timestamp) -> Timestamp {
            let ends = extents.compactMap { restores.gap(of: $0, at: version)?.versions.upperBound }
            return max(ends.max() ?? version, safePoint)
        }
        if let named, oldest(from: named) > named {
            throw .refused(.versionExpired(oldest: oldest(from: named).rawValue))
        }
        let proof = try prove(footprint, above: safePoint, in: source, isWanted)
        guard proof.complete > .zero, named != nil || oldest(from: proof.complete) == proof.complete
        else { throw .refused(.replicaTooStale("it has no complete version of these keys")) }
        let version = try choose(by: proof)
        let isNewestRecord = proof.isOfNewestRecord && version == proof.complete
        let ruling = try source.get { () throws(StorageError) in
            try EngineRead.decide(
                transaction, source.view, at: isNewestRecord ? .newest : version,
                wall: version.wall, tier: source.tier, source.group.records, limits, isWanted)
        }
        // A version knows only the expiries up to its own time.
        if named == nil, case .newest(let time) = demand, case .decided(let decision) = ruling,
            let end = decision.validUntil, end <= time
        {
            throw Self.refusal("a value has expired since its last version", proof)
        }
        return EngineRead.outcome(of: ruling, at: version)
    }

    private var named: Timestamp? { transaction.namedVersion }

    private func choose(by proof: Proof) throws(Ending) -> Timestamp {
        if let named {
            guard named <= proof.complete else {
                throw Self.refusal("it may lack commits up to version \(named.rawValue)", proof)
            }
            return named
        }
        guard floor <= proof.complete else {
            throw Self.refusal("it may lack commits up to version \(floor.rawValue)", proof)
        }
        switch demand {
        case .nothing(let reason): throw Self.refusal(reason, proof)
        case .newest where !proof.isNewest:
            throw Self.refusal("it cannot tell the newest state of these keys", proof)
        case .newest, .anyVersion: return proof.complete
        }
    }

    private static func refusal(_ reason: String, _ proof: Proof) -> Ending {
        .refused(.lacksVersion(because: reason, readable: proof.complete))
    }

    // MARK: Proofs

    private func prove(
        _ footprint: Transaction.Footprint, above safePoint: Timestamp, in source: Source,
        _ isWanted: () -> Bool
    ) throws(Ending) -> Proof {
        let record = try source.closedVersion()
        var proof = Proof(complete: max(record.version, safePoint), isNewest: false)
        if footprint.ranges.isEmpty, let key = footprint.keys.first,
            footprint.keys.allSatisfy({ $0 == key })
        {
            // A lock that may write the key has an intent, which is stored as its newest version,
            // or the record names the key.
            let newest = try source.newestVersion(of: key, isWanted)
            if newest != .newest, try !isHidden(key, by: record, in: source) {
                return Proof(
                    complete: max(proof.complete, newest), isNewest: true, isOfNewestRecord: true)
            }
        }
        let unlocked = min(record.version, record.oldestLock ?? .newest)
        if let named, named <= unlocked { return Proof(complete: unlocked, isNewest: false) }
        // A leader of a later term may run a program that commits without the record.
        let isOfThisTerm = try source.appliedTerm() == record.term
        proof.isNewest = isOfThisTerm && record.isNewest
        guard !isOfThisTerm || record.oldestLock != nil else { return proof }
        guard !leavesLocksToLeader else {
            throw .refused(.replicaTooStale("transactions may have locked these keys"))
        }
        let keys = KeySet(footprint)
        for lock in try source.locks() where lock.written.contains(where: keys.contains) {
            proof.complete = min(proof.complete, lock.minCommit?.predecessor ?? lock.id.start)
            proof.isNewest = false
        }
        return proof
    }

    /// Whether a lock may write the key without an intent.
    private func isHidden(
        _ key: Key, by record: ClosedVersion, in source: Source
    ) throws(Ending) -> Bool {
        guard record.hiddenKeys.mayContain(key) else { return false }
        guard !leavesLocksToLeader else { return true }
        return try source.locks().contains { $0.written.contains(key) }
    }

    /// The records of one region in one view.
    private struct Source {
        let view: any EngineView
        let group: GroupID
        let tier: ReadTier

        func get<Value>(_ read: () throws(StorageError) -> Value?) throws(Ending) -> Value {
            let value: Value?
            do throws(StorageError) {
                value = try read()
            } catch {
                throw .failed(error)
            }
            guard let value else { throw .notCached }
            return value
        }

        func closedVersion() throws(Ending) -> ClosedVersion {
            try get { () throws(StorageError) in
                try ClosedVersion(view.get(.raw, ClosedVersion.key(of: group), tier: tier))
            }
        }

        func safePoint() throws(Ending) -> Timestamp {
            try get { () throws(StorageError) in
                try SafePoint.read(view.get(.raw, group.records.safePoint, tier: tier))
            }
        }

        func restores() throws(Ending) -> RestoreRecord {
            try get { () throws(StorageError) in
                let found = try view.get(.raw, RestoreRecord.key(of: group), tier: tier)
                return found == .notCached ? nil : try RestoreRecord(found)
            }
        }

        /// Zero if the key has no record.
        func newestVersion(of key: Key, _ isWanted: () -> Bool) throws(Ending) -> Timestamp {
            try get { () throws(StorageError) -> Timestamp? in
                switch try view.newest(of: Key(VersionedSpace.prefix(of: key)), tier: tier) {
                case .notCached: return nil
                case .missing: return .zero
                case .found(let stored):
                    noteDiscarded(byteCount: stored.count, isWanted)
                    return stored.suffix(VersionGroup.orderCount).withUnsafeBytes {
                        VersionedSpace.version($0)
                    }
                }
            }
        }

        /// The term of the last entry that the view includes; zero before the first.
        func appliedTerm() throws(Ending) -> Term {
            try get { () throws(StorageError) -> Term? in
                switch try view.get(.meta, AppliedRecord.key(of: group), tier: tier) {
                case .notCached: return nil
                case .missing: return 0
                case .found(let bytes):
                    do throws(DecodeError) {
                        return try AppliedRecord(decoding: bytes).snapshot.position.term
                    } catch {
                        throw .corrupt("the applied index of region \(group): \(error)")
                    }
                }
            }
        }

        /// The search may take long, so it never runs on an event loop.
        func locks() throws(Ending) -> [PartLock] {
            try get { () throws(StorageError) -> [PartLock]? in
                guard tier == .disk else { return nil }
                let keys = try RegionDescriptor.stored(of: group, in: view)?.versionedRange
                return try PartLock.all(of: keys ?? .all, in: view, tier: tier)
            }
        }
    }
}

extension Refusal {
    /// A replica cannot prove the state that a read asks for, but could serve another version.
    package static func lacksVersion(because reason: String, readable: Timestamp) -> Refusal {
        .replicaTooStale(
            "\(reason). Without a leader, at=\(readable.rawValue) or consistency=eventual reads "
                + "the last state that it has")
    }
}
