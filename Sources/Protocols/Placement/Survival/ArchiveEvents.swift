/// Turns the reports about the archive into events, one for each change. The leader of region 1
/// records them, so a new leader may repeat one.
internal import Base
internal import Transactions

package struct ArchiveEvents: Sendable {
    private var isBehind = false
    private var lastGap: Timestamp?

    package init() {}

    package mutating func follow(_ report: ArchiveReport) -> [PlacementNote] {
        var notes: [PlacementNote] = []
        if let gap = report.gap, gap.version != lastGap, gap.age < Limits.archivePatience {
            lastGap = gap.version
            let time = String(decoding: gap.version.wall.rfc3339, as: UTF8.self)
            let text = "the archive has a gap after \(time); see martlet archive list"
            notes.append(PlacementNote("archive_gap", text, isWarning: true))
        }
        switch (report.state, isBehind) {
        case (.behind, false):
            isBehind = true
            let text = "new commits cannot be restored; read the log of martlet archive run"
            notes.append(PlacementNote("archive_behind", text, isWarning: true))
        case (.current, true):
            isBehind = false
            notes.append(PlacementNote("archive_current", "the archive has caught up"))
        default: break
        }
        return notes
    }
}
