/// `martlet recover` in a scenario: one store continues after all others are lost.
///
/// A recovery may drop committed entries, which every checker would report. So the history up to it
/// is checked first, and then the observers forget what the survivor lacks. The history of raw keys
/// is kept, so a scenario must not lose raw writes in this way.
internal import Base
internal import Node
internal import Raft
internal import Replication
internal import Storage

extension World {
    func recover(_ survivor: SimNode) {
        let lost = nodes.filter { $0.id != survivor.id }
        let stores = lost.map(\.store)
        for node in lost { retire(node) }
        report(checkVersions())
        do {
            let (log, data) = (survivor.disk.log, survivor.disk.engine)
            let replicas = try RecoveredReplica.all(
                log: log, data: data, mending: false, assumesCommitted: true)
            var recovery = try QuorumRecovery(
                of: replicas[0], others: Array(replicas.dropFirst()), StoreTable(), lost: stores)
            if rules.recoveryEndsHistory {
                let now = survivor.clock.now(at: events.now).wall
                try recovery.endHistory(of: replicas[0], in: data, at: now)
            }
            try log.write(recovery.batch)
            forgetEntries(beyond: replicas)
        } catch {
            violate(.durability, "node \(survivor.id) cannot recover: \(error)")
        }
    }

    private func forgetEntries(beyond replicas: [RecoveredReplica]) {
        var writes: [VersionedChange.Write] = []
        for replica in replicas {
            for entry in groups.forget(after: replica.last.index, of: replica.group) {
                guard let batch = batch(entry.record, entry.index) else { continue }
                do throws(UnreadableResponse) {
                    writes += try versions.forget(batch, of: replica.group)
                } catch {
                    violate(.atomicity, error.reason)
                }
            }
        }
        record("lost writes: \(writes.count)")
        versioned.forgetCalls()
        watchers.forget(writes)
    }
}
