/// An operator's question to the stores about their requests, their events or their logs.
///
/// Each store answers with finished JSON objects, and the asking store only orders them by their
/// times. A new field therefore needs no change of the protocol between stores.
package import Base

package struct Inquiry: Hashable, Sendable {
    /// The numbers are frozen.
    package enum Topic: UInt64, CaseIterable, Hashable, Sendable {
        case requests = 1
        case slowRequests, cancellation, events, log, report
    }

    package var topic: Topic
    package var limit = Limits.findingsDefault
    /// Both bounds are included.
    package var since: WallTime?
    package var until: WallTime?
    /// The name of a token or an event, or the id of the request to cancel.
    package var name: String?
    package var includesWatches = false
    /// Whether a list of events has only warnings and errors.
    package var omitsNotices = false
    /// nil if the settings of the log are only read.
    package var logChange: LogChange?

    package init(_ topic: Topic) { self.topic = topic }

    package var changes: Bool { topic == .cancellation || logChange != nil }

    package func covers(_ time: WallTime, name: String?) -> Bool {
        since ?? time <= time && time <= until ?? time && (self.name == nil || self.name == name)
    }

    /// The findings of the response in their order. Those of one time keep their order.
    package func select(_ findings: [Finding]) -> [Finding] {
        let isNewestFirst = topic == .events || topic == .slowRequests
        let sorted = findings.sorted { isNewestFirst ? $0.time > $1.time : $0.time < $1.time }
        return Array(sorted.prefix(limit))
    }
}

/// One entry of the answer to an `Inquiry`.
package struct Finding: Hashable, Sendable {
    package var time: WallTime
    /// One JSON object.
    package var json: Bytes

    package init(at time: WallTime, json: Bytes) {
        self.time = time
        self.json = json
    }
}

/// Settings that replace the flags of a node for some time. A missing one returns to its flag.
package struct LogChange: Hashable, Sendable {
    package var level: String?
    package var slowMilliseconds: UInt64?
    package var seconds = Limits.logChangeSecondsDefault

    package static let levels = [
        "trace", "debug", "info", "notice", "warning", "error", "critical",
    ]

    package init() {}

    package var isEmpty: Bool { level == nil && slowMilliseconds == nil }
}

extension Limits {
    /// The entries of a list of requests or events without `limit`, and the most: about 500 KB.
    package static let findingsDefault = 100
    package static let findingsMax = 1_000
    /// A store that is silent for longer counts as missing. Operators ask when a store hangs.
    package static let inquiryWait = Duration.seconds(3)
    /// For a report, whose parts are surveys themselves. A command waits for ten seconds.
    package static let reportWait = Duration.seconds(8)
    /// How long a changed log level lasts, so that a forgotten one does not fill a disk.
    package static let logChangeSecondsDefault: UInt64 = 600
    package static let logChangeSecondsMax: UInt64 = 86_400
    /// The greatest threshold of slow requests: an hour, which only streams can exceed.
    package static let slowMillisecondsMax: UInt64 = 3_600_000
    /// The length of a CPU profile. Ten seconds give a thousand samples of each busy core.
    package static let profileSecondsDefault: UInt64 = 10
    package static let profileSecondsMax: UInt64 = 60
}
