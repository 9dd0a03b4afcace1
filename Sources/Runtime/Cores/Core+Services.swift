/// The functions of the node that a core uses.
internal import Injection
internal import NIOPosix
internal import Node
internal import Replication
internal import Storage

extension Core {
    struct Services: Sendable {
        var append: @Sendable ([StoreWorkers.LogItem]) -> Void
        var apply: @Sendable ([StoreWorkers.DataItem]) -> Void
        /// Reports that a replica has found its log damaged.
        var damaged: @Sendable (StorageError) -> Void
        /// Applies the batch at once, or returns nil if that is not possible.
        var applyAtOnce: @Sendable (LogApply) -> Event?
        /// Reports that a write was refused because the disk is full.
        var refusedForSpace: @Sendable () -> Void
        var readers: ReaderPool
        var parserThread: NIOThreadPool
        var coreCount: Int
        var clock: CompactionClock
        var failpoints: FailpointRegistry
        var access: AccessLog
        var post: @Sendable (_ core: Int, _ events: [Delivery]) -> Void
        var scrape: @Sendable (_ core: Int, _ token: ScrapeToken) -> Void
        var peers: PeerHub
        var stores: StoreDirectory
        var splits: SplitChecker
        var outbox: PeerOutbox
    }
}
