/// Checks range deletes across regions in the logs, where `AtomicRangeDeletes` needs a lucky read.
///
/// A delete is decided only while intents close its whole range. No entry writes a closed key. Each
/// intent is applied if its delete was decided, and cancelled otherwise.
package import Base
internal import Raw
package import Replication
package import Storage

package struct RangeIntents {
    private var intents: [GroupID: DeletionIntent] = [:]
    private var decided: Set<DeletionID> = []

    package init() {}

    var count: Int { intents.count }

    /// Whether a decided delete has yet to remove this key from the data.
    func isDeleting(_ key: Key) -> Bool {
        intents.values.contains { decided.contains($0.id) && $0.keys.contains(key) }
    }

    /// Records a committed entry of `group`. Returns a violation, or nil.
    package mutating func apply(_ batch: WriteBatch, of group: GroupID) throws(DecodeError)
        -> String?
    {
        let recordKey = DeletionRecord.key(of: group)
        var isApplied = false
        var found: String?
        for operation in batch.operations where operation.family == .raw {
            let written = batch.range(of: operation)
            if written.start == recordKey {
                let record = try DeletionRecord(decoding: Bytes(batch.arena[operation.value]))
                found = replace(by: record.intent, in: group, isApplied: isApplied) ?? found
                isApplied = false
            } else if let closed = intents[group].map({ RawSpace.range($0.keys) }),
                closed.overlaps(written)
            {
                isApplied = operation.kind == .deleteRange && written == closed
                if !isApplied { found = "region \(group) writes \(written.shown), which is closed" }
            }
        }
        return found
    }

    private mutating func replace(by new: DeletionIntent?, in group: GroupID, isApplied: Bool)
        -> String?
    {
        let old = intents[group]
        intents[group] = new
        if let old, old.id != new?.id, isApplied != decided.contains(old.id) {
            let fault = isApplied ? "applies an undecided" : "cancels a decided"
            return "region \(group) \(fault) delete of \(old.whole.shown)"
        }
        guard let new, new.isCommitted, decided.insert(new.id).inserted else { return nil }
        let parts = intents.values.filter { $0.id == new.id }.map(\.keys).sorted {
            $0.start < $1.start
        }
        let starts: [Key?] = parts.map { $0.start } + [new.whole.end]
        let ends: [Key?] = [new.whole.start] + parts.map(\.end)
        return starts == ends ? nil : "the delete of \(new.whole.shown) is decided with open keys"
    }
}
