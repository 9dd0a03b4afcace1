/// The rules that the simulated host keeps apart from its disks, each as a function that is named
/// after the correct rule.
///
/// A known bug (`HostBug`) breaks one rule. Only this type and `DiskRules` can see which one is
/// switched on, so the host's algorithms contain only the correct steps.
internal import API
internal import Base
internal import Node
internal import Peers
internal import Placement
internal import Raft
internal import RegionPlanning
internal import Replication

struct HostRules: Sendable {
    private let bug: HostBug?

    init(bug: HostBug?) { self.bug = bug }

    func ofDisk(_ replica: ReplicaID) -> DiskRules { DiskRules(of: replica, bug: bug) }

    // MARK: Cores

    /// A core hears nothing of an append before it is on disk (docs/dev/bugs-of-other-systems.md
    /// row 2).
    func awaitSync(of append: LogAppend, report: (ShardEvent) -> Void) {
        if bug == .reportedBeforeWrite { report(.logged(append.group, append.write.token)) }
    }

    /// The cores hear of their appends after the sync.
    func reportAfterSync(_ reports: [(core: Int, event: ShardEvent)]) -> [(
        core: Int, event: ShardEvent
    )] {
        bug == .reportedBeforeWrite ? [] : reports
    }

    /// A response leaves once, and as the gateway has made it.
    func sendOnce(_ response: Response, isRestarted: Bool, send: (Response) -> Void) {
        var response = response
        if bug == .tagChangesAtRestart, isRestarted, let tag = response.entityTag {
            response.entityTag = Fingerprint(high: tag.low, low: tag.high)
        }
        send(response)
        if bug == .respondedTwice { send(response) }
    }

    /// Half of the reader threads are kept for short reads.
    func readerThreadCount(longReadsMax: Int) -> Int {
        longReadsMax * (bug == .longReadsTakeAllThreads ? 1 : 2)
    }

    // MARK: The network

    var comparesLineages: Bool { bug != .copiesAreAccepted }
    var copiesWaitForAllStores: Bool { bug != .copiesSkipAbsentStores }

    /// The lane of production, in which an empty append stays behind the entries that it probes
    /// for.
    func orderedLane(of message: PeerMessage, byteCount: Int) -> PeerLane {
        if bug == .probesOvertake, message.entries.isEmpty { return .urgent }
        return PeerEnvelope(core: 0, body: .raft(message)).lane(byteCount: byteCount)
    }

    /// A node receives the messages of every region, even before it has applied the split that
    /// creates the region (docs/dev/bugs-of-other-systems.md row 53).
    func receives(_ group: GroupID, on node: SimNode) -> Bool {
        bug != .unknownRegionIsIgnored || node[group].status != nil
    }

    // MARK: Placement

    /// The steps of `ReplicaDestruction` in their order, or one deletion for each span of a range.
    func actions(of job: ClearStep.Job) -> [ClearStep.Action] {
        switch job {
        case .erase(let range):
            let spans = RegionDescriptor.spansOfKeys(in: range)
            return spans.dropLast(bug == .erasureEndsEarly ? 1 : 0).map { .delete($0) }
        case .plant(_, let data): return [.plant(data), .flush]
        case .destroy(let old):
            return (bug == .destructionSkipsFlush ? [] : [.flush]) + [.tombstone(old)]
                + old.spans.map { .delete($0) } + [.deleteMetadata(old), .flush]
        }
    }

    /// Compactions drop nothing while a region with an earlier time may arrive.
    var suspendsExpiry: Bool { bug != .expiryIsNotSuspended }

    // MARK: Stores

    /// A cluster with tokens takes only streams with its peer secret.
    var demandsPeerSecret: Bool { bug != .clientsPassAsStores }

    /// A node announces the level of its own program.
    func announcedLevel(of node: SimNode) -> ProgramLevel {
        bug == .levelIsAssumed ? .current : node.level
    }

    /// A recovery raises the safe point to the present.
    var recoveryEndsHistory: Bool { bug != .recoveryKeepsHistory }

    /// Each survivor computes the plan of a recovery from the descriptions of all.
    func descriptions(_ all: [Survivor], for own: Survivor) -> [Survivor] {
        bug == .survivorsPlanAlone ? [own] : all
    }

    /// A store that has lost its disk returns with an unused id (docs/dev/bugs-of-other-systems.md
    /// row 34).
    func storeAfterWipe(of old: StoreID, unused: StoreID) -> StoreID {
        bug == .wipedKeepsItsName ? old : unused
    }
}
