/// Shared locks, built from the exclusive locks of the cluster.
///
/// A shared lock has *slots*: keys that are locked but never written. Each holder takes one, and an
/// exclusive request waits for all. Most tables never see `FOR SHARE`, so a writer looks at the
/// slots of a row only while a key announces shared holders in its table.
/// `FOR KEY SHARE` has slots of its own, for which an update that keeps the keys does not wait.
internal import Base

extension RowLocks {
    /// History: (1) A shares a row; (2) B locks its key and waits for A's slot; (3) A updates the
    /// row, which is no deadlock in PostgreSQL. So B waits without the key.
    func exclude(
        row key: Key, of table: Table, _ mode: Mode, _ wait: LockWait?, then reads: [HTTPCall]
    ) throws(SQLError) -> Outcome {
        let start = remote.lastNumber
        while let found = try remote.tryToLock([key], then: [.entry(table.sharingKey)] + reads) {
            guard case .locked(let row) = found.grants[0] else {
                guard let wait else { return .busy }
                try remote.queue(for: key, wait)
                continue
            }
            var (busy, hasKeySharers) = (Key?.none, false)
            if try SQLTransaction.row(in: found.replies[0]) != nil {
                let slots = key.companion("s").slots + key.keyShare.slots
                if let first = try remote.tryToLock(slots)?.grants.firstIndex(of: .busy) {
                    hasKeySharers = first >= Limits.sqlSharedHolders
                    if !hasKeySharers || mode.excludesKeySharers { busy = slots[first] }
                }
                try remote.unlock(after: start, except: busy == nil ? key : nil)
            }
            if let busy {
                guard let wait else { return .busy }
                try remote.queue(for: busy, wait.behind(hasKeySharers ? key.keyShare : key))
                try remote.unlock(after: start)
            } else if remote.holds(key) {
                if hasKeySharers {
                    keyShared.insert(key)
                } else {
                    remote.rowVersions[key] = row?.version
                }
                return .read(row, Array(found.replies.dropFirst()))
            }
        }
        return .unlocked
    }

    /// Holds the row's key only while it takes a slot. Shared requests pass a gate one by one, so
    /// that one with `NOWAIT` does not take another for a writer.
    func share(
        row key: Key, of table: Table, _ mode: Mode, _ wait: LockWait?, then reads: [HTTPCall]
    ) throws(SQLError) -> Outcome {
        let (start, gate) = (remote.lastNumber, key.companion("s"))
        let stem = mode == .forKeyShare ? key.keyShare : gate
        guard !stem.slots.contains(where: remote.holds) else { return .locked }
        try cluster.announceSharing(in: table)
        while true {
            try remote.lock(gate, LockWait(for: LockName(key: gate), on: cluster, mirrors: nil))
            guard let found = try remote.tryToLock([key], then: reads) else { return .unlocked }
            if case .locked(let row) = found.grants[0] {
                try remote.unlock(after: start, except: try takeSlot(behind: stem))
                return .read(row, found.replies)
            }
            guard let wait else { return .busy }
            try remote.unlock(after: start)
            try remote.queue(for: key, wait.behind(key))
        }
    }

    /// Sharers on this server may have no slot. Returns false if they make the row busy.
    func passLocalKeySharers(of key: Key, _ mode: Mode, waits: Bool) throws(SQLError) -> Bool {
        let name = LockName(key: key.keyShare)
        if try mirrors.waitForHolder(of: name, milliseconds: 0) { return true }
        keyShared.insert(key)
        remote.rowVersions[key] = nil
        guard mode.excludesKeySharers else { return true }
        return try mirrors.waitForHolder(of: name, milliseconds: waits ? nil : 0)
    }

    /// A removal keeps the gate and all slots, so a child usually needs one request. The parent's
    /// own key would also block updates of its other columns.
    func lock(reference key: Key, isShared: Bool) throws(SQLError) {
        let gate = key.companion("r")
        try take(LockName(key: gate, isShared: isShared)) { wait throws(SQLError) in
            let (start, slots) = (remote.lastNumber, gate.slots)
            if isShared {
                let seed = Fingerprint(of: cluster.transport.uniqueName()).low
                for attempt in 0..<UInt64(Limits.sqlSlotAttempts) {
                    let slot = slots[Int((seed &+ attempt) % UInt64(slots.count))]
                    guard try remote.tryToLock([slot])?.grants == [.busy] else { return }
                }
                try remote.lock(gate, wait)
                try remote.unlock(after: start, except: try takeSlot(behind: gate))
            } else if !remote.holds(gate) {
                try remote.lock(gate, wait)
                while let busy = try remote.tryToLock(slots)?.grants.firstIndex(of: .busy) {
                    try remote.queue(for: slots[busy], wait)
                }
            }
        }
    }

    /// Shares referenced values with one request, up to the first that may need a wait.
    /// - Returns: how many of them need no further attempt.
    func shareAhead(references keys: [Key]) throws(SQLError) -> Int {
        let gates = keys.map { $0.companion("r") }
        let seed = Fingerprint(of: cluster.transport.uniqueName()).low
        let slots = gates.prefix(max(0, Limits.sqlLocksForKeys - remote.count))
            .map { $0.slot(Int(seed % UInt64(Limits.sqlSharedHolders))) }
        let earlier = Set(slots.filter(remote.holds))
        _ = mark()
        let grants = slots.isEmpty ? nil : try remote.tryToLock(slots)?.grants
        var kept = 0
        for gate in gates.prefix(grants?.firstIndex(of: .busy) ?? gates.count) {
            let name = LockName(key: gate, isShared: true)
            guard try mirrors.take(name, isExplicit: false, milliseconds: 0) else { break }
            kept += 1
        }
        try remote.unlock(slots.dropFirst(kept).filter { !earlier.contains($0) })
        return kept
    }

    /// Locks all free slots, and returns the one to keep. A holder without one has only its mirror.
    private func takeSlot(behind gate: Key) throws(SQLError) -> Key? {
        let slots = gate.slots
        return try remote.tryToLock(slots)?.grants.firstIndex { $0 != .busy }.map { slots[$0] }
    }
}

extension Key {
    /// A key next to this one, and so in its region. No key of a table contains `#`.
    func companion(_ kind: Unicode.Scalar) -> Key {
        var stem = Bytes(bytes.prefix(Limits.sqlLockStemBytes))
        if stem.count < bytes.count { stem += Fingerprint(of: bytes).low.hex.utf8 }
        return Key(stem + [ascii("#"), ascii(kind)])
    }

    /// The stem of the slots, and the mirror, for `FOR KEY SHARE` of this row.
    var keyShare: Key { companion("k") }

    fileprivate var slots: [Key] { (0..<Limits.sqlSharedHolders).map(slot) }

    fileprivate func slot(_ number: Int) -> Key { Key(bytes + "\(number)".utf8) }
}

extension Table {
    var sharingKey: Key {
        Key(
            Encoding.segment(name: schema) + "/.shared/".utf8
                + Encoding.segment(name: description.name))
    }
}

extension Cluster {
    /// The key outlasts every lock that the session takes before it writes the key again.
    fileprivate func announceSharing(in table: Table) throws(SQLError) {
        let (key, now) = (table.sharingKey, transport.milliseconds)
        announcements = announcements.filter { $0.value > now }
        guard announcements[key] == nil else { return }
        try write([], to: [key], seconds: Limits.sqlLockSeconds + 2 * Limits.sqlAnnouncementSeconds)
        announcements[key] = now + Limits.sqlAnnouncementSeconds * 1000
    }
}
