/// The parameters of a world whose regions are on a subset of the stores.
///
/// The planner's periods are multiples of `reportPause`. So a pause of some ten milliseconds lets a
/// world of a few seconds see stores die, be replaced and return.
internal import Base
internal import Placement
internal import RegionPlanning

package struct PlacementShape: Sendable {
    /// What the operator asks for at random times.
    enum Wish: CaseIterable, Sendable {
        case move, empty, remove, configure
        /// A store is down for longer than the cluster waits for it, and returns.
        case outage
        /// A store loses its disk.
        case loss
    }

    var replicas = 3
    /// Whether the cluster was founded with `replicas`. Otherwise the operator sets them later.
    var isFounded = true
    /// The number of zones; 0: the stores have no labels.
    var zones = 0
    var reportPause = Duration.milliseconds(50)
    /// For the planner, a second is one `reportPause`.
    var replaceAfterSeconds: UInt64 = 600
    var balances = false
    /// nil: no split counts as automatic, and the operator merges nothing.
    var mergeAfterSeconds: UInt64?
    /// How long outcomes and verdicts are kept; nil: as in production.
    var outcomeKept: Duration?
    /// Whether moves are the only disturbance, so that no request may fail.
    var isCalm = false
    /// A wish is in the list several times to make it more likely.
    var wishes: [Wish] = []
    /// The mean pause between two wishes.
    var everyMilliseconds: UInt64 = 200
    /// One step of a move or destruction in this many is followed by a targeted fault; 0: none.
    var targetedEvery: UInt64 = 0

    /// The planner cancels a move after 600 pauses without progress.
    var settlingTime: Duration { reportPause * 700 }

    var change: PlacementSettings.Change {
        var change = PlacementSettings.Change()
        change.replicas = replicas
        change.replaceAfterSeconds = replaceAfterSeconds
        change.balances = balances
        change.mergeAfterSeconds = mergeAfterSeconds
        return change
    }

    func options(ofNode node: Int, isFounder: Bool) -> PlacementOptions {
        var options = PlacementOptions()
        options.reportPause = reportPause
        // The sizes of a world are scaled up, and its real content always fits.
        options.chosenRegionBytes = 1 << 40
        if zones > 0 { options.labels = ["zone": "z\(node % zones)"] }
        guard isFounded, isFounder else { return options }
        options.founding = PlacementSettings(replicas: replicas)
        options.founding?.replaceAfterSeconds = replaceAfterSeconds
        options.founding?.balances = balances
        if let mergeAfterSeconds { options.founding?.mergeAfterSeconds = mergeAfterSeconds }
        return options
    }

    var summary: String {
        """
        \(replicas) replicas, \(isFounded ? "founded" : "upgraded"), \(zones) zones, \
        reports \(reportPause.wholeMilliseconds) ms, replaced after \(replaceAfterSeconds), \
        \(balances ? "balanced, " : "")\(isCalm ? "calm, " : "")\
        \(mergeAfterSeconds.map { "merges after \($0), " } ?? "")\
        wishes [\(wishes.map { "\($0)" }.joined(separator: " "))]/\(everyMilliseconds)ms, \
        faults at steps 1/\(targetedEvery),\u{20}
        """
    }
}

extension Shape {
    /// Turns a drawn cluster into one with placement.
    mutating func drawPlacement(on count: Int, isCalm: Bool?, from generator: inout SeededGenerator)
    {
        func pick(_ range: ClosedRange<UInt64>) -> UInt64 {
            UInt64.random(in: range, using: &generator)
        }
        var drawn = PlacementShape()
        drawn.isCalm = isCalm ?? (pick(1...5) == 1)
        drawn.replicas = min(count - 1, [3, 3, 3, 3, 3, 1, 2, 4, 5][Int(pick(0...8))])
        drawn.isFounded = pick(0...2) > 0
        drawn.zones = [0, 2, 3, 3][Int(pick(0...3))]
        drawn.balances = pick(0...2) > 0
        drawn.replaceAfterSeconds = pick(8...30)
        drawn.everyMilliseconds = pick(30...400)
        drawn.targetedEvery = pick(0...1) * pick(10...80)
        drawn.wishes =
            [.move, .move, .move]
            + PlacementShape.Wish.allCases.filter { _ in
                pick(0...1) == 1
            }
        spares = Int(pick(0...UInt64(min(3, count - 1))))
        nodes = count - spares
        // A move has a dozen round trips and syncs, and a run needs time for many moves.
        syncMicroseconds = min(syncMicroseconds, 5_000)
        applyMicroseconds = min(applyMicroseconds, 3_000)
        electionMilliseconds = Int64(max(pick(100...300), 12 * hopNanoseconds / 1_000_000))
        drawn.reportPause = .milliseconds(Int64(pick(25...80) + 3 * hopNanoseconds / 1_000_000))
        downMilliseconds = min(downMilliseconds, 1_500)
        lossOfThousand /= 4
        linkBytesPerSecond = 0
        faults.removeAll { $0.fault == .membership || $0.fault == .wipe }
        splits.outdatedNode = nil
        if drawn.isCalm {
            drawn.wishes.removeAll { $0 != .move && $0 != .empty && $0 != .configure }
            drawn.targetedEvery = 0
            removeDisturbances()
        }
        placement = drawn
    }

    mutating func drawMerges(from generator: inout SeededGenerator) {
        placement?.mergeAfterSeconds = 1 + generator.next() % 4
        splits.everyMilliseconds = max(splits.everyMilliseconds, 50)
    }

    private mutating func removeDisturbances() {
        let usual = Shape()
        faults.removeAll { $0.fault != .compaction }
        failpoints = []
        (slowSyncEvery, slowEvery, lossOfThousand, targetedFaultsOfTen) = (0, 0, 0, 0)
        (shortTimeoutEvery, leavesEvery, timeoutMilliseconds) = (0, 0, 0)
        (unsyncedBytesLimit, uncommittedBytes) = (usual.unsyncedBytesLimit, usual.uncommittedBytes)
        readsWaitingLimit = usual.readsWaitingLimit
        commits.stops = []
        commits.lockTimeToLive = usual.commits.lockTimeToLive
        (splits.targetedFaultsOfTen, splits.hasRegionFaults) = (0, false)
    }
}
