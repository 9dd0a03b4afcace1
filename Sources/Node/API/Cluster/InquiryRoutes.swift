/// The routes with which an operator asks all stores about their requests, events and logs.
internal import Base
internal import JSONBytes
internal import Placement
internal import Replication

extension Fields {
    /// The parameters of every list of findings.
    static let inquiryNames = FieldNames(.pretty, .store, .limit, .since, .until)

    /// The only store that is asked; nil for all.
    func askedStore() throws(Problem) -> StoreID? {
        try integer(.store, in: 1...UInt64(UInt32.max)).map { StoreID(UInt32($0)) }
    }
}

extension Router {
    static func inquire(_ topic: Inquiry.Topic, _ fields: Fields) throws(Problem) -> Operation {
        var inquiry = Inquiry(topic)
        if let limit = try fields.integer(.limit, in: 1...UInt64(Limits.findingsMax)) {
            inquiry.limit = Int(limit)
        }
        (inquiry.since, inquiry.until) = (try fields.time(.since), try fields.time(.until))
        inquiry.name = try fields.text(topic == .events ? .event : .token) {
            String(decoding: $0, as: UTF8.self)
        }
        inquiry.includesWatches = try fields.flag(.watches) ?? false
        let level = try fields.text(.level) { String(decoding: $0, as: UTF8.self) }
        guard level == nil || level == "notice" || level == "warning" else {
            throw fields.mistake(.invalidArgument, .level, "Must be notice or warning.")
        }
        inquiry.omitsNotices = level == "warning"
        return .stores(
            .inquire(inquiry, of: try fields.askedStore()), pretty: try fields.isPretty())
    }

    static func log(_ request: Request, _ fields: Fields) throws(Problem) -> Operation {
        var inquiry = Inquiry(.log)
        inquiry.limit = Limits.findingsMax
        if request.method == .put { inquiry.logChange = try logChange(request) }
        return .stores(
            .inquire(inquiry, of: try fields.askedStore()), pretty: try fields.isPretty())
    }

    private static func logChange(_ request: Request) throws(Problem) -> LogChange {
        try readBody(request, allowed: FieldNames(.level, .slow, .timeToLive)) {
            (_, fields) throws(Problem) in
            var change = LogChange()
            change.level = try fields.text(.level) { String(decoding: $0, as: UTF8.self) }
            if let level = change.level, !LogChange.levels.contains(level) {
                let levels = LogChange.levels.joined(separator: ", ")
                throw fields.mistake(.invalidArgument, .level, "Must be one of \(levels).")
            }
            change.slowMilliseconds = try fields.integer(.slow, in: 0...Limits.slowMillisecondsMax)
            if let seconds = try fields.integer(.timeToLive, in: 1...Limits.logChangeSecondsMax) {
                change.seconds = seconds
            }
            return change
        }
    }

    /// The timeout of the request begins when the samples have been taken.
    static func profile(_ fields: Fields, _ timeout: inout Duration) throws(Problem) -> Operation {
        let given = try fields.integer(.seconds, in: 1...Limits.profileSecondsMax)
        let seconds = given ?? Limits.profileSecondsDefault
        timeout = min(timeout + .seconds(seconds), Limits.requestTimeoutMax)
        return .stores(.profile(seconds: Int(seconds)), pretty: false)
    }
}

extension JSONWriter {
    mutating func write(_ findings: [Finding], on topic: Inquiry.Topic, missing: [StoreID]) {
        if topic == .report, let report = findings.first {
            return report.json.withUnsafeBytes { embed($0) }
        }
        beginObject()
        switch topic {
        case .requests, .slowRequests, .cancellation: name("requests")
        case .events: name("events")
        case .log, .report: name("stores")
        }
        beginArray()
        for finding in findings { finding.json.withUnsafeBytes { embed($0) } }
        endArray()
        name("missing_stores")
        beginArray()
        for store in missing { string("\(store)") }
        endArray()
        endObject()
    }
}
