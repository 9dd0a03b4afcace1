/// The threads of a node besides its event loops. Each kind of blocking operation has its own pool,
/// so that none delays another.
internal import Base
internal import NIOPosix
internal import Replication
internal import RocksStorage
private import Telemetry

struct NodeThreads: Sendable {
    /// Long scans and cold reads.
    let readers: NIOThreadPool
    /// The steps of queries and the counts of limited tokens, which yield the processor to
    /// requests.
    let queries: NIOThreadPool
    /// Reads log entries for slow followers. It has one thread, because appends keep their order.
    /// History: with two threads (1) the later append arrived first and was refused, (2) all
    /// appends after it were sent again.
    let catchUp = startPool(.catchUp)
    let log = startPool(.log)
    let data = startPool(.data)
    /// Installs snapshots, destroys replicas and erases their keys, while other regions write.
    let regions = startPool(.regions)
    /// Flushes and compactions that a long log or a full disk requires.
    let upkeep = startPool(.upkeep)
    /// Compactions that return the space of deleted and expired values.
    let garbage = startPool(.garbage)
    let snapshots: SnapshotThreads
    /// Measures key ranges for operators.
    let sizes = startPool(.sizes)
    /// Examines the files that the next start needs.
    let files = startPool(.files)
    /// Parses large transactions. It has one thread, because parsing needs two copies of a body.
    let parser = startPool(.parser)
    /// Parse bodies of medium size, whose rate has to grow with the cores. They also encode and
    /// decode the largest replies between stores.
    let mediumParsers: NIOThreadPool
    /// Verify the signatures of JWTs.
    let jwts: NIOThreadPool

    init(cores: Int) {
        snapshots = SnapshotThreads(cores: cores)
        readers = startPool(.readers, threads: ReaderPool.threadCount(cores: cores))
        queries = startPool(.queries, threads: readers.numberOfThreads / 2)
        mediumParsers = startPool(.parser, threads: cores)
        jwts = startPool(.jwts, threads: (cores - 1) / JWTHost.coresPerThread + 1)
        for pool in [log, data] {
            pool.submit { _ in EngineStatistics.countNothingOnThisThread() }
        }
    }

    /// Shuts down the pools in the order in which they pass work on. Work that a stopped pool drops
    /// is repeated at the next start.
    func shutDown() async throws {
        for pool in [sizes, files, queries, jwts] + snapshots.all {
            try await pool.shutdownGracefully()
        }
        for pool in [parser, mediumParsers, upkeep, garbage, catchUp, regions, log, data, readers] {
            try await pool.shutdownGracefully()
        }
    }
}

private func startPool(_ name: ThreadPoolName, threads: Int = 1) -> NIOThreadPool {
    let pool = NIOThreadPool(numberOfThreads: threads)
    // NIO's `start` calls `_start` too, but with the same prefix for all pools.
    pool._start(threadNamePrefix: name.prefix)
    return pool
}

/// Read outgoing and write incoming snapshots. Each region has one, so its work keeps its order.
struct SnapshotThreads: Sendable {
    /// Together they compress faster than the default rate of moves delivers.
    private static let countMax = 4

    let all: [NIOThreadPool]

    init(cores: Int) {
        all = (0..<min(cores, Self.countMax)).map { _ in startPool(.snapshots) }
    }

    subscript(group: GroupID) -> NIOThreadPool { all[Int(group.number % UInt64(all.count))] }

    /// Any thread can report that a chunk is malformed.
    subscript(chunk record: Bytes) -> NIOThreadPool {
        do throws(DecodeError) {
            return self[try SnapshotChunk.group(of: record)]
        } catch {
            return all[0]
        }
    }
}
