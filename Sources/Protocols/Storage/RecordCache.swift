/// Caches the records of recent point reads, so that the next read of a key needs no search.
///
/// RocksDB searches its memtables along linked lists, which took a quarter of the time of a small
/// GET. RocksDB's own row cache contains only records from tables. This cache precedes both.
///
/// **An entry is always the newest record.** A write replaces or removes the entries of its keys
/// before the engine receives it. History of the error that this prevents: (1) a scan returns a new
/// value, because the engine has it, (2) a later point read returns the old value from the cache.
/// A write adds no entry, so neither a bulk load nor the writes of a follower displace any.
///
/// **A read gets exactly the record of its view.** Writes are numbered, and a read has the *state*
/// of the last write that had ended before its view was taken. It neither uses nor caches a record
/// that a later write may have changed. History: (1) a view is taken, (2) the safe point is raised,
/// and another read caches it, (3) the first view reports a safe point that it does not have.
/// A replaced entry has the state of its write, so no read uses it before the engine has it too.
package import Base

/// The `RecordTable`s of an engine, which its views share.
package protocol RecordCache: AnyObject, Sendable {
    /// The state for a view that is taken after this call.
    var settledState: UInt64 { get }

    /// Returns nil unless the cache has the record of a view with this state.
    /// - Parameter order: a read of a group wants its first record from this `VersionGroup.number`
    ///   on. The result is `notCached` if the newest one comes before.
    func known(_ name: RecordName, from order: UInt64, in state: UInt64) -> Lookup?

    /// Caches what a view with this state has found, unless a later write may have changed it.
    /// - Parameter record: nil for a missing key.
    func keep(_ record: Bytes?, of name: RecordName, in state: UInt64)

    /// Precedes each write of the engine.
    /// - Parameter batch: nil for a write that may change any key.
    func beginWrite(_ batch: WriteBatch?)

    /// - Parameter refused: the batch of `beginWrite`, if the engine has not taken it.
    func endWrite(refused: WriteBatch?)
}

extension RecordCache {
    /// Runs `write`, which passes the batch to the engine, and returns whether that has taken it.
    @discardableResult
    package func changing<Failure>(
        _ batch: WriteBatch, _ write: () throws(Failure) -> Bool
    ) throws(Failure) -> Bool {
        let known = batch.operations.contains { $0.kind == .deleteRange } ? nil : batch
        var isTaken = false
        beginWrite(known)
        defer { endWrite(refused: isTaken ? nil : known) }
        isTaken = try write()
        return isTaken
    }

    /// The same for a write that may change any key.
    package func changingAll<Failure>(_ write: () throws(Failure) -> Void) throws(Failure) {
        beginWrite(nil)
        defer { endWrite(refused: nil) }
        try write()
    }

    /// Returns the cached record of a key, or the result of `search`.
    /// - Parameter view: the state of the view that `search` reads; nil if it reads the newest one.
    // Hot path: every point read.
    package func record(
        of key: Bytes, isGroup: Bool = false, inView view: UInt64? = nil,
        orElse search: () throws(StorageError) -> Lookup
    ) throws(StorageError) -> Lookup {
        let state = view ?? settledState
        let found = key.withUnsafeBytes {
            known(RecordName($0, isGroup: isGroup), from: 0, in: state)
        }
        if let found { return found }
        let lookup = try search()
        var record: Bytes?
        switch lookup {
        case .found(let bytes): record = bytes
        // Views ask for the records of their region, which often has none. A missing raw key is
        // found quickly, and is usually written next.
        case .missing where isGroup || view != nil: break
        case .missing, .notCached: return lookup
        }
        guard key.count + (record?.count ?? 0) <= Limits.cachedRecordBytes else { return lookup }
        key.withUnsafeBytes { keep(record, of: RecordName($0, isGroup: isGroup), in: state) }
        return lookup
    }

    /// Implements `EngineView.showVersion`. Most reads want the newest version of their view, and
    /// only that one is cached.
    /// - Parameter state: that of the view.
    // Hot path: every row that a query finds through an index.
    package func showVersion(
        from start: UnsafeRawBufferPointer, of view: some EngineView, in state: UInt64,
        tier: ReadTier, _ visit: VersionVisitor
    ) throws(StorageError) -> Bool {
        let name = RecordName(VersionGroup.shared(by: start), isGroup: true)
        let order = VersionGroup.number(of: start)
        switch known(name, from: order, in: state) {
        case .found(let newest)?:
            newest.withUnsafeBytes { newest in
                let record = newest.dropLast(VersionGroup.orderCount)
                visit(VersionGroup.order(of: newest), UnsafeRawBufferPointer(rebasing: record))
            }
            return true
        case .missing?: return true
        case .notCached?: break
        case nil:
            var isShown = false
            let first = VersionGroup.firstKey(of: name.key)
            let outcome = try view.scanGroup(from: first, tier: tier) { key, record in
                if key.count + record.count <= Limits.cachedRecordBytes {
                    keep(VersionGroup.joined(record, withOrderOf: key), of: name, in: state)
                }
                isShown = VersionGroup.number(of: key) >= order
                if isShown { visit(VersionGroup.order(of: key), record) }
                return .stop
            }
            if outcome == .complete { keep(nil, of: name, in: state) }
            guard outcome == .stopped, !isShown else { return outcome != .notCached }
        }
        return try view.seekVersion(from: start, tier: tier, visit)
    }
}
