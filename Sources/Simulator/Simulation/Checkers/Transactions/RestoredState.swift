/// A restore that succeeds has made its range equal to the source at the version of its file, and
/// other clients see the range only before or after it.
///
/// A commit belongs to a restore if it is no expiry and no client has sent it. The last restore
/// writes nothing after its response. No restore succeeds with a cut file or with a version from
/// the future, and none leaves a version of another cluster readable.
internal import Base

package struct RestoredState {
    private let restores: [RestoreCall]
    private let calls: [VersionedCall]
    private let replay: VersionReplay

    /// - Parameter restores: in the order in which they were sent, all of one range.
    package init(_ restores: [RestoreCall], calls: [VersionedCall], changes: [VersionedChange]) {
        self.restores = restores
        self.calls = calls
        replay = VersionReplay(changes)
    }

    package func violations() -> [Violation] {
        guard let range = restores.first?.range else { return [] }
        let commits = commitsOfRestores(in: range)
        var found = restores.map { fault(of: $0, commits) }
        if let last = restores.last, !last.hasMore, let end = last.version,
            let late = commits.first(where: { $0 > end })
        {
            found.append("the restore has ended at \(end), and a block is written at \(late)")
        }
        found += calls.filter { $0.request.meets(range) }.map { fault(of: $0, commits) }
        return found.compactMap { Violation(.restores, $0) }
    }

    /// Their versions, ascending.
    private func commitsOfRestores(in range: KeyRange) -> [UInt64] {
        let writes = replay.keys(in: range).flatMap { replay.writes[$0] ?? [] }
        let ofClients = writes.filter { write in
            write.isExpiry || calls.contains { $0.mayHaveCommitted(write) }
        }
        return Set(writes.map(\.version)).subtracting(ofClients.map(\.version)).sorted()
    }

    private func fault(of restore: RestoreCall, _ commits: [UInt64]) -> String? {
        guard let end = restore.version else { return nil }
        if restore.isCut { return "a file without its end was restored" }
        // If more files follow, `end` is only the newest commit. Without a write it has any age.
        let isUndated = restore.hasMore && restore.wroteNothing
        guard end >= restore.fileVersion || restore.ignoresClock || isUndated else {
            return "a file of version \(restore.fileVersion) was restored at \(end)"
        }
        // Clients may write as soon as the range is open, and a restore may have nothing to write.
        let versions = [end, commits.last { $0 <= end } ?? 0]
        guard !versions.contains(where: { difference(from: restore, at: $0) == nil }) else {
            return nil
        }
        return difference(from: restore, at: end).map { "after the restore at \(end), \($0)" }
    }

    private func fault(of call: VersionedCall, _ commits: [UInt64]) -> String? {
        guard case .done(let version, _, _)? = call.reply, !call.request.isPointRead else {
            return nil
        }
        let isLost = restores.contains { restore in
            restore.isOfOtherCluster && restore.version != nil && !restore.hasMore
                && restore.answeredAt < call.askedAt && !call.request.isWrite
                && commits.contains { $0 > version && $0 <= restore.version ?? 0 }
        }
        if isLost { return "\(call.request.shown) was served at \(version), before the restore" }
        guard let last = commits.last(where: { $0 <= version }),
            !restores.contains(where: { !$0.hasMore && difference(from: $0, at: last) == nil })
        else { return nil }
        return "\(call.request.shown) was served at \(version), within a restore"
    }

    /// How the range at this version differs from the source of a file.
    private func difference(from restore: RestoreCall, at version: UInt64) -> String? {
        func values(_ entries: [VersionedEntry]) -> [Key: VersionedEntry] {
            let now = VersionedChange.Write.wall(version)
            return entries.reduce(into: [:]) { values, entry in
                guard entry.expiresAt.map({ $0 > now }) ?? true else { return }
                values[entry.key] = entry
                values[entry.key]?.version = 0
            }
        }
        let found = values(replay.entries(in: restore.range, at: version))
        let wanted = values(restore.state)
        let key = Set(found.keys).union(wanted.keys).filter { found[$0] != wanted[$0] }.min()
        return key.map {
            "\($0.shown) is \(found[$0]?.value.shownValue ?? "absent"), and in the source "
                + (wanted[$0]?.value.shownValue ?? "absent")
        }
    }
}

extension VersionedRequest {
    fileprivate func meets(_ range: KeyRange) -> Bool {
        let (keys, ranges) = footprint
        return keys.contains { range.contains($0) } || ranges.contains { $0.overlaps(range) }
    }
}

extension VersionedCall {
    /// Without a response, only its value tells that a request has written a key.
    fileprivate func mayHaveCommitted(_ write: VersionedChange.Write) -> Bool {
        switch reply {
        case .done(let version, _, _), .committed(let version):
            version == write.version && request.isWrite && request.meets(KeyRange(only: write.key))
        case nil, .unknown:
            write.value.map { request.then.contains(.put(write.key, $0, seconds: nil)) } ?? false
        case .refused, .conflict, .notCommitted: false
        }
    }
}
