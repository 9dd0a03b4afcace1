/// Reads the objects of an archive and checks them against their names: for a restore, and all of
/// them for `martlet archive verify`.
internal import API
internal import Base
package import CommandSupport
internal import Replication
internal import Settings
internal import Transactions

extension Archive {
    /// - Returns: the cursor with which the segment ends.
    @discardableResult
    func read(
        _ segment: ArchivedSegment, of timeline: ArchiveTimeline, stored: Bytes?,
        _ visit: @escaping (Change) -> Void = { _ in }
    ) throws(CommandFailure) -> ArchiveCursor {
        let name = segment.name(in: timeline.folder)
        let body = try content(of: name, stored: stored)
        let cursor: ArchiveCursor
        var first = Timestamp.newest
        do {
            cursor = try ChangeSegment(body) { change in
                first = min(first, change.position.version)
                visit(change)
            }.cursor
        } catch {
            throw .damage(of: name, error.detail)
        }
        guard cursor.cluster == timeline.cluster, cursor.version == segment.to, first > segment.from
        else { throw .damage(of: name, "has the content of another segment") }
        return cursor
    }

    @discardableResult
    func verify(
        _ backup: ArchivedBackup, _ bar: inout ProgressBar
    ) throws(CommandFailure) -> BackupReader.Progress {
        if let damage = backup.damage { throw damage }
        var reader = BackupPartReader(backup, of: self)
        let before = bar.done
        while true {
            if case .end = try reader.next() { return reader.checked }
            bar.show(before + reader.partCount)
        }
    }

    /// Reads every object. It skips those that a writer deletes meanwhile.
    /// - Returns: the number of segments and of complete backups.
    package func verify(cluster: String?) throws(CommandFailure) -> (segments: Int, backups: Int) {
        let catalog = try ArchiveCatalog(of: self, cluster: cluster)
        let segmentCount = catalog.timelines.reduce(0) { $0 + $1.segments.count }
        let ends = catalog.timelines.flatMap(\.backups).filter { $0.end != nil }
        var bar = ProgressBar("verifying", total: ends.reduce(segmentCount) { $0 + $1.parts.count })
        defer { bar.clear() }
        for timeline in catalog.timelines {
            if let moment = timeline.firstDamaged {
                _ = try ArchivePlan(timeline, of: catalog, at: moment)
            }
            try BlockingCall<Bytes?>.forEach(timeline.segments) {
                (segment) throws(CommandFailure) in
                try store.get(segment.name(in: timeline.folder))
            } take: { (segment, stored) throws(CommandFailure) in
                bar.show(bar.done + 1)
                if stored == nil, try !isNeeded(segment, of: timeline) { return }
                do throws(CommandFailure) { try read(segment, of: timeline, stored: stored) } catch
                {
                    throw catalog.explain(error, of: timeline.cluster, after: segment.from)
                }
            }
            for backup in timeline.backups where backup.end != nil {
                do throws(CommandFailure) { try verify(backup, &bar) } catch {
                    if error.isDamage, try store.get(backup.endName) == nil { continue }
                    throw catalog.explain(
                        error, of: timeline.cluster, after: backup.completedAt.predecessor)
                }
            }
        }
        guard !catalog.ranges.isEmpty else { throw .nothingArchived }
        return (segmentCount, ends.count)
    }

    /// Retention deletes a segment only after the ends of all earlier backups. History without this
    /// check: (1) a server lists an object that it has lost, (2) the archive is called intact.
    private func isNeeded(
        _ segment: ArchivedSegment, of timeline: ArchiveTimeline
    ) throws(CommandFailure) -> Bool {
        let base = timeline.backups.last {
            $0.space == .versioned && $0.end != nil && $0.version < segment.to
        }
        guard let base else { return false }
        return try store.get(base.endName) != nil
    }
}
