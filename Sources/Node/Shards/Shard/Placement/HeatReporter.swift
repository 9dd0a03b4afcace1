/// Keeps the rates that the last sweep has found, and puts them into every fifth report.

internal import Base
internal import Placement
internal import Replication

struct HeatReporter: Sendable {
    private var regions: [HeatReport.Region] = []
    private var dueAt = Instant.origin

    mutating func note(_ regions: [HeatReport.Region]) { self.regions = regions }

    mutating func takeDue(of store: StoreID, pause: Duration, at now: Instant) -> HeatReport? {
        guard dueAt <= now else { return nil }
        dueAt = now + pause * Limits.pausesPerHeatRound
        return HeatReport(of: regions, ledBy: store)
    }
}
