/// The clients of a world with indexes. Each has a role, and runs one job after the other.
internal import API
internal import Base

struct IndexClients {
    /// Clients of open transactions have lower slots.
    static let firstSlot: UInt32 = 60_000

    enum Role: Sendable {
        case writer, lessee, reader
        /// Compares ranges, and writes by conditions.
        case matcher
        /// Declares an index, removes it after a while, and declares another.
        case keeper(isUnique: Bool)
    }

    struct Client {
        /// nil if the client runs only the job that it was given.
        var role: Role?
        var job: (any IndexJob)?
        /// The node that gets the client's requests; nil if each goes to a random node.
        var node: Int?
        var connection: (exchange: ExchangeID, node: Int)?
        /// The place of a keeper's index in the history.
        var kept: Int?
        /// Whether a scenario shows its result.
        var isRecorded = true
    }

    var workload: RowWorkload
    var clients: [Client]
    var history = IndexHistory()
    var requestCount: Int32 = 0

    init(shape: IndexShape, generator: SeededGenerator) {
        workload = RowWorkload(shape: shape, generator: generator)
        clients = shape.roles.map { Client(role: $0) }
    }

    var areIdle: Bool { clients.allSatisfy { $0.job == nil } }

    mutating func drawJob(for client: Int, at now: Instant) {
        let job: (any IndexJob)? =
            switch clients[client].role {
            case nil: nil
            case .writer: workload.drawWrite(after: history, at: now)
            case .lessee: workload.drawLease(after: history, at: now)
            case .reader: workload.drawQuery(after: history)
            case .matcher: workload.drawMatching(after: history)
            case .keeper(let isUnique): drawCatalogJob(for: client, isUnique: isUnique)
            }
        clients[client].job = job
    }

    /// The time between two jobs.
    mutating func drawPause(of client: Int) -> Duration {
        let shape = workload.shape
        guard case .keeper = clients[client].role else {
            return workload.generator.pick(upTo: shape.pause)
        }
        let isShort = clients[client].kept == nil || workload.generator.chance(1, in: 4)
        return workload.generator.pick(upTo: isShort ? shape.lifetime / 10 : shape.lifetime)
    }

    private mutating func drawCatalogJob(for client: Int, isUnique: Bool) -> CatalogJob {
        if let place = clients[client].kept.take() {
            return CatalogJob(.remove, ofIndex: place, in: &history)
        }
        var choices = isUnique ? SimIndex.unique + [SimIndex.unique[0]] : SimIndex.plain
        if workload.shape.hasScopes, workload.generator.chance(4, in: 5) {
            choices = isUnique ? SimIndex.uniqueWithScopes : SimIndex.plainWithScopes
        }
        var index = workload.generator.pick(choices)
        index.name += "\(history.indexes.count)"
        clients[client].kept = history.indexes.count
        var job = CatalogJob(declaring: index, in: &history)
        // The removal may then meet the build.
        if workload.generator.chance(1, in: 5) { job.requestsLeft = 1 }
        return job
    }
}
