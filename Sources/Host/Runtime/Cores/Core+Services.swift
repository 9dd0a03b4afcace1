/// The functions of the node that a core uses, and the effects of placement, which need no more.
internal import Base
internal import Injection
internal import Logging
internal import NIOCore
internal import NIOPosix
internal import Node
internal import Placement
internal import Replication
internal import RocksStorage
internal import Storage
internal import Synchronization

extension Core {
    struct Services: Sendable {
        var append: @Sendable ([StoreWorkers.LogItem]) -> Void
        var apply: @Sendable ([StoreWorkers.DataItem]) -> Void
        /// Reports that a replica has found its log damaged.
        var damaged: @Sendable (StorageError) -> Void
        /// Applies the batches at once, or returns false if that is not possible.
        var applyAtOnce: @Sendable ([LogApply]) -> Bool
        /// Reports that a write was refused because the disk is full.
        var refusedForSpace: @Sendable (_ awaitedBytes: Int) -> Void
        var readers: ReaderPool
        var parserThread: NIOThreadPool
        var mediumParsers: NIOThreadPool
        /// The threads that verify JWTs.
        var jwts: NIOThreadPool
        var coreCount: Int
        var clock: CompactionClock
        var failpoints: FailpointRegistry
        var access: AccessLog
        var post: @Sendable (_ core: Int, _ events: [Event]) -> Void
        var scrape: @Sendable (_ core: Int, _ token: HostTicket) -> Void
        var peers: PeerHub
        var stores: StoreDirectory
        var splits: SplitChecker
        var makeOutbox: @Sendable (PeerPort) -> PeerOutbox
        var tokens: KeptTokens
        var log: LogControl
        var traces: TraceExporter?
        let openBudget: OpenBudget.Sharing
        let latches = SharedLatches(AtomicFlags.init)
        let sums: NodeBudgets.Addition = {
            let sums = Mutex(NodeBudgets.Kind.allCases.map { _ in 0 })
            return { kind, change in
                sums.withLock {
                    $0[kind.rawValue] += change
                    return $0[kind.rawValue]
                }
            }
        }()

        static func sharing(_ budget: OpenBudget) -> OpenBudget.Sharing {
            let budget = Mutex(budget)
            return { change in budget.withLock { change(&$0) } }
        }

        func take(_ news: RequestNews, on loop: any EventLoop) {
            switch news {
            case .slow(let request): access.slow.add(request, on: loop)
            case .lateReply(let id, let cost): access.slow.amend(id, by: cost)
            case .traced(let trace): traces?.export(trace)
            }
        }

        func run(_ task: GatewayTask, for core: Int) {
            parserThread.submit { [post] state in
                if state == .active {
                    post(core, [.gateway(.computed(task.run()))])
                }
            }
        }
    }
}

extension Core.Services {
    /// Called within a step of the shard of core 0.
    func execute(_ effect: PlacementEffect, into jobs: inout [StoreWorkers.DataItem]) {
        func start(_ job: StoreWorkers.RegionJob) { jobs.append(.region(job)) }
        switch effect {
        case .destroy(let destruction):
            peers.settings.receiver.abandon(destruction.group)
            peers.later { $0.stopSnapshots(of: destruction.group) }
            start(.destroy(destruction))
        case .erase(let range): start(.erase(range))
        case .secure(let regions): start(.secure(regions))
        case .plant(let seed, let bytes): start(.plant(seed, inheritedBytes: bytes))
        case .keep(let state):
            let before = peers.addresses.cluster.state
            peers.addresses.cluster.keep(state)
            peers.later { $0.follow(state, after: before) }
        case .raise(let level): peers.later { $0.raise(to: level) }
        case .suspendExpiry: clock.suspend()
        case .surveySizes(let ranges): stores.quotas.survey(ranges)
        case .reclaim(let ranges): stores.quotas.reclaim(ranges)
        case .answer(let number, let answer): stores.answered(number, answer)
        case .note(let note):
            peers.logger.log(
                level: note.isWarning ? .warning : .notice, "\(note.text)",
                metadata: ["event": "\(note.event)"])
        }
    }
}
