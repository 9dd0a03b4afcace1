/// Decides which objects of one cluster are no longer needed, and deletes them.
///
/// The period counts back from the newest restorable version, not from the present. History
/// otherwise: (1) backups fail for a week, (2) the last good one is deleted for its age.
internal import Base
internal import Replication
internal import Transactions

struct ArchiveRetention {
    /// A backup must end within a day, so no writer still works on one of this age.
    private static let unfinishedAge = Duration.seconds(2 * 86_400)

    /// They go first and in this order, so that a kill leaves no backup without its objects.
    private var ends: [String] = []
    private var others: [String] = []

    /// Drops one backup that has failed.
    init(discarding backup: ArchivedBackup) { drop(backup) }

    /// - Parameter present: a version of the cluster. A timeline from a clock that was ahead must
    ///   not make the current one look old.
    init(_ timelines: [ArchiveTimeline], keep: Duration, present: Timestamp) {
        let lasts = timelines.map { $0.ranges.last?.upperBound }
        let newest = lasts.compactMap(\.self).max() ?? .zero
        let start = min(newest, present).earlier(by: keep)
        // A restore that has begun with the oldest backup must be able to end, so one more stays.
        // It may be the last one of an earlier timeline.
        let hasSpare = timelines.contains {
            $0.head >= start && Self.bases(of: .versioned, in: $0, at: start).count > 1
        }
        let spare = hasSpare ? nil : lasts.compactMap(\.self).filter { $0 < start }.max()
        let abandoned = present.earlier(by: Self.unfinishedAge)
        for (timeline, last) in zip(timelines, lasts) {
            let isKept = timeline.head >= start || last != nil && last == spare
            func oldest(_ space: KeySpace) -> Timestamp {
                guard isKept else { return .newest }
                let bases = Self.bases(of: space, in: timeline, at: min(start, last ?? .zero))
                return bases.suffix(2).first?.version ?? .zero
            }
            let (kv, raw) = (oldest(.versioned), oldest(.raw))
            for backup in timeline.backups {
                let limit = backup.end == nil ? abandoned : backup.space == .raw ? raw : kv
                if backup.version < limit { drop(backup) }
            }
            others += timeline.segments.prefix { $0.to < kv }.map { $0.name(in: timeline.folder) }
            others += timeline.leftovers.filter { $0.version < abandoned }.map(\.name)
        }
    }

    private static func bases(
        of space: KeySpace, in timeline: ArchiveTimeline, at moment: Timestamp
    ) -> [ArchivedBackup] {
        timeline.backups.filter {
            $0.space == space && $0.completedAt <= moment && $0.damage == nil
        }
    }

    private mutating func drop(_ backup: ArchivedBackup) {
        ends.append(backup.endName)
        others += backup.parts.sorted().map(backup.name(ofPart:))
    }

    var count: Int { ends.count + others.count }

    func delete(from store: any ObjectStore) async throws(CommandFailure) {
        try await BlockingCall.run { () throws(CommandFailure) in
            for name in ends { try store.delete(name) }
            try BlockingCall<Void>.forEach(others) { (name) throws(CommandFailure) in
                try store.delete(name)
            }
        }
    }
}
