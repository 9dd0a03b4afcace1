/// Adds up the CPU times of threads by their pools.
///
/// A series for each thread would make hundreds on a large machine, and a new one for each
/// short-lived thread. The sum of the living threads would fall when one of them ends, so each
/// reading adds only the time since the previous one.

/// The raw values are those of the label `pool`.
package enum ThreadPoolName: String, CaseIterable, Sendable {
    case loops, log, data, readers, queries, parser, snapshots, regions, upkeep, garbage, sizes
    case files, flushes, compactions, jwts
    case catchUp = "catch_up"
    /// The main thread and the shared workers of Swift's runtime.
    case other

    /// The prefix of this pool's thread names. Linux keeps 15 bytes of a name, with its number.
    package var prefix: String {
        switch self {
        case .loops: "NIO-ELT-"
        case .flushes: "rocksdb:high"
        case .compactions: "rocksdb:low"
        default: "\(rawValue)-#"
        }
    }

    private static let prefixes = allCases.map { (pool: $0, bytes: Array($0.prefix.utf8)) }

    package init(ofThread name: ArraySlice<UInt8>) {
        self = Self.prefixes.first { name.starts(with: $0.bytes) }?.pool ?? .other
    }
}

package struct ThreadTimes: Sendable {
    package typealias Reading = (pool: ThreadPoolName, time: Duration)

    private var previous: [Int32: Reading] = [:]
    private var totals: [ThreadPoolName: Duration] = [:]

    package init() {}

    /// The threads of the previous reading.
    package var ids: Set<Int32> { Set(previous.keys) }

    /// - Parameters:
    ///   - threads: all living threads by their ids.
    ///   - process: the time of the process, read before those of the threads.
    package mutating func note(_ threads: [Int32: Reading], process: Duration) {
        for (id, thread) in threads where thread.pool != .other {
            let before = previous[id]?.time ?? .zero
            // A lower time belongs to a new thread with the same id.
            let added = thread.time < before ? thread.time : thread.time - before
            totals[thread.pool, default: .zero] += added
        }
        previous = threads
        // The remainder includes the threads that have begun and ended between two readings.
        let remainder = totals.reduce(process) { $0 - $1.value }
        totals[.other, default: .zero] += max(.zero, remainder)
    }

    package func measure(into scrape: inout Scrape) {
        var counts: [ThreadPoolName: UInt64] = [:]
        for thread in previous.values { counts[thread.pool, default: 0] += 1 }
        for pool in ThreadPoolName.allCases {
            scrape.add(.threadCPU, real: (totals[pool] ?? .zero) / .seconds(1), [pool.rawValue])
            scrape.add(.threadCount, counts[pool] ?? 0, [pool.rawValue])
        }
    }
}
