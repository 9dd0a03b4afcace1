/// What a replica may do without asking other replicas, and what it has told the other units of its
/// node about that.
///
/// - It serves while it has a `Leadership`, and answers reads alone until its lease ends.
/// - The shards of other cores read region 1 directly only while the group has one voter, so they
///   need no lease. Each change of that permission has a number, which they acknowledge. They see
///   the keys that are being written in the `SharedLatches`.
/// - After its start it requests a read index, and has caught up when that is applied. `/readyz`
///   waits for that, so that a rolling restart never stops a second store while the first is
///   behind. This is never reset: a store that falls behind later forwards to the leader.
package import Base
package import Messages
package import Raft
package import Replication

package struct Standing: Sendable {
    private enum CatchUp: Sendable {
        /// No leader is known, or the last read index request failed.
        case behind
        case asked
        case done
    }

    private let own: ReplicaID?
    /// The replica that leads, as this one heard last.
    package private(set) var leader: ReplicaID?
    /// The leader's place as last reported to the gateways.
    package private(set) var place = LeaderPlace.here
    package private(set) var isServing = false
    /// Until then a read may be answered without asking other replicas.
    package private(set) var leaseEnd = Instant.origin
    /// Whether this replica leads others, which may have applied entries that it has not.
    private(set) var hasFollowers = false
    /// The epoch in the last `RegionNotice`.
    private var noticedEpoch: UInt64?
    private var catchUp = CatchUp.behind
    /// The election deadline that waits for its turn (`CampaignQueue`).
    private var heldDeadline: Instant?

    /// On a core without the replica: whether a `serving` message has arrived.
    package private(set) var hasHeardOfLease = false
    /// How many of these messages have forbidden reads.
    private(set) var withdrawalCount: UInt64 = 0
    private let core: Int
    private var readersMayRead: Bool?
    private var lastTold: UInt64 = 0
    /// The last number that each core has acknowledged.
    private var seen: [UInt64]

    package init(own: ReplicaID?, core: Int, of cores: Int) {
        self.own = own
        self.core = core
        seen = Array(repeating: 0, count: cores)
    }

    // MARK: The leader

    /// Returns whether it is another one.
    package mutating func hear(leader new: ReplicaID?) -> Bool {
        defer { leader = new }
        return new != leader
    }

    /// Follows a step of the replica, and returns whether the place of the leader has changed.
    package mutating func update(_ status: Replica.CachedStatus) -> Bool {
        isServing = status.isServing
        hasFollowers = status.hasFollowers
        leaseEnd = status.leaseEnd ?? .origin
        let before = place
        if isServing {
            place = .here
        } else if let leader, leader != own, !isCampaignHeld(at: status.nextDeadline) {
            place = .store(leader.store)
        } else {
            place = .unknown
        }
        return place != before
    }

    /// Whether this replica leads, and needs no vote of another one.
    var isOnlyVoter: Bool { leaseEnd == .distantFuture }

    /// Returns whether the gateways have not been told of this epoch yet.
    package mutating func notice(epoch: UInt64) -> Bool {
        defer { noticedEpoch = epoch }
        return noticedEpoch != epoch
    }

    // MARK: Elections

    /// A hold ends by itself when the replica has another deadline, such as after a heartbeat.
    package func isCampaignHeld(at deadline: Instant?) -> Bool {
        heldDeadline != nil && heldDeadline == deadline
    }

    /// Holds that deadline, or with nil ends the hold. Returns whether there was none before.
    @discardableResult
    package mutating func holdCampaign(at deadline: Instant?) -> Bool {
        defer { heldDeadline = deadline }
        return heldDeadline == nil
    }

    // MARK: Catching up

    package var hasCaughtUp: Bool { catchUp == .done }

    /// Returns whether the replica has to request the read index `ReadID.catchUp` now.
    package mutating func beginCatchUp() -> Bool {
        guard catchUp == .behind, leader != nil else { return false }
        catchUp = .asked
        return true
    }

    package mutating func catchUpFailed() { catchUp = .behind }

    /// Returns true the first time.
    @discardableResult
    package mutating func noteCaughtUp() -> Bool {
        defer { catchUp = .done }
        return catchUp != .done
    }

    // MARK: The shards of other cores

    /// Whether the lease has no end, and this leader knows the time that other cores then go by.
    /// History: (1) the only voter restarts with a clock that is behind, (2) it lets them read
    /// while it loads its locks, (3) they miss the recorded time, and return expired values.
    package var allowsDirectReads: Bool { isServing && leaseEnd == .distantFuture }

    /// Returns the number for a new `serving` message; nil if nothing has changed.
    package mutating func tellReaders(_ mayRead: Bool) -> UInt64? {
        guard mayRead != readersMayRead else { return nil }
        readersMayRead = mayRead
        lastTold += 1
        return lastTold
    }

    package mutating func readerSaw(_ number: UInt64, core: Int) {
        seen[core] = max(seen[core], number)
    }

    /// Whether every core has acknowledged the last message.
    package var haveReadersSeen: Bool {
        seen.indices.allSatisfy { $0 == core || seen[$0] == lastTold }
    }

    /// On a core without the replica: takes a `serving` message.
    package mutating func hearOfLease(_ mayRead: Bool) {
        hasHeardOfLease = true
        if !mayRead { withdrawalCount += 1 }
        leaseEnd = mayRead ? .distantFuture : .origin
    }
}

extension ReadID {
    /// Other reads count from 1.
    static let catchUp = ReadID(0)
}
