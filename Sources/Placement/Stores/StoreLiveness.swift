/// When each store has reported last, and what. It is only in the memory of the planner, whose
/// monotonic clock measures all absence.

internal import Base
internal import Replication

struct StoreLiveness: Sendable {
    struct Contact: Sendable {
        var heardAt: Instant
        /// When the store has last reported after it was down.
        var returnedAt: Instant?
        var capacityBytes: UInt64
        var freeBytes: UInt64
        var leaderCount: Int
    }

    let options: PlacementOptions
    /// When the planner began to listen.
    let start: Instant
    /// The stores with a copy that its leader does not count, as of the last survey.
    var behind: Set<StoreID> = []
    private var contacts: [StoreID: Contact] = [:]

    init(options: PlacementOptions, start: Instant) {
        self.options = options
        self.start = start
    }

    subscript(store: StoreID) -> Contact? { contacts[store] }

    /// A store that has not reported to this planner is present until it could have.
    func isPresent(_ store: StoreID, at now: Instant) -> Bool {
        absence(of: store, at: now) < options.pauses(Limits.pausesUntilDown)
    }

    /// - Parameter isFirst: whether the store has never reported before, to any planner.
    mutating func hear(
        _ report: PlacementReport, from store: StoreID, isFirst: Bool, at now: Instant
    ) {
        let hasReturned = !isFirst && !isPresent(store, at: now)
        contacts[store] = Contact(
            heardAt: now, returnedAt: hasReturned ? now : contacts[store]?.returnedAt,
            capacityBytes: report.capacityBytes,
            freeBytes: min(report.freeBytes, report.capacityBytes), leaderCount: report.leaderCount)
    }

    mutating func forget(_ store: StoreID) { contacts[store] = nil }
}
