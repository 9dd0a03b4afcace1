/// When each store has reported last, and what. The planner's monotonic clock measures absence.
///
/// An absence is also recorded in the cluster state, in a few steps. History otherwise: (1) a store
/// dies, (2) region 1 changes its leader every few minutes, (3) each planner counts from zero, and
/// none replaces the store.

internal import Base
internal import Placement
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
    /// How long stores had been silent at `start`.
    private(set) var inherited: [StoreID: Duration] = [:]

    init(options: PlacementOptions, start: Instant) {
        self.options = options
        self.start = start
    }

    subscript(store: StoreID) -> Contact? { contacts[store] }

    /// A store that has not reported to this planner is present until it could have, unless an
    /// earlier planner has missed it.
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

    mutating func forget(_ store: StoreID) { (contacts[store], inherited[store]) = (nil, nil) }

    // MARK: Across planners

    /// The time since a record counts up to one step, after which a running planner would have
    /// written the next. So a clock that jumps, or a cluster that was off, adds no more than that.
    mutating func inherit(from state: ClusterState, at time: WallTime) {
        let step = step(in: state)
        inherited = state.stores.compactMapValues(\.absence).mapValues { absence in
            let since = time.milliseconds - min(time, absence.time).milliseconds
            return .milliseconds(absence.milliseconds) + min(.milliseconds(since), step)
        }
    }

    /// All absences if one of them is due, so that they share their writes; otherwise none.
    func absencesToRecord(in state: ClusterState, at now: Now) -> [StoreID: StoreRecord.Absence] {
        let (step, patience) = (step(in: state), options.patience(of: state.settings))
        let least = options.pauses(Limits.pausesUntilRecorded)
        var (absences, isDue) = ([StoreID: StoreRecord.Absence](), false)
        for (store, record) in state.stores where record.hasReported && !record.isLost {
            let length = absence(of: store, at: now.instant)
            guard length >= least else { continue }
            absences[store] = .init(milliseconds: length.wholeNanoseconds / 1_000_000, at: now.wall)
            let recorded = record.absence.map { Duration.milliseconds($0.milliseconds) }
            if recorded.map({ $0 < patience && $0 + step <= length }) ?? true { isDue = true }
        }
        return isDue ? absences : [:]
    }

    private func step(in state: ClusterState) -> Duration {
        max(
            options.patience(of: state.settings) / Limits.recordsPerAbsence,
            options.pauses(Limits.pausesUntilDown))
    }
}
