/// How long one request may still wait for a leader, and how often it may still be redirected.
///
/// A run waits for at most `Limits.leaderWait`, which hides an election from the client but not an
/// outage. The time counts from the first refusal, and anew after any sign of a leader. A run
/// follows at most `Limits.readDetours` redirections, because stores that disagree on the leader
/// could otherwise pass it around until its deadline.
///
/// A run that searches for a distant region begins anew whenever it learns where its keys are.
package import Base
package import Replication

package struct RetryAllowance: Sendable {
    /// When the current run began.
    private var askedAt: Instant
    /// When the run began to wait for a leader; nil if it has not.
    private var leaderlessSince: Instant?
    private var detours = 0
    private var hints = 0
    /// What was known of the run's region at its last refusal.
    private var bearing: Bearing?
    /// The stores whose replicas have refused a read that needs no leader, in this round.
    package private(set) var refusers: [StoreID] = []

    package init(at now: Instant) { askedAt = now }

    /// The previous run has its outcomes, and the next one has the whole allowance. History with
    /// one count of detours: (1) a leader gets a long batch for a follower, (2) each run takes a
    /// detour, (3) the later runs fail although the followers are healthy.
    package mutating func beginRun(at now: Instant) { self = RetryAllowance(at: now) }

    /// Whether a run that no leader has taken may be sent again.
    /// - Parameter hasWaitedAtReplica: a follower read has already waited for a leader at the
    ///   replica, so its wait is counted from the start of the run.
    package mutating func waitForLeader(at now: Instant, hasWaitedAtReplica: Bool) -> Bool {
        let since = leaderlessSince ?? (hasWaitedAtReplica ? askedAt : now)
        guard now < since + Limits.leaderWait else { return false }
        leaderlessSince = since
        return true
    }

    /// A leader has taken a part of the run, and the rest begins to wait for the next leader.
    package mutating func waitAnew(at now: Instant) { leaderlessSince = now }

    /// Whether a read may be redirected once more.
    package mutating func takeDetour() -> Bool {
        guard detours < Limits.readDetours else { return false }
        detours += 1
        return true
    }

    /// Renews the allowance if the gateway has learned something since the last refusal.
    package mutating func note(_ bearing: Bearing, at now: Instant) {
        if let before = self.bearing, before != bearing { beginRun(at: now) }
        self.bearing = bearing
    }

    /// Whether the run may go to another store without a pause.
    package mutating func takeHint() -> Bool {
        guard hints < Limits.hintsFollowed else { return false }
        hints += 1
        return true
    }

    /// Whether a read that a replica has refused may try another one. Each replica may wait for a
    /// leader, so after `Limits.leaderWait` only a second one is asked.
    package mutating func leaveReplica(on store: StoreID, at now: Instant) -> Bool {
        refusers.append(store)
        return refusers.count == 1 || now < askedAt + Limits.leaderWait
    }

    /// The next attempt may ask every replica again.
    package mutating func endRound() { refusers = [] }
}
