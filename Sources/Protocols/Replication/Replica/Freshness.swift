/// Limits the age of a replica's data, measured by the replica's own clock.
///
/// The input is a fact that stays true: everything acknowledged before a moment of this clock is in
/// the log up to some index. When that index is applied, the data is no older than that moment. The
/// leader confirms this while it has its lease, for timestamps that the replica has sent and the
/// leader returns (`LeaderView`). So a late message is still correct, and clocks of different
/// machines are never compared. The only assumption is the one of the lease: monotonic clocks run
/// at nearly the same rate.
package import Base
package import Raft

package struct Freshness: Sendable {
    private struct Fact: Sendable {
        var index: LogIndex
        var asOf: Instant
    }

    /// Facts whose index is not applied yet, ascending in both fields.
    private var coming: [Fact] = []
    /// The latest confirmed moment; nil if nothing is known since the start.
    private var asOf: Instant?

    /// Further facts are dropped. Without them the data only seems older than it is.
    private static let comingMax = 32

    package init() {}

    package mutating func learn(_ index: LogIndex, asOf moment: Instant, applied: LogIndex) {
        if let asOf, moment <= asOf { return }
        guard index > applied else {
            asOf = moment
            coming.removeAll { $0.asOf <= moment }
            return
        }
        if let last = coming.last {
            guard moment > last.asOf else { return }
            if index <= last.index {
                coming[coming.count - 1].asOf = moment
                return
            }
        }
        if coming.count < Self.comingMax { coming.append(Fact(index: index, asOf: moment)) }
    }

    package mutating func applied(through index: LogIndex) {
        while let first = coming.first, first.index <= index {
            asOf = max(asOf ?? .origin, first.asOf)
            coming.removeFirst()
        }
    }

    /// Whether applying more entries would make the data fresher.
    var awaitsEntries: Bool { !coming.isEmpty }

    /// Nil if nothing is known.
    package func age(at now: Instant) -> Duration? { asOf.map { now.since($0) } }
}
