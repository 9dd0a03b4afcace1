/// Writes one log line per request at debug level. Failed requests are logged where operators see
/// them: refusals because of the node's state at notice level, failures of the node at error level.
/// Keys and values are never logged.
internal import API
internal import Base
internal import Failpoints
internal import Injection
internal import Logging
internal import Node
internal import TokenRules

struct AccessLog: Sendable {
    private let logger: Logger
    private let control: LogControl
    private let failpoints: FailpointRegistry
    let slow: SlowLog

    init(logger: Logger, control: LogControl, failpoints: FailpointRegistry) {
        self.failpoints = failpoints
        self.logger = logger
        slow = SlowLog(logger: logger)
        self.control = control
    }

    // Hot path: a success costs one comparison of levels.
    func write(_ record: AccessRecord) {
        let level = Self.level(of: record)
        guard level >= control.level, failpoints.reached(.accessWrite) != .lost else { return }
        var metadata: Logger.Metadata = [
            "method": "\(record.method.name)",
            "route": "\(record.route.template)",
            "status": "\(record.status)",
            "duration_us": "\(record.nanoseconds / 1000)",
            "bytes": "\(record.responseBytes)",
            "request_id": "\(String(decoding: record.requestID, as: UTF8.self))",
        ]
        if let code = record.code { metadata["code"] = "\(code.rawValue)" }
        if let failure = record.failure { metadata["reason"] = "\(failure)" }
        if let caller = record.caller { metadata["caller"] = "\(caller.name)" }
        if let signIn = record.caller?.signIn { metadata["caller_subject"] = "\(signIn.subject)" }
        logger.log(level: level, "request", metadata: metadata)
    }

    private static func level(of record: AccessRecord) -> Logger.Level {
        if record.failure != nil { return .error }
        return switch record.code {
        case .internal, .outcomeUnknown: .error
        case nil where record.status < 500: .debug
        default: record.status >= 500 || record.code == .overloaded ? .notice : .debug
        }
    }
}
