/// What a leader concludes from the progress of its followers: who is alive, who may vote, and who
/// should lead next.
internal import Base
internal import Raft
internal import Replication
internal import Storage

extension RaftGroup {
    /// Chooses the voter that should lead next. Prefers, in this order, voters that responded
    /// recently, that have every committed entry (writes wait until the target has), that have a
    /// high priority, and that have a long log.
    func successor(at now: Instant) -> Progress? {
        let voters = followers.filter { membership.isVoter($0.id) && $0.state == .replicating }
        let heard = voters.filter { isHeard($0, at: now) }
        let candidates = heard.isEmpty ? voters : heard
        let ready = candidates.filter { $0.match >= commit }
        return (ready.isEmpty ? candidates : ready).max {
            ($0.priority, $0.match, $1.id) < ($1.priority, $1.match, $0.id)
        }
    }

    /// Prefers targets with every committed entry, because writes wait until the target has them,
    /// and then those with a high priority.
    /// - Parameter counts: how many regions each store leads.
    func leastLoaded(of targets: [Progress], _ counts: [StoreID: Int]) -> ReplicaID? {
        func rank(_ target: Progress) -> (Int, Int, Int) {
            (target.match >= commit ? 0 : 1, -target.priority, counts[target.id.store] ?? 0)
        }
        return targets.min { rank($0) < rank($1) }?.id
    }

    func responsiveVoters(at now: Instant) -> [Progress] {
        followers.filter {
            membership.isVoter($0.id) && $0.state == .replicating
                && (isAsleep || isHeard($0, at: now))
        }
    }

    /// The voters that may take the leadership for balance: willing, and nearly up to date.
    func healthyVoters(at now: Instant) -> [Progress] {
        responsiveVoters(at: now).filter {
            $0.priority >= 0 && $0.match + Limits.entriesLackingOfVoter >= commit
        }
    }

    /// Unlike `responsiveVoters`, it includes those that have missed a few heartbeats.
    func answeringVoters(at now: Instant) -> [ReplicaID] {
        let active = activeFollowers(at: now)
        return membership.voters.ids.filter { active.contains($0.store) }
    }

    /// The followers to which reads are sent. A new replica answers long before it has its data.
    func readableFollowers(at now: Instant) -> [StoreID] {
        let active = activeFollowers(at: now)
        let withData = followers.filter {
            $0.state != .awaitingSnapshot && ($0.match > 0 || membership.isVoter($0.id))
                && active.contains($0.id.store)
        }
        return withData.isEmpty ? active : withData.map(\.id.store)
    }

    /// In a sleeping group all followers count, because all were active when it fell asleep.
    private func activeFollowers(at now: Instant) -> [StoreID] {
        followers.filter { isAsleep || now < $0.heardAt + settings.electionTimeout }.map(\.id.store)
    }

    var readyLearners: [ReplicaID] {
        followers.filter {
            membership.learners.contains($0.id) && $0.state == .replicating
                && $0.match + Limits.entriesLackingOfVoter >= trail.lastIndex
        }.map(\.id)
    }

    /// The voters and learners that have answered just now, and are nearly up to date.
    func readyFollowers(at now: Instant) -> [Progress] {
        followers.filter {
            $0.state == .replicating && isHeard($0, at: now)
                && $0.match + Limits.entriesLackingOfVoter >= commit
        }
    }

    /// Whether the other voters have a responsive majority.
    func hasMajority(without member: ReplicaID, at now: Instant) -> Bool {
        let responsive = 1 + responsiveVoters(at: now).count { $0.id != member }
        return 2 * responsive > membership.voters.ids.count { $0 != member }
    }

    /// Whether the healthy followers are a majority without the leader.
    func hasMajority(at now: Instant, where isHealthy: (Progress) -> Bool) -> Bool {
        let well = followers.filter { isHealthy($0) && isHeard($0, at: now) }
        return membership.tally { voter in well.contains { $0.id == voter } } == .won
    }

    /// Set while the stores with free space are not a majority, so that a write would block the
    /// deletes after it. History: (1) two of three disks filled up first, (2) the leader, which had
    /// room, went on taking writes until neither follower took another entry, (3) all of them were
    /// answered with 504, and so were the deletes that would have made room.
    var shortageOfFollowers: SpaceShortage? {
        let full = followers.filter(\.hasNoRoom).map(\.id)
        guard membership.tally({ !full.contains($0) }) != .won else { return nil }
        let voters = membership.voters
        return SpaceShortage(
            .stores, free: UInt64(voters.ids.count { !full.contains($0) }),
            needed: UInt64(voters.majority), refusesDeletes: false)
    }

    private func isHeard(_ follower: Progress, at now: Instant) -> Bool {
        now < follower.heardAt + settings.heartbeatInterval * 2
    }
}
