/// The configuration of a run, and its results.
package import HTTPCore
package import Histogram

package struct LoadPlan: Sendable {
    package var origin: Origin
    /// The path of the URL, used only for `LoadTarget.file`.
    package var path: [UInt8] = []
    package var options = ClientOptions(version: .http1)
    package var target = LoadTarget.martlet
    package var workload = LoadMix.get
    /// nil uses the default of the workload.
    package var distribution: Distribution?
    package var connections = 64
    /// Number of requests in flight on each connection: streams of HTTP/2 or pipelined requests of
    /// HTTP/1.1.
    package var streams = 1
    package var warmup = Duration.seconds(2)
    package var duration = Duration.seconds(10)
    /// Requests per second, sent at their scheduled time independent of the responses. nil sends
    /// the next request after the previous response.
    package var rate: Double?
    package var keys = 100_000
    package var valueSize = 100
    /// Number of entries per page for `scan`.
    package var scanEntries = 1000
    /// Number of puts per request for `batch`.
    package var batchEntries = 100
    package var seed: UInt64 = 1
    /// Whether all keys are written before the warm-up.
    package var loadsKeys = false

    package init(origin: Origin) { self.origin = origin }
}

package enum LoadPhase: String, Hashable, Sendable {
    case load, warmup, measure
}

/// The results of one second, or of the rest of a phase.
package struct LoadProgress: Sendable {
    package var phase: LoadPhase
    /// Time since the start of the phase.
    package var elapsed: Duration
    /// Number of keys written so far in the load phase.
    package var keysLoaded: Int
    package var interval: LoadRecord
    package var intervalLength: Duration
}

package struct LoadOutcome: Sendable {
    package var record: LoadRecord
    package var measured: Duration
    /// Processor time of this process per second of the measurement. A value near 1 means that the
    /// generator limits the rate, and not the server.
    package var generatorLoad: Double
}

/// Counts, and latencies in microseconds.
package struct LoadRecord: Sendable {
    package private(set) var latencies: [Histogram<UInt32>]
    /// Number of unsuccessful responses by status.
    package private(set) var statuses: [Int: Int] = [:]
    /// Number of exchanges without a response, by reason.
    package private(set) var failures: [String: Int] = [:]
    package var bytesReceived = 0

    /// Longer latencies count as a minute, because the request has timed out by then.
    package static let microsecondsMax: UInt64 = 60_000_000

    package init() {
        latencies = LoadOperation.allCases.map { _ in
            Histogram(highestTrackableValue: Self.microsecondsMax)
        }
    }

    // Hot path: once per response.
    package mutating func add(_ kind: LoadOperation, microseconds: UInt64) {
        latencies[kind.rawValue].record(min(microseconds, Self.microsecondsMax))
    }

    package mutating func add(status: Int) { statuses[status, default: 0] += 1 }

    package mutating func add(failure: String) { failures[failure, default: 0] += 1 }

    package mutating func add(_ other: LoadRecord) {
        for index in latencies.indices where other.latencies[index].totalCount > 0 {
            latencies[index].add(other.latencies[index])
        }
        statuses.merge(other.statuses, uniquingKeysWith: +)
        failures.merge(other.failures, uniquingKeysWith: +)
        bytesReceived += other.bytesReceived
    }

    package mutating func reset() {
        for index in latencies.indices where latencies[index].totalCount > 0 {
            latencies[index].reset()
        }
        statuses.removeAll()
        failures.removeAll()
        bytesReceived = 0
    }

    /// Number of successful operations.
    package var completed: Int { latencies.reduce(0) { $0 + Int($1.totalCount) } }

    package var failed: Int {
        statuses.values.reduce(0, +) + failures.values.reduce(0, +)
    }

    package func latency(_ kind: LoadOperation) -> Histogram<UInt32> { latencies[kind.rawValue] }

    /// The latencies of all kinds together.
    package var allLatencies: Histogram<UInt32> {
        var all = Histogram<UInt32>(highestTrackableValue: Self.microsecondsMax)
        for one in latencies where one.totalCount > 0 { all.add(one) }
        return all
    }
}
