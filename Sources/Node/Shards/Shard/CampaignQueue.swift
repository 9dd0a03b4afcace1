/// Limits how many regions of a core hold an election at the same time.
///
/// History: (1) the nodes of a cluster with 10,000 regions restart, and all regions campaign within
/// a second, (2) the replies take longer than a campaign waits for them, (3) every region campaigns
/// again, and none gets a leader. A region that has its leader makes room for the next one, so the
/// elections run as fast as the cluster completes them.
internal import Base
internal import DequeModule
internal import Messages
internal import Raft
internal import Replication

struct CampaignQueue: Sendable {
    /// The regions that may campaign, in the order of the ends of their turns.
    fileprivate var running: [(slot: RegionSlot, until: Instant)] = []
    /// The regions whose election deadline is held, oldest first. Each is here at most once.
    fileprivate var waiting: Deque<RegionSlot> = []

    var nextDeadline: Instant { waiting.isEmpty ? .distantFuture : running[0].until }
}

extension Shard {
    /// Lets a region whose election deadline has passed campaign, or holds the deadline.
    mutating func queueCampaign(of slot: RegionSlot, at now: Instant) {
        guard !table.regions[slot].status.isLeader,
            table.regions[slot].replica?.raft.electionDeadline ?? .distantFuture <= now,
            !campaigns.running.contains(where: { $0.slot == slot })
        else { return }
        if campaigns.waiting.isEmpty, hasRoomForCampaign(at: now) {
            return campaigns.running.append((slot, now + Limits.campaignTurn))
        }
        let deadline = table.regions[slot].status.nextDeadline
        if table.regions[slot].standing.holdCampaign(at: deadline) {
            campaigns.waiting.append(slot)
        }
    }

    mutating func startWaitingCampaigns(at now: Now) {
        while !campaigns.waiting.isEmpty, hasRoomForCampaign(at: now.instant) {
            let slot = campaigns.waiting.removeFirst()
            let isHeld = table.regions[slot].isCampaignHeld
            table.regions[slot].standing.holdCampaign(at: nil)
            guard isHeld else { continue }
            campaigns.running.append((slot, now.instant + Limits.campaignTurn))
            withRegion(slot, at: now) { $0.handleDeadline(at: $1, on: &$2) }
        }
    }

    private mutating func hasRoomForCampaign(at now: Instant) -> Bool {
        let limit = state.settings.campaignsAtOnce
        guard campaigns.running.count >= limit else { return true }
        campaigns.running = campaigns.running.filter {
            now < $0.until && table.regions[$0.slot].standing.place == .unknown
        }
        return campaigns.running.count < limit
    }
}
