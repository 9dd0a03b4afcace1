/// The search for the leader of one region, in a cluster whose stores lack some regions.
///
///     the named leader → each other member → the local shard, which looks the keys up → again
///
/// All requests of a gateway share the search. It moves on only when the store that it points at
/// refuses, so it stays with a leader once it has found one, however many late refusals arrive.
///
/// A local replica knows best, so each of its notices sets the search. But it may have been removed
/// without knowing it, so refusals overrule it, and so does `Limits.localLeaderWait` without a
/// leader.
package import Base
package import Messages
internal import Raft
package import Replication

package struct RegionSearch: Sendable {
    /// The newest descriptor; empty if there is none yet.
    package private(set) var descriptor: RegionDescriptor
    /// All keys that the region was ever known to have.
    package private(set) var extent: KeyRange
    /// The other stores that have a voter.
    package private(set) var members: [StoreID] = []
    package private(set) var membershipNumber: UInt32 = 0
    /// Whether this store has a replica with data.
    package private(set) var hasReplica = false
    /// The store to ask next; nil for the local shard.
    package private(set) var target: StoreID?
    /// The leader that a lookup has named last.
    package private(set) var reportedLeader: StoreID?

    private let own: StoreID
    /// The stores that have refused in this round.
    private var refusers: [StoreID] = []
    /// The leader that the last refusal has named, and the store that has sent it.
    private var hint: (leader: StoreID, source: StoreID)?
    /// The members are asked in the order of their numbers, beginning after this one. So a leader
    /// that has fallen silent is the last.
    private var previous: StoreID
    /// When the local replica has refused for the first time since its last notice.
    private var leaderlessSince: Instant?

    /// - Parameter own: the gateway's store.
    package init(of region: GroupID, on own: StoreID) {
        descriptor = .empty(region)
        extent = descriptor.range
        self.own = own
        previous = own
    }

    // MARK: News

    /// Takes a range of the region, unless a newer one is known.
    package mutating func learn(_ new: RegionDescriptor) {
        guard !new.range.isEmpty else { return }
        if extent.isEmpty || new.range.start < extent.start { extent = new.range }
        // The cluster state has no epoch, and names region 1 at its first one and without keys. But
        // until its split, region 1 has all keys at that epoch.
        if new.route == descriptor.route, new.range.start > descriptor.range.start { return }
        if new.route.epoch >= descriptor.route.epoch { descriptor = new }
    }

    package mutating func follow(_ notice: RegionNotice) {
        learn(notice.descriptor)
        hasReplica = notice.descriptor.isInitialized
        follow(notice.leader)
    }

    /// Takes the leader that the local replica knows.
    package mutating func follow(_ leader: LeaderPlace) {
        leaderlessSince = nil
        switch leader {
        case .store(let store): beginRound(at: store)
        case .here: beginRound(at: nil)
        case .unknown: if hasReplica { beginRound(at: nil) }
        }
    }

    /// Takes the result of a lookup. Its leader may be older than the target, so it counts only if
    /// it is news, or if the search has nothing better.
    package mutating func learn(lookup location: RegionLocation) {
        let isNews = location.leader != nil && location.leader != reportedLeader
        reportedLeader = location.leader
        guard learnMembers(of: location) else { return }
        let isMember = location.membership.member(on: own) != nil
        guard hasReplica ? !isMember && leaderlessSince != nil : target == nil || isNews else {
            return
        }
        beginRound(at: otherLeader(of: location) ?? target ?? nextMember)
    }

    /// Takes a location that came with a refusal. `refused(by:)` follows its leader.
    package mutating func learn(_ location: RegionLocation, from source: StoreID) {
        let isNew = members.isEmpty
        learnMembers(of: location)
        hint = location.leader.map { ($0, source) }
        guard isNew, !hasReplica, target == nil else { return }
        let near = members.contains(source) ? source : nextMember
        beginRound(at: otherLeader(of: location) ?? near)
    }

    /// Takes the store that has named the region as the first guess, if there is no other.
    package mutating func guess(_ store: StoreID) {
        if !hasReplica, target == nil, members.isEmpty { beginRound(at: store) }
    }

    /// - Returns: false if a newer membership is known.
    @discardableResult
    private mutating func learnMembers(of location: RegionLocation) -> Bool {
        learn(location.region)
        let membership = location.membership
        guard membership.number >= membershipNumber else { return false }
        let isNewer = membership.number > membershipNumber
        membershipNumber = membership.number
        let voters = Set((membership.voters.ids + membership.outgoing.ids).map(\.store))
        members = voters.subtracting([own]).sorted()
        if isNewer, !hasReplica, let store = target, !voters.contains(store) {
            beginRound(at: otherLeader(of: location) ?? nextMember)
        }
        return true
    }

    // MARK: Refusals

    /// A store did not take a command for the leader, or its connection broke.
    package mutating func refused(by store: StoreID, at now: Instant) {
        guard store == target ?? own else { return }
        let named = hint.take().flatMap { $0.source == store ? $0.leader : nil }
        // The store leads, and cannot serve at this moment.
        guard named != store else { return }
        let leader = named.flatMap { $0 == own || refusers.contains($0) ? nil : $0 }
        guard store == own else {
            refusers.append(store)
            previous = store
            target = named == own && hasReplica ? nil : leader ?? nextMember
            if target == nil { refusers = [] }
            return
        }
        let since = leaderlessSince ?? now
        leaderlessSince = since
        guard !hasReplica || leader != nil || now >= since + Limits.localLeaderWait else { return }
        target = leader ?? nextMember
    }

    private mutating func beginRound(at store: StoreID?) {
        previous = target ?? previous
        (target, refusers, hint) = (store, [], nil)
    }

    private var nextMember: StoreID? {
        let untried = members.filter { !refusers.contains($0) }
        return untried.first { $0 > previous } ?? untried.first
    }

    private func otherLeader(of location: RegionLocation) -> StoreID? {
        location.leader == own ? nil : location.leader
    }
}
