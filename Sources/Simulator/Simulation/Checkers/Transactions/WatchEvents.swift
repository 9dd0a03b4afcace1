/// Each watch equals the committed history of its range.
///
/// Its commits are those of the logs after its start, in the order of their versions, each once and
/// whole, with deletions and expiries. A `progress` follows every commit up to its version. A
/// snapshot is the state at the version from which the watch continues. Only a watch below a safe
/// point gets `history_lost`, and one that has seen what a recovery has lost gets nothing else. A
/// client of another cluster does not get past the end of the restore, of which this one may know
/// nothing when the client arrives.
package import Base

package struct WatchEvents {
    private typealias Write = VersionedChange.Write

    private let calls: [WatchCall]
    private let changes: [VersionedChange]
    private let replay: VersionReplay
    /// The version of every commit, ascending.
    private let versions: [UInt64]
    private let safePoint: UInt64
    /// A client with a lost state may not move to this version or beyond.
    private let lossKnownAt: UInt64

    /// - Parameter restores: they end the history of their range without a safe point.
    package init(calls: [WatchCall], changes: [VersionedChange], restores: [RestoreCall] = []) {
        self.calls = calls
        self.changes = changes
        replay = VersionReplay(changes)
        versions = Set(changes.flatMap(\.writes).map(\.version)).sorted()
        safePoint = restores.isEmpty ? changes.compactMap(\.safePoint).max() ?? 0 : .max
        let foreign = restores.filter(\.isOfOtherCluster)
        let end = foreign.filter { !$0.hasMore }.compactMap(\.version).min()
        lossKnownAt = foreign.isEmpty ? 0 : end ?? .max
    }

    /// At most one for each request, because its later events would repeat the first fault.
    package func violations() -> [Violation] {
        let ofCalls = calls.compactMap { call in
            fault(of: call).map { "watch \(call.client) of \(call.query.range.shown) \($0)" }
        }
        return (ofCalls + silentExpiries()).map { Violation(checker: .watches, message: $0) }
    }

    // MARK: One request

    private func fault(of call: WatchCall) -> String? {
        var position: UInt64?
        if case .since(let version) = call.start { position = version }
        var snapshot: [(version: UInt64, entries: [WatchedValue])] = []
        for event in call.events {
            let (version, received): (UInt64, [WatchedChange]?)
            switch event {
            case .refused: continue
            case .historyLost(let oldest):
                guard oldest > safePoint || oldest <= position ?? 0 else { continue }
                return "at \(position ?? 0) got history_lost with the oldest version \(oldest); "
                    + "the safe point never passed \(safePoint)"
            case .snapshot(let version, let entries):
                guard call.start == .snapshot, position == nil else {
                    return "got a snapshot that it has not asked for"
                }
                snapshot.append((version, entries))
                continue
            case .progress(let reached): (version, received) = (reached, nil)
            case .commit(let reached, let changes): (version, received) = (reached, changes)
            }
            if call.hasLostState, version != position, version >= lossKnownAt {
                return "continues after a lost commit"
            }
            // The first event of a long poll from now may be a commit.
            let before = position ?? (received == nil ? version : version - 1)
            if position == nil, let fault = fault(ofStart: before, call, snapshot) { return fault }
            if let fault = fault(from: before, to: version, received, call.query) { return fault }
            position = version
        }
        return nil
    }

    private func fault(
        ofStart start: UInt64, _ call: WatchCall,
        _ snapshot: [(version: UInt64, entries: [WatchedValue])]
    ) -> String? {
        guard start >= call.newestBefore else {
            return "begins at \(start), and \(call.newestBefore) was committed before its request"
        }
        guard call.start == .snapshot else { return nil }
        if let page = snapshot.first(where: { $0.version != start }) {
            return "got a snapshot at \(page.version), and continues at \(start)"
        }
        let expected = replay.keys(in: .all).filter(call.query.contains).compactMap { key in
            replay.entry(key, at: start).map {
                WatchedValue(
                    key, call.query.isKeysOnly ? nil : $0.value, version: $0.version,
                    expiresAt: $0.expiresAt)
            }
        }
        let entries = snapshot.flatMap(\.entries)
        guard entries != expected else { return nil }
        return "got \(WatchedEvent.snapshot(version: start, entries).shown) at \(start); a replay "
            + "has \(WatchedEvent.snapshot(version: start, expected).shown)"
    }

    /// - Parameter received: the changes of a commit; nil for a `progress`.
    private func fault(
        from position: UInt64, to version: UInt64, _ received: [WatchedChange]?,
        _ query: WatchQuery
    ) -> String? {
        let event = received.map { WatchedEvent.commit(version: version, $0).shown } ?? "progress"
        guard version > position || version == position && received == nil else {
            return "got \(event) at \(version), after it had reached \(position)"
        }
        let complete = received == nil ? version : version - 1
        for skipped in versions(above: position).prefix(while: { $0 <= complete }) {
            let missed = commit(at: skipped, query)
            guard !missed.isEmpty else { continue }
            return "went from \(position) to \(event) at \(version), without "
                + "\(WatchedEvent.commit(version: skipped, missed).shown) at \(skipped)"
        }
        guard let received else { return nil }
        let expected = commit(at: version, query)
        guard received != expected || expected.isEmpty else { return nil }
        let committed = WatchedEvent.commit(version: version, expected).shown
        return "got \(event) at \(version); the log has \(expected.isEmpty ? "none" : committed)"
    }

    // MARK: The log

    private func versions(above position: UInt64) -> ArraySlice<UInt64> {
        var (low, high) = (0, versions.count)
        while low < high {
            let middle = (low + high) / 2
            if versions[middle] <= position { low = middle + 1 } else { high = middle }
        }
        return versions[low...]
    }

    /// The event for the commit at this version.
    private func commit(at version: UInt64, _ query: WatchQuery) -> [WatchedChange] {
        let writes = replay.committed(at: version).filter { query.contains($0.key) }
        return writes.sorted { $0.key < $1.key }.map { write in
            var change = WatchedChange(
                write.value != nil ? .put : write.isExpiry ? .expire : .delete, write.key,
                query.isKeysOnly ? nil : write.value, expiresAt: write.expiresAt)
            if query.wantsPrevious,
                let before = replay.writes[write.key]?.last(where: { $0.version < version }),
                let value = before.value
            {
                change.previous = WatchedValue(
                    write.key, query.isKeysOnly ? nil : value, version: before.version,
                    expiresAt: before.expiresAt)
            }
            return change
        }
    }

    /// A value that the cleanup removes without a later record leaves no event, and the clients
    /// that know it would keep it.
    private func silentExpiries() -> [String] {
        let ranges = Set(calls.map(\.query.range))
        var last: [Key: Write] = [:]
        var found: [String] = []
        for change in changes {
            for write in change.writes { last[write.key] = write }
            for removal in change.removals {
                guard let write = last[removal.key], write.version == removal.version,
                    write.value != nil, ranges.contains(where: { $0.contains(write.key) })
                else { continue }
                found.append("the cleanup has removed \(write.key.shown), and no event says so")
            }
        }
        return found
    }

    /// What a client at this position still has to receive; nil if it has caught up. This includes
    /// the expiry of each value that has expired at the newest version.
    package static func backlog(
        of range: KeyRange, at position: UInt64, in changes: [VersionedChange]
    ) -> String? {
        var last: [Key: Write] = [:]
        var newest: UInt64 = 0
        for write in changes.lazy.flatMap(\.writes) {
            newest = max(newest, write.version)
            if range.contains(write.key) { last[write.key] = write }
        }
        for write in last.values.sorted(by: { $0.key < $1.key }) {
            if write.version > position { return "\(write.key.shown) at \(write.version)" }
            if write.value != nil, write.entry(at: newest) == nil {
                return "the expiry of \(write.key.shown)"
            }
        }
        return nil
    }
}
