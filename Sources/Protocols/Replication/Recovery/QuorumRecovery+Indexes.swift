/// A recovery builds all indexes again. The surviving regions have stopped at different
/// moments, so their sections need not match the definitions in region 1.
package import Base
package import Storage
internal import Transactions

extension IndexTable {
    /// Adds to the batch a table in which every index begins anew, unless the cluster has no index.
    package static func rebuild(
        in view: any EngineView, at present: WallTime, into batch: inout WriteBatch
    ) throws(StorageError) {
        var table = try IndexTable(view.get(.raw, key, tier: .disk))
        guard !table.indexes.isEmpty else { return }
        table.rebuild(from: Timestamp(present))
        batch.put(.raw, key, table.encoded)
    }
}

extension QuorumRecovery {
    /// The command for each region that has a record of sections.
    static func abandonSections(
        of replicas: [RecoveredReplica], in data: any KeyValueEngine
    ) throws(StorageError) -> [GroupID: WriteBatch] {
        // The first record of a child may be only in the log of its parent.
        let splits = MemoryEngine()
        for replica in replicas {
            try replica.forEachCommand { (command, _) throws(StorageError) in
                if command.isSplit { try splits.write(command, sync: false) }
            }
        }
        var commands: [GroupID: WriteBatch] = [:]
        for replica in replicas {
            let key = replica.group.records.sectionsKey
            let view = try replica.finalView(of: [KeySpan(.raw, only: key)], in: data)
            var found = try view.get(.raw, key, tier: .disk)
            if found == .missing { found = try splits.get(.raw, key, tier: .disk) }
            guard found != .missing else { continue }
            let rest = try IndexSections(found).abandoned(in: .all)
            commands[replica.group, default: WriteBatch()].put(.raw, key, rest.encoded)
        }
        return commands
    }
}
