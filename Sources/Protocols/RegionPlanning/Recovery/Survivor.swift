/// The description of one stopped store, from which `RecoveryPlan` is computed.
///
/// It shows the store as it will be once all entries of its logs count as committed. A split that
/// is only in a log has therefore produced its child.
package import Base
package import Placement
package import Raft
package import Replication
package import Storage
internal import Transactions

package struct Survivor: Hashable, Sendable {
    /// A replica with data.
    package struct Copy: Hashable, Sendable {
        package var region: RegionDescriptor
        package var replica: ReplicaID
        /// The membership at the end of the log, which may be joint and uncommitted.
        package var membership: Membership
        package var last: LogPosition
        /// The last entry that the store knows to be committed, and the epoch at it. Both are 0 for
        /// the child of a split that may not be committed.
        package var committed = LogPosition.start
        package var committedEpoch: UInt64 = 0
        /// The last applied entry, and the first entry of each later term.
        package var termStarts: [LogPosition] = []

        package init(
            _ region: RegionDescriptor, replica: ReplicaID, membership: Membership,
            last: LogPosition
        ) {
            self.region = region
            self.replica = replica
            self.membership = membership
            self.last = last
        }
    }

    /// The greatest numbers that a store has seen, also in tombstones and in replicas without data.
    package struct Highest: Hashable, Sendable {
        package var region: UInt64 = 1
        package var term: Term = 0
        /// The greatest number of a membership or generation of a replica.
        package var number: UInt32 = 0

        func joined(with other: Highest) -> Highest {
            Highest(
                region: max(region, other.region), term: max(term, other.term),
                number: max(number, other.number))
        }
    }

    package var cluster: String
    package var store: StoreID
    /// The stores that the operator has declared lost.
    package var lost: [StoreID] = []
    /// Whether the store has seen any sign of the activation.
    package var isActive = false
    /// The newest state in the store's file or in its replica of region 1. Its table is filled in
    /// even before the activation.
    package var state = ClusterState()
    /// In the order of their regions.
    package var copies: [Copy] = []
    package var highest = Highest()
    /// The wall clock at the time of the description.
    package var clock = WallTime(milliseconds: 0)
    /// No timestamp on the store is of a later millisecond.
    package var newestVersion = WallTime(milliseconds: 0)

    package init(cluster: String, store: StoreID) {
        self.cluster = cluster
        self.store = store
    }

    /// Reads the replicas and the state. Writes nothing.
    /// - Parameters:
    ///   - saved: the state in the store's file.
    ///   - addresses: the addresses in the store's file, which count if no state has any.
    package mutating func readReplicas(
        log: any RaftLogStore, data: any KeyValueEngine, saved: ClusterState?,
        addresses: StoreTable? = nil
    ) throws(StorageError) {
        let proven = try RecoveredReplica.all(log: log, data: data, mending: false)
        let committed = Dictionary(uniqueKeysWithValues: proven.map { ($0.group, $0) })
        let all = try RecoveredStore(log: log, data: data, mending: false, assumesCommitted: true)
        for (group, replica) in all.tombstones {
            highest = highest.joined(
                with: Highest(region: group.number, number: replica.generation))
        }
        state = saved ?? ClusterState()
        for replica in all.replicas {
            let number = max(replica.membership.number, replica.id.generation)
            highest = highest.joined(
                with: Highest(
                    region: replica.group.number, term: replica.hardState.term, number: number))
            // A store that has just joined has all keys of region 1, and no entry.
            guard replica.region.isInitialized, replica.last.index > 0 else { continue }
            var copy = Copy(
                replica.region, replica: replica.id, membership: replica.membership,
                last: replica.last)
            copy.termStarts = replica.termStarts
            if let known = committed[replica.group], known.region.isInitialized {
                copy.committed = known.appliedPosition
                copy.committedEpoch = known.region.route.epoch
            }
            copies.append(copy)
            if replica.group == .first { try readSystem(replica, data) }
            if replica.group == .first { copies += try copiesInSeeds(of: replica, data) }
        }
        if state.table.addresses.isEmpty, let addresses { state.table = addresses }
        isActive = state.isActive || highest.number > 0 || !all.tombstones.isEmpty
    }

    private mutating func readSystem(
        _ replica: RecoveredReplica, _ data: any KeyValueEngine
    ) throws(StorageError) {
        let keys = [ClusterState.key, RegionRegistry.key, TimeRecord.key]
        let view = try replica.finalView(
            of: keys.map { KeySpan(.raw, only: $0) } + [KeySpan(.meta, only: StoreTable.key)],
            in: data)
        if let found = try ClusterState.stored(in: view), found.revision >= state.revision {
            state = found
        }
        if !state.isActive,
            case .found(let table) = try view.get(.meta, StoreTable.key, tier: .disk)
        {
            do throws(DecodeError) {
                state.table = try StoreTable(decoding: table)
            } catch {
                throw .corrupt("the table of stores: \(error)")
            }
        }
        let registry = try RegionRegistry(view.get(.raw, RegionRegistry.key, tier: .disk))
        highest.region = max(highest.region, registry.lastRegion.number)
        let time = try TimeRecord(view.get(.raw, TimeRecord.key, tier: .disk)) ?? TimeRecord()
        newestVersion = max(newestVersion, time.start)
    }

    /// Reads every versioned key once. Only region 1 records a bound of the timestamps, and a store
    /// cannot know whether a current copy of it has survived.
    package mutating func readVersions(
        log: any RaftLogStore, data: any KeyValueEngine
    ) throws(StorageError) {
        let prefixes = [VersionedSpace.prefix, OutcomeSpace.prefix, PartLock.prefix]
        var newest = Timestamp.zero
        func note(_ key: some BidirectionalCollection<UInt8>) {
            let inverted = key.suffix(8).reduce(0) { $0 << 8 | UInt64($1) }
            // An intent has no version yet.
            if inverted > 0 { newest = max(newest, Timestamp(rawValue: ~inverted)) }
        }
        for prefix in prefixes {
            let range = KeyRange(prefix: Key([prefix]))
            _ = try data.view().scan(.raw, range, reverse: false, tier: .disk) { key, _ in
                note(key)
                return .more
            }
        }
        let replicas = try RecoveredReplica.all(
            log: log, data: data, mending: false, assumesCommitted: true)
        for replica in replicas where replica.region.isInitialized {
            try replica.forEachCommand { command, _ in
                for put in command.operations where put.kind == .put && put.family == .raw {
                    let key = command.arena[put.key]
                    if let first = key.first, prefixes.contains(first) { note(key) }
                }
            }
            let (keys, safePoint) = (replica.region.versionedRange, replica.group.records.safePoint)
            let locks = KeySpan(.raw, VersionedSpace.range(keys, under: PartLock.prefix))
            let view = try replica.finalView(of: [locks, KeySpan(.raw, only: safePoint)], in: data)
            let commits = try PartLock.all(in: view, tier: .disk)?.compactMap(\.minCommit) ?? []
            let oldest = try SafePoint.read(view.get(.raw, safePoint, tier: .disk)) ?? .zero
            newest = commits.reduce(max(newest, oldest), max)
        }
        newestVersion = max(newestVersion, newest.wall)
    }

    /// Whether a plan that was made from `described` still fits this store. What it has applied
    /// does not matter, because the plan applies everything.
    package func isUnchanged(since described: Survivor) -> Bool {
        copies.elementsEqual(described.copies) { $0.hasSameData(as: $1) }
            && highest.region <= described.highest.region
            && highest.number <= described.highest.number
    }
}

extension Survivor.Copy {
    /// Logs that end in the same entry are equal (Raft §5.3), and so is the data that they produce.
    func hasSameData(as other: Survivor.Copy) -> Bool {
        region == other.region && last == other.last
    }
}
