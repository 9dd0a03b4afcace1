/// Chooses the objects that restore one moment.
///
/// It never settles for an earlier moment. History otherwise: (1) a segment is lost, (2) a restore
/// stops there, and reports success.
internal import Base
internal import CommandSupport
internal import Replication
internal import Settings
internal import Terminal
internal import Transactions

struct ArchivePlan: Sendable {
    let timeline: ArchiveTimeline
    let version: Timestamp
    let kv: ArchivedBackup
    let raw: ArchivedBackup
    let chain: [(segment: ArchivedSegment, through: Timestamp)]

    /// - Parameter spaces: the key spaces whose objects have to exist.
    init(
        _ timeline: ArchiveTimeline, of catalog: ArchiveCatalog, at version: Timestamp,
        spaces: [KeySpace] = KeySpace.allCases
    ) throws(CommandFailure) {
        guard let kv = timeline.backup(of: .versioned, at: version),
            let raw = timeline.backup(of: .raw, at: version)
        else { throw .nothingArchived }
        (self.timeline, self.version, self.kv, self.raw) = (timeline, version, kv, raw)
        for backup in [kv, raw] where spaces.contains(backup.space) {
            if let damage = backup.damage {
                throw catalog.explain(damage, of: backup, in: timeline)
            }
        }
        do throws(CommandFailure) {
            chain =
                spaces.contains(.versioned)
                ? try timeline.chain(after: kv.version, through: version) : []
        } catch {
            throw catalog.explain(error, of: timeline.cluster, after: version.predecessor)
        }
    }

    /// Finds the version of a moment, and the timeline that should be able to restore it.
    /// - Parameter moment: nil for the newest one.
    static func locate(
        _ moment: Moment?, in catalog: ArchiveCatalog, now: WallTime
    ) throws(CommandFailure) -> (timeline: ArchiveTimeline, version: Timestamp) {
        // History: (1) a new, still empty cluster writes to the archive, (2) its state is restored.
        guard catalog.clusters.count <= 1 else {
            throw CommandFailure(
                .usage, "archive_ambiguous",
                "the archive has several clusters: \(catalog.clusters.joined(separator: ", "))",
                advice: "--cluster ID   # martlet archive list shows their times")
        }
        let ends = catalog.timelines.compactMap(\.span?.upperBound)
        guard let cluster = catalog.clusters.first, let newest = ends.max() else {
            throw .nothingArchived
        }
        let ranges = catalog.ranges(of: cluster)
        // The last time of a range is restorable, although the range ends within its millisecond.
        func last(of time: WallTime) -> Timestamp {
            ranges.last { $0.upperBound.wall == time }?.upperBound ?? .last(of: time)
        }
        let version =
            switch moment {
            case nil: newest
            case .version(let number): Timestamp(rawValue: number)
            case .time(let time): last(of: time)
            case .age(let seconds): last(of: now.subtracting(seconds: UInt64(clamping: seconds)))
            }
        let covering = catalog.timelines.filter { $0.span?.contains(version) == true }
        let intact = covering.last { $0.ranges.contains { $0.contains(version) } }
        guard let timeline = intact ?? covering.last else {
            let nearest = [
                ranges.last { $0.upperBound < version }?.upperBound,
                ranges.first { $0.lowerBound > version }?.lowerBound,
            ].compactMap(\.self)
            guard let first = nearest.first else { throw .nothingArchived }
            throw CommandFailure(
                .dataWrong, "moment_not_archived",
                "the archive does not have \(version.wall.text); nearest to it: "
                    + nearest.map(\.dated).joined(separator: " and "),
                advice: "--at \(first.rawValue)")
        }
        return (timeline, version)
    }
}

extension CommandFailure {
    static let nothingArchived = CommandFailure(
        .dataWrong, "moment_not_archived", "the archive has no moment that can be restored",
        advice: "check its place and --cluster; a new archive needs its first backups")
}
