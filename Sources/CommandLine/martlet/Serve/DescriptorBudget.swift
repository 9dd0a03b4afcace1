/// How many files and connections fit under the process's limit of file descriptors (getrlimit(2)).
///
/// A low limit reduces both, and then the event loops. The node refuses to start below the minimum
/// of the storage engine, because a later flush would fail and stop it.
internal import Base
internal import Glibc
internal import RocksStorage

struct DescriptorBudget {
    /// The soft limit when the process began.
    let before: Int
    /// The soft limit now, raised as far as the hard one allows.
    let limit: Int
    let loopsWanted: Int

    /// Standard streams, listeners, logs, locks, and the first `loopsReserved` event loops.
    private static let reserved = 64
    private static let loopsReserved = 2
    /// The epoll instance, eventfd and timerfd of an event loop, and both ends of its core's pipe.
    private static let perLoop = 5
    private static let connectionsMin = 16
    /// The lowest limit with which a node starts.
    static let least = reserved + RocksOptions.storeOpenFiles(under: 0) + connectionsMin

    /// The number of event loops. Table files take half of each increase of the limit. Loops beyond
    /// `loopsReserved` leave a fifth of the other half to connections.
    var loops: Int {
        min(loopsWanted, Self.loopsReserved + max(0, limit - Self.least) / 5 * 2 / Self.perLoop)
    }

    private var ofFurtherLoops: Int { max(0, loops - Self.loopsReserved) * Self.perLoop }

    /// The descriptors for table files: half of the limit for the data, and a few for the log.
    var tables: Int { RocksOptions.storeOpenFiles(under: limit) }

    var connections: Int {
        min(
            max(limit - tables - Self.reserved - ofFurtherLoops, Self.connectionsMin),
            Limits.connections)
    }

    /// Raises the soft limit to the hard limit.
    /// - Parameter cores: the setting; nil for the default of this machine.
    static func raised(cores: Int?) -> DescriptorBudget {
        let loops = cores ?? MachineResources.measured().eventLoops
        var limit = rlimit()
        guard getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0 else {
            return DescriptorBudget(before: 1024, limit: 1024, loopsWanted: loops)
        }
        let before = limit.rlim_cur
        if before < limit.rlim_max {
            limit.rlim_cur = limit.rlim_max
            if setrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) != 0 {
                limit.rlim_cur = before
            }
        }
        return DescriptorBudget(
            before: Int(clamping: before), limit: Int(clamping: limit.rlim_cur), loopsWanted: loops)
    }

    var fact: String {
        let raised = before < limit ? " (it was \(before), and this raised it)" : ""
        let all = connections < Limits.connections ? " of \(Limits.connections)" : ""
        let fewer = loops < loopsWanted ? "\(loops) of \(loopsWanted) event loops, " : ""
        return "the limit of open files is \(limit)\(raised); \(fewer)"
            + "\(connections)\(all) connections and \(tables) table files fit"
    }

    /// How an administrator raises the hard limit; nil if all connections fit.
    var advice: String? {
        guard connections < Limits.connections else { return nil }
        return "LimitNOFILE=65536 in the unit, or docker run --ulimit nofile=65536   "
            + "# the hard limit; in a shell only root can: ulimit -n 65536"
            + (ofFurtherLoops > 0 ? "; fewer --cores need fewer files" : "")
    }
}
