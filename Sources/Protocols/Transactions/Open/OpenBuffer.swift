/// What an open transaction has written, read and locked, and the commit that follows from it.
package import Base
internal import Storage

package struct OpenBuffer: Sendable {
    package struct Write: Sendable {
        /// nil deletes the key.
        package var value: Bytes?
        package var expiry: PendingWrites.Expiry
        /// Whether the commit requires that the key has no stored value.
        package var mustBeAbsent = false

        package init(_ value: Bytes?, timeToLive: UInt64? = nil) {
            self.init(value, expiry: .init(timeToLive: timeToLive))
        }

        package init(_ value: Bytes?, expiry: PendingWrites.Expiry) {
            (self.value, self.expiry) = (value, expiry)
        }
    }

    package private(set) var writes: [Key: Write] = [:]
    /// The keys of the puts and of the deletes, apart, so that a scan never steps over deletes.
    private var puts = SortedMap()
    private var deletes = SortedMap()
    var overwritten = OverwrittenRanges()
    private var writtenBytes = 0

    /// The version of all reads without a lock, from the first one on.
    package var snapshot: Timestamp?
    private var readKeys: Set<Key> = []
    private var readRanges: Set<KeyRange> = []
    /// Ascending.
    package private(set) var locks: [LockedKey] = []
    private var otherKeyBytes = 0

    package init() {}

    private var readCount: Int { readKeys.count + readRanges.count }
    package var count: Int { writes.count + readCount + locks.count }
    package var byteCount: Int { writtenBytes + otherKeyBytes + count * Limits.bytesPerOpenKey }

    /// - Parameter more: the writes that come with the commit.
    package func fits(_ limits: OpenLimits, with more: [Transaction.Operation] = []) -> Bool {
        writes.count + more.count <= limits.keys
            && more.reduce(writtenBytes) { $0 + $1.byteCount } <= limits.bytes
    }

    package func mayRead(_ count: Int, _ limits: OpenLimits) -> Bool {
        readCount + count <= limits.keys
    }

    // MARK: Writes

    /// Returns what the write replaces, with which it can be taken back.
    @discardableResult
    package mutating func replace(_ key: Key, by write: Write?) -> Write? {
        func size(_ write: Write?) -> Int {
            write.map { key.bytes.count + ($0.value?.count ?? 0) } ?? 0
        }
        let old =
            if let write { writes.updateValue(write, forKey: key) } else {
                writes.removeValue(forKey: key)
            }
        writtenBytes += size(write) - size(old)
        if let old {
            if old.value == nil { deletes.remove(key) } else { puts.remove(key) }
        }
        if let write {
            if write.value == nil { deletes.put(key, []) } else { puts.put(key, []) }
        } else {
            overwritten = OverwrittenRanges()
        }
        return old
    }

    package func writtenKeys(in range: KeyRange, reverse: Bool = false, limit: Int) -> [Key] {
        let put = Self.keys(of: puts, in: range, reverse: reverse, limit: limit)
        let deleted = Self.keys(of: deletes, in: range, reverse: reverse, limit: limit)
        guard !put.isEmpty, !deleted.isEmpty else { return put + deleted }
        return Array((put + deleted).sorted { reverse ? $1 < $0 : $0 < $1 }.prefix(limit))
    }

    func firstPut(in range: KeyRange, reverse: Bool) -> Key? {
        Self.keys(of: puts, in: range, reverse: reverse, limit: 1).first
    }

    private static func keys(of map: SortedMap, in range: KeyRange, reverse: Bool, limit: Int)
        -> [Key]
    {
        var keys: [Key] = []
        map.forEach(in: range, reverse: reverse) { entry in
            keys.append(entry.key)
            return keys.count < limit
        }
        return keys
    }

    // MARK: Reads and locks

    package mutating func noteRead(_ key: Key) {
        if readKeys.insert(key).inserted { otherKeyBytes += key.bytes.count }
    }

    package mutating func noteRead(_ range: KeyRange) {
        if !range.isEmpty, readRanges.insert(range).inserted { otherKeyBytes += range.byteCount }
    }

    /// Most transactions lock ascending keys, and need no search.
    private func place(ofLock key: Key) -> Int {
        guard let last = locks.last, key <= last.key else { return locks.count }
        return locks.partitionPoint { $0.key < key }
    }

    package func lock(of key: Key) -> LockedKey? {
        let place = place(ofLock: key)
        return place < locks.count && locks[place].key == key ? locks[place] : nil
    }

    package mutating func note(_ lock: LockedKey) {
        let place = place(ofLock: lock.key)
        guard place == locks.count || locks[place].key != lock.key else {
            return locks[place] = lock
        }
        locks.insert(lock, at: place)
        otherKeyBytes += lock.key.bytes.count
    }

    package mutating func forgetLocks(_ keys: Set<Key>) {
        for key in keys.sorted(by: >) where lock(of: key) != nil {
            otherKeyBytes -= key.bytes.count
            locks.remove(at: locks.partitionPoint { $0.key < key })
        }
    }

    // MARK: The commit

    /// A read stays in the read set when its key is locked later. History otherwise: (1) A reads
    /// 100, (2) another client commits 90, (3) A puts 90, which locks the key, and commits.
    /// - Parameter body: the writes and reads of a client with a buffer of its own. As in an
    ///   optimistic commit its writes count as reads, except for keys that it has read with a lock.
    /// - Parameter newKeys: the keys of the body that must be absent.
    /// - Parameter checksWrites: false if the writes of the body do not count as reads.
    package func commit(
        of id: OpenID, with body: Transaction, newKeys: [Key] = [], checksWrites: Bool = true
    ) -> Transaction {
        var absent = newKeys
        let own = writtenKeys(in: .all, limit: .max).map { key -> Transaction.Operation in
            let write = writes[key]
            if write?.mustBeAbsent == true { absent.append(key) }
            guard let write, let value = write.value else {
                return .delete(key, returnPrevious: false)
            }
            return switch write.expiry {
            case .never: .put(key, value, timeToLive: nil, returnPrevious: false)
            case .after(let seconds): .put(key, value, timeToLive: seconds, returnPrevious: false)
            // The patch has read the value with a lock, so the commit conflicts after that time.
            case .at(let time): .putExpiring(key, value, at: time)
            }
        }
        var read = Transaction.Footprint(keys: Array(readKeys), ranges: Array(readRanges))
        if let more = body.readSet {
            let written = Transaction(then: checksWrites ? body.then : []).footprint
            let new = KeySet(.init(keys: newKeys))
            read.keys += more.keys
            read.keys += written.keys.filter {
                lock(of: $0)?.checksVersion != true && !new.contains($0)
            }
            read.ranges += more.ranges + written.ranges
        }
        var commit = Transaction(then: own + body.then, identity: id.identity)
        commit.comparisons = body.comparisons
        let set = KeySet(read)
        if set.count > 0, let version = [snapshot, body.readSet?.version].compactMap(\.self).min() {
            commit.readSet = .init(version: version, keys: set.keys, ranges: set.ranges)
        }
        commit.hold = KeyHold(.commit, locks(requiringAbsenceOf: absent), by: id)
        return commit
    }

    /// A key that must be absent is checked as if a locking read had found no value.
    private func locks(requiringAbsenceOf keys: [Key]) -> [LockedKey] {
        var checked = locks
        for key in keys {
            if let own = lock(of: key), !own.isRead || own.seen == .zero {
                checked[place(ofLock: key)].seen = .zero
            } else {
                checked.append(LockedKey(key, .update, seen: .zero))
            }
        }
        return checked.count == locks.count ? checked : checked.sorted { $0.key < $1.key }
    }
}

extension Transaction {
    /// Borders at which `CommitPlan` cuts ranges too. A read range over all its writes would
    /// otherwise make a transaction one part.
    package func bordersOfParts(_ limits: CommitLimits) -> [Key] {
        let keys = footprint.keys.ascending
        var sizes = keys.map(\.bytes.count)
        var place = 0
        for operation in then {
            guard let key = operation.key else { continue }
            // The writes of the buffer ascend, and need no search.
            if place == keys.count || keys[place] != key {
                place = keys.partitionPoint { $0 < key }
            }
            sizes[place] += operation.traits.valueBytes
            place += 1
        }
        var borders: [Key] = []
        var (count, bytes) = (0, 0)
        for (key, size) in zip(keys, sizes) {
            if count >= limits.keys || count > 0 && bytes + size > limits.bytes {
                borders.append(key)
                (count, bytes) = (0, 0)
            }
            (count, bytes) = (count + 1, bytes + size)
        }
        return borders
    }
}
