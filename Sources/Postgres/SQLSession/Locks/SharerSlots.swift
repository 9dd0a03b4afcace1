/// Lets writers wait for the shared locks of servers whose extension is older than 0.4.0.
///
/// Such a sharer holds the key of its row only while it takes a *slot*: a key beside it that is
/// locked but never written. Before that it announces itself with an expiring key for the table. So
/// a writer that has the row, and then finds no announcement, need not look at the slots.
internal import Base

/// The tables in which a session has last seen an announcement.
struct AnnouncedSharers {
    private var rowPrefixes: Set<Key> = []

    func mayHave(_ row: Key) -> Bool { rowPrefixes.contains { row.bytes.starts(with: $0.bytes) } }

    /// - Parameter reply: that of a read of its `sharingKey`.
    mutating func note(_ reply: Reply, of table: Table) throws(SQLError) {
        if try SQLTransaction.row(in: reply) == nil {
            rowPrefixes.remove(table.rowPrefix)
        } else {
            rowPrefixes.insert(table.rowPrefix)
        }
    }
}

extension ClusterTransaction {
    func mayMeetSharers(of name: LockName) -> Bool {
        name.strength >= .update && cluster.sharers.mayHave(name.key)
    }

    /// The slot of a sharer whose lock conflicts with this one, which the transaction has.
    func busySlot(against name: LockName) throws(SQLError) -> LockName? {
        // `FOR KEY SHARE` has slots of its own.
        let slots = (name.strength == .exclusive ? ["s", "k"] : ["s"]).flatMap { kind in
            (0..<Limits.sqlSharerSlots).map { name.key.companion("\(kind)\($0)") }
        }
        let start = held.lastNumber
        let busy = try tryToLock(slots, as: .exists)?.firstIndex(of: .busy)
        try unlock(after: start)
        return busy.map { LockName(key: slots[$0], strength: .exists) }
    }
}

extension Table {
    var sharingKey: Key {
        Key(
            Encoding.segment(name: schema) + "/.shared/".utf8
                + Encoding.segment(name: description.name))
    }
}
