/// The changes of a whole region: snapshots, merges, destructions and erasures.
///
/// They flush and compact, so they run on their own thread while other regions apply their entries.
/// The region itself writes nothing meanwhile: a replica applies nothing between a snapshot and the
/// report that it is logged, a destroyed one has stopped, and erased keys have no replica.
internal import Base
internal import Failpoints
internal import Injection
internal import NIOPosix
internal import Node
internal import Placement
internal import Raft
internal import Replication
internal import RocksStorage
internal import Storage
internal import Synchronization

extension StoreWorkers {
    enum RegionJob: Sendable {
        /// Replaces the data of a region by a snapshot, and then writes its part of the log.
        case install(InstallOrder<LogItem>.Install)
        case destroy(ReplicaDestruction)
        case finishDestruction(ReplicaDestruction)
        /// The range is that of `PlacementEffect.erase`.
        case erase(KeyRange, KeyErasure? = nil)
        case secure([RegionDescriptor])
        case plant(MergeSeed, inheritedBytes: Int)
    }

    func start(_ job: RegionJob) {
        threads.regions.submit { [self] state in
            guard state == .active else { return }
            switch job {
            case .install(let next): install(next)
            case .destroy(let destruction): begin(destruction)
            case .finishDestruction(let destruction): finish(destruction)
            case .secure(let regions): secure(regions)
            case .plant(let seed, let bytes): plant(seed, inheritedBytes: bytes)
            case .erase(let range, let begun):
                let ranges = RegionDescriptor.spansOfKeys(in: range).map(\.range)
                erase(range, begun ?? KeyErasure(of: ranges, in: engine))
            }
        }
    }

    /// The log may start behind the snapshot only after this has succeeded.
    private func install(_ next: InstallOrder<LogItem>.Install) {
        let (group, snapshot) = (next.group, next.snapshot)
        let isDone = attempt { () throws(StorageError) in
            guard let files = receiver.staged(snapshot, of: group) else {
                throw .failed("the snapshot of \(snapshot.position) is not here any more")
            }
            if next.item.isPlaced { try directory.allowPlacement() }
            try engine.install(files)
            stores.reload()
            receiver.installed(snapshot, of: group)
        }
        guard isDone else { return }
        state.withLock { state in
            let behind = state.order.finish(snapshot, of: group)
            sort([next.item] + behind, &state)
        }
    }

    private func begin(_ destruction: ReplicaDestruction) {
        let isDone = attempt { () throws(StorageError) in
            if destruction.group == .first { try cluster.save() }
            try engine.begin(destruction)
        }
        if isDone { append([.destroy(destruction)]) }
    }

    private func finish(_ destruction: ReplicaDestruction) {
        guard attempt({ () throws(StorageError) in try engine.finish(destruction) }) else { return }
        let group = destruction.group
        if group == .first { stores.reload() }
        state.withLock { $0.order.forget(group) }
        flushed.withLock { $0.forget(group) }
        report(0, [.placement(.destroyed(group))])
    }

    private func secure(_ regions: [RegionDescriptor]) {
        var parts: [MergePart] = []
        let isDone = attempt { () throws(StorageError) in
            parts = try MergePart.read(regions, in: engine.view())
            try engine.secureFreezes()
        }
        if isDone { report(0, [.placement(.secured(parts))]) }
    }

    private func plant(_ seed: MergeSeed, inheritedBytes: Int) {
        let isDone = attempt { () throws(StorageError) in
            try engine.plant(seed.data(in: engine.view(), inheritedBytes: inheritedBytes))
        }
        if isDone { report(0, [.placement(.planted(seed.group))]) }
    }

    /// Takes one step, so that a snapshot does not wait for a long erasure.
    private func erase(_ range: KeyRange, _ erasure: KeyErasure) {
        var erasure = erasure
        let isTaken = attempt { () throws(StorageError) in
            try failpoints.check(.eraseStep)
            try erasure.step()
        }
        guard isTaken else { return }
        guard erasure.isDone else { return start(.erase(range, erasure)) }
        report(0, [.placement(.erased(range))])
        threads.garbage.submit { [self, erasure] state in
            if state == .active { _ = attempt(erasure.reclaim) }
        }
    }
}
