/// One move of a replica, and the order that it needs next.
///
///     add a learner ─▶ promote it and remove the old voter
///                  └─▶ remove it again, if the move is cancelled
///
/// The next order follows from the recorded membership alone, so a new planner can continue a move
/// of which it knows nothing else.

internal import Base
internal import Placement
internal import Raft
internal import Replication

struct Move: Sendable {
    enum Next: Sendable {
        case order(MoveOrder.Step)
        case wait
        case finished
        case givenUp(String)
    }

    /// How many times longer a copy may take than at the full rate, which it shares with others.
    private static let copySlowness: UInt64 = 8

    private(set) var entry: MapEntry
    /// nil if the region only gains a replica.
    var from: StoreID?
    /// nil if the region only loses one.
    let to: StoreID?
    /// The store among whose outgoing moves this one counts.
    let sender: StoreID?
    var cause: MoveCause
    var reason: String
    /// Why the learner is removed again; nil while the move goes on.
    private(set) var cancellation: String?
    /// Whether the move was cancelled although its target is present.
    private(set) var hasStalled = false
    /// Whether the copy takes much longer than it should. Other moves then do not wait for it.
    private(set) var isOverdue = false
    /// The most that a snapshot of this move has sent.
    var sentBytes: UInt64 = 0
    /// The bytes of this copy and of those for which it has waited, and when they last grew.
    private var copied: (bytes: UInt64, at: Instant)?
    private var hasLearner = false
    private var progressedAt: Instant
    private var attempts = 0

    init(_ plan: Plan, of entry: MapEntry, at now: Instant) {
        self.entry = entry
        (from, to, sender) = (plan.from, plan.to, plan.sender)
        (cause, reason) = (plan.cause, plan.reason)
        progressedAt = now
    }

    var step: ClusterOverview.Move.Step {
        guard let to, cancellation == nil else { return .removing }
        guard let target = entry.record.membership.member(on: to) else { return .adding }
        return entry.record.membership.isVoter(target) ? .removing : .copying
    }

    /// Returns whether the last order is outdated, or went to another store than the leader.
    mutating func follow(_ new: MapEntry, at now: Instant) -> Bool {
        defer { entry = new }
        let hasProgressed = new.record.membership.number != entry.record.membership.number
        if hasProgressed { progressedAt = now }
        return hasProgressed || new.leader != entry.leader
            || new.record.region.route != entry.record.region.route
    }

    /// Whether `sender` leads the region, and has yet to begin the snapshot of this move.
    func waits(behind sender: StoreID) -> Bool { entry.leader == sender && sentBytes == 0 }

    mutating func noteCopied(_ bytes: UInt64, at now: Instant) {
        copied = ((copied?.bytes ?? 0) + bytes, now)
    }

    /// The store that has reported the region last if it is present, else each voter in turn.
    mutating func nextReceiver(_ chart: StoreChart) -> StoreID {
        let voters = entry.record.membership.voters.ids.map(\.store)
        if let leader = entry.leader, voters.contains(leader), chart[leader]?.isPresent == true {
            return leader
        }
        attempts += 1
        return voters[attempts % voters.count]
    }

    mutating func next(_ chart: StoreChart, mayShrink: Bool, at now: Instant) -> Next {
        let members = entry.record.membership
        guard chart.hasMajority(members.voters.ids) else {
            return .givenUp("most of its voters are absent")
        }
        let source = from.flatMap(members.member(on:))
        let isLate = now.since(progressedAt) >= chart.options.pauses(Limits.pausesPerMoveStep)
        if let to {
            guard let target = members.member(on: to) else { return add(on: to, chart, isLate) }
            if !members.isVoter(target) {
                hasLearner = true
                if cancellation == nil { checkLearner(on: to, chart, at: now) }
                guard mayShrink || cancellation == nil && source == nil else { return .wait }
                return .order(
                    cancellation == nil ? .promote(target, removing: source) : .remove(target))
            }
        }
        guard let source else { return .finished }
        let isSurplus = members.voters.ids.count > chart.wantedVoters(of: entry.id)
        guard isSurplus || chart[source.store]?.isGivenUp == true,
            chart.hasMajority(members.voters.ids.filter { $0 != source })
        else { return .givenUp("it needs its replica on store \(source.store)") }
        if isLate { return .givenUp("its leader has not removed the replica") }
        return mayShrink ? .order(.remove(source)) : .wait
    }

    private func add(on store: StoreID, _ chart: StoreChart, _ isLate: Bool) -> Next {
        if hasLearner { return .givenUp(cancellation ?? "the new replica was removed") }
        guard entry.record.membership.learners.isEmpty else {
            return .givenUp("an earlier move of it has to end first")
        }
        guard let target = chart[store], target.isPresent, target.intent == .serve else {
            return .givenUp("store \(store) is absent or takes no replicas")
        }
        return isLate
            ? .givenUp("its leader has not added the replica") : .order(.addLearner(on: store))
    }

    private mutating func checkLearner(on store: StoreID, _ chart: StoreChart, at now: Instant) {
        let options = chart.options
        let rate = chart.settings.moveBytesPerSecond
        let bytes = max(entry.record.bytes, copied?.bytes ?? 0)
        let isAdvancing = copied.map { now < $0.at + options.pauses(Limits.pausesPerCopy) } ?? false
        let copy = Int(min(bytes.scaled(by: Self.copySlowness, over: rate), 1 << 32))
        isOverdue = now.since(progressedAt) >= options.pauses(Limits.pausesPerMoveStep + copy)
        if !chart.mayPromote(on: store) {
            cancellation = "store \(store) takes no replicas any more"
        } else if let target = chart[store],
            target.isDead || target.absence >= options.pauses(Limits.pausesPerMoveStep)
        {
            cancellation = "store \(store) is absent"
        } else if !isAdvancing,
            now.since(progressedAt) >= options.pauses(Limits.pausesPerCopy + copy)
        {
            giveUpCopy()
        }
    }

    mutating func giveUpCopy() {
        guard let to else { return }
        cancellation = "the copy on store \(to) has not caught up"
        hasStalled = true
    }
}

extension Move: CustomStringConvertible {
    var description: String {
        let what =
            switch (from, to) {
            case (let from?, let to?): "move from store \(from) to store \(to)"
            case (nil, let to?): "new replica on store \(to)"
            case (let from?, nil): "removal from store \(from)"
            case (nil, nil): "move"
            }
        return "region \(entry.id): \(what)"
    }
}
