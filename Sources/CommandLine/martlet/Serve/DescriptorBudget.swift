/// How many files and connections fit under the process's limit of file descriptors (getrlimit(2)).
///
/// A low limit reduces both. The node refuses to start below the minimum of the storage engine,
/// because a later flush would fail and stop it.
internal import Base
internal import Glibc
internal import RocksStorage

struct DescriptorBudget {
    /// The soft limit when the process began.
    let before: Int
    /// The soft limit now, raised as far as the hard one allows.
    let limit: Int

    /// Standard streams, listeners, event loops, logs and locks.
    static let reserved = 64
    static let connectionsMin = 16
    /// The lowest limit with which a node starts.
    static let least = reserved + RocksOptions.storeOpenFiles(under: 0) + connectionsMin

    /// The descriptors for table files: half of the limit for the data, and a few for the log.
    var tables: Int { RocksOptions.storeOpenFiles(under: limit) }

    var connections: Int {
        min(
            max(limit - tables - DescriptorBudget.reserved, DescriptorBudget.connectionsMin),
            Limits.connections)
    }

    /// Raises the soft limit to the hard limit.
    static func raised() -> DescriptorBudget {
        var limit = rlimit()
        guard getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0 else {
            return DescriptorBudget(before: 1024, limit: 1024)
        }
        let before = limit.rlim_cur
        if before < limit.rlim_max {
            limit.rlim_cur = limit.rlim_max
            if setrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) != 0 {
                limit.rlim_cur = before
            }
        }
        return DescriptorBudget(before: Int(clamping: before), limit: Int(clamping: limit.rlim_cur))
    }

    var fact: String {
        let raised = before < limit ? " (it was \(before), and this raised it)" : ""
        let all = connections < Limits.connections ? " of \(Limits.connections)" : ""
        return "the limit of open files is \(limit)\(raised); "
            + "\(connections)\(all) connections and \(tables) table files fit"
    }

    /// How an administrator raises the hard limit; nil if all connections fit.
    var advice: String? {
        guard connections < Limits.connections else { return nil }
        return "LimitNOFILE=65536 in the unit, or docker run --ulimit nofile=65536   "
            + "# the hard limit; in a shell only root can: ulimit -n 65536"
    }
}
