/// Follows how a new store receives its data, for the progress line of `martlet serve --join`.
internal import API
internal import Base
internal import NIOCore
internal import Node
internal import Placement
internal import Replication
internal import Synchronization

package struct JoinProgress: Sendable {
    package var regionCount: Int
    /// The bytes that other stores have sent since the start.
    package var receivedBytes: UInt64
    /// nil while every store has every region.
    package var percentOfShare: Int?
    package var isComplete = false
}

struct JoinWatch: Sendable {
    let reader: ClusterReader
    let output: AsyncStream<JoinProgress>.Continuation

    private static let pause = Duration.milliseconds(500)
    /// The planner may pause for a second between two moves, so this many looks must see none.
    private static let quietLooks = 6

    /// Runs on the hub's loop, and goes on until the store has its data or the node stops.
    func look(quietCount: Int = 0) {
        guard reader.peers.isStarted, let core = reader.peers.switchboard.all.first else {
            return output.finish()
        }
        let regions = core.inspect { $0.regions() }
        reader.stores(about: reader.own) { result in
            var progress = JoinProgress(
                regionCount: regions.count { !$0.isSystem },
                receivedBytes: reader.peers.totals.bytesReceived.load(ordering: .relaxed))
            var quietCount = quietCount
            if case .success(.stores(let report)) = result,
                let own = report.stores.first(where: { $0.store == reader.own })
            {
                if let overview = report.overview, let placed = own.placement {
                    let share = placed.bytes * 100 / max(placed.targetBytes, 1)
                    progress.percentOfShare = Int(min(share, 100))
                    quietCount = overview.moves.isEmpty ? quietCount + 1 : 0
                    progress.isComplete = quietCount >= Self.quietLooks
                } else if !report.isActive {
                    let held = Coverage(of: regions.map(\.range), around: [.all])
                    progress.isComplete =
                        own.role != .learner && held == Coverage(of: [.all], around: [.all])
                }
            }
            if case .terminated = output.yield(progress) { return }
            guard !progress.isComplete else { return output.finish() }
            _ = reader.peers.loop.schedule(at: Clocks.monotonic() + Self.pause) { [quietCount] in
                look(quietCount: quietCount)
            }
        }
    }
}
