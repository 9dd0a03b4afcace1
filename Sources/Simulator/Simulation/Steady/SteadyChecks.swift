/// Feeds the checkers of progress and bounds with what happens in a steady world.
internal import API
internal import Base
internal import Commands
internal import Node
internal import Peers
internal import Raft
internal import Replication
internal import Storage
internal import Transactions

struct SteadyChecks {
    var requests: RequestProgress
    private var cleanup: CleanupDeadlines
    private var retention: OutcomeRetention
    private let sizes: SizeBounds
    private let logBytesKept: Int
    /// The clock of `CleanupDeadlines`. It stands still while the cleanup has a reason to wait.
    private var cleanupTime = Instant.origin
    /// How many of the world's changes to the versioned space the checkers have seen.
    private var changeCount = 0

    init(shape: SteadyShape, clientCount: Int) {
        requests = RequestProgress(
            clientCount: clientCount, roundTrip: shape.roundTrip, smallRead: shape.visitTime * 16,
            largeRead: shape.visitTime * shape.rangeKeys, hasFullQueues: shape.hasFullQueues)
        cleanup = CleanupDeadlines(
            versionLifetime: shape.versionLifetime, outcomeLifetime: shape.outcomeLifetime)
        retention = OutcomeRetention(kept: shape.cleanup.outcomeKept)
        sizes = SizeBounds(entryBytes: shape.entryBytesMax, seeksPerCommand: shape.looksInline + 8)
        logBytesKept = shape.cluster.logBytesKept
    }

    var hasGarbage: Bool { !cleanup.isDone }

    mutating func allowCleanup(for duration: Duration) { cleanupTime = cleanupTime + duration }

    mutating func overdue(at now: Instant) -> Violation? {
        requests.overdue(at: now) ?? cleanup.overdue(at: cleanupTime)
    }

    /// Sees every committed entry once, after the world has.
    mutating func check(committed batch: WriteBatch, in world: World) -> [Violation] {
        for change in world.versions.changes[changeCount...] {
            cleanup.apply(change, at: cleanupTime)
            for record in change.commitRecords {
                requests.apply(record, at: world.events.now)
                retention.apply(record)
            }
        }
        changeCount = world.versions.changes.count
        var found: [Violation?] = []
        for operation in batch.operations where operation.family == .raw {
            guard let record = OutcomeRecord(stored: batch.arena[operation.key]) else { continue }
            if operation.kind == .put {
                cleanup.store(record, at: cleanupTime)
            } else {
                cleanup.delete(record)
                found.append(retention.check(deletionOf: record, at: Self.versionTime(in: world)))
            }
        }
        return found.compactMap { $0 }
    }

    /// No version is later than this time.
    private static func versionTime(in world: World) -> WallTime {
        let shown = world.nodes.filter(\.isUp).compactMap { node in
            node.core(of: .first)?.time(of: .first, at: node.clock.now(at: world.events.now))
        }
        return shown.reduce(world.time.recordedTime(of: .first), max)
    }

    func check(step work: WorkMeter.Work, commandCount: Int) -> Violation? {
        sizes.check(seeksInOneStep: work.seeks, commandCount: commandCount)
    }

    func check(_ effect: Effect) -> Violation? {
        switch effect {
        case .shard(.append(let append)):
            return sizes.check(entry: append.records.map(\.count).max() ?? 0)
        case .gateway(.respond(_, let response, _)):
            return sizes.check(response: response.body.count)
        default: return nil
        }
    }

    func check(sent envelope: Envelope) -> Violation? {
        guard case .reply(let reply) = envelope.body else { return nil }
        var encoded = Bytes()
        PeerEnvelope(core: 0, body: .reply(reply)).encode(into: &encoded, at: .origin)
        return sizes.check(reply: encoded.count, counted: reply.outcomes.map(\.byteCount))
    }

    /// Checks the disks after the load has ended and all garbage is gone.
    func checkStored(in world: World) throws(StorageError) -> [Violation] {
        let live = world.versions.remaining.values.joined()
        var found: [Violation?] = []
        for node in world.nodes {
            var count = 0
            _ = try node.disk.engine.view().scan(.raw, .all, reverse: false, tier: .disk) {
                key, _ in
                if key.first != UInt8(ascii: "r") { count += 1 }
                return .more
            }
            let indexed = live.count { $0.expiresAt != nil }
            found.append(
                sizes.check(records: count, live: live.count + indexed, regions: world.groups.count)
            )
            for status in node.replicas.compactMap(\.status) {
                let entries = try node.disk.log.entries(
                    of: status.group, in: status.base + 1..<status.last + 1, byteLimit: .max)
                found.append(sizes.check(log: entries.map(\.count), kept: logBytesKept))
            }
        }
        return found.compactMap { $0 }
    }
}
